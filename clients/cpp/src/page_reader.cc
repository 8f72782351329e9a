#include "page_reader.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <limits>
#include <utility>

#include "changes.h"
#include "errors.h"

namespace etalon::client::internal {

PageReader::PageReader(const std::shared_ptr<Dispatcher>& dispatcher,
                       const ShardingKey& sharding_key, std::string space, const RangeOptions& scan,
                       CallOptions options)
    : dispatcher_(dispatcher),
      options_(std::move(options)),
      records_left_(scan.limit == 0 ? std::numeric_limits<std::uint64_t>::max() : scan.limit) {
  if (options_.timeout) deadline_ = dispatcher->session().Deadline(options_, Clock::now());
  api::v1::ScanPageRequest* page = request_.mutable_scan_page();
  *page->mutable_sharding_key() = sharding_key.proto();
  page->set_space(std::move(space));
  *page->mutable_range() = ToProto(scan.range);
  page->set_reverse(scan.reverse);
  page->set_keys_only(scan.keys_only);
  page->set_page_token(scan.page_token);
}

Result<api::v1::ScanPageResponse> PageReader::NextPage(std::uint32_t limit) {
  const std::shared_ptr<Dispatcher> dispatcher = dispatcher_.lock();
  if (!dispatcher) return ClosedError();
  request_.mutable_scan_page()->set_limit(limit);
  while (true) {
    if (deadline_)
      options_.timeout = std::chrono::ceil<std::chrono::milliseconds>(*deadline_ - Clock::now());
    Result<api::v1::Response> response = dispatcher->Execute(request_, options_);
    if (!response.ok()) return response.error();
    api::v1::ScanPageResponse& page = *response->mutable_scan_page();
    request_.mutable_scan_page()->set_page_token(page.next_page_token());
    if (!page.records().empty() || page.next_page_token().empty()) return std::move(page);
  }
}

Result<std::vector<api::v1::PageRecord>> PageReader::operator()() {
  constexpr std::uint64_t kPageRecords = 1000;
  if (records_left_ == 0) return std::vector<api::v1::PageRecord>();
  auto page = NextPage(static_cast<std::uint32_t>(std::min(records_left_, kPageRecords)));
  if (!page.ok()) return page.error();
  auto& records = *page->mutable_records();
  records_left_ -= std::min<std::uint64_t>(records_left_, records.size());
  if (page->next_page_token().empty()) records_left_ = 0;
  return std::vector<api::v1::PageRecord>(std::make_move_iterator(records.begin()),
                                          std::make_move_iterator(records.end()));
}

}  // namespace etalon::client::internal
