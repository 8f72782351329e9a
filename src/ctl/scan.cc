// etalonctl scan.
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "ctl/commands.h"
#include "ctl/record_output.h"
#include "ctl/schema.h"
#include "ctl/store_client.h"

namespace etalon::ctl {
namespace {

constexpr std::uint32_t kRecordsPerScanCall = 1000;
constexpr int kMaxScanRestarts = 5;

// The typed API has neither snapshot scans nor the routing values of records with a sharding key.
Result<ScanListing> ScanSnapshot(Target& target, const v1::Target& key, const std::string& space,
                                 std::uint32_t limit) {
  v1::ClientCall call;
  *call.mutable_target() = key;
  call.set_mode(v1::MODE_RW);
  call.set_function("scan");
  v1::ScanArgs args;
  args.set_space(space);
  args.set_whole_bucket(key.has_bucket());
  // One page is consistent without a snapshot on the server, which this command would abandon.
  args.set_stateless(!args.whole_bucket() && limit < kRecordsPerScanCall);
  int restarts = 0;
  ScanListing listing;
  std::vector<v1::Record>& rows = listing.records;
  // One record beyond the limit shows whether there are more.
  while (rows.size() <= limit) {
    args.set_limit(
        std::min(limit - static_cast<std::uint32_t>(rows.size()), kRecordsPerScanCall - 1) + 1);
    call.set_args(args.SerializeAsString());
    const auto bytes = CallRouter(target, call);
    if (bytes.status().reason() == Reason::kScanRestarted && ++restarts <= kMaxScanRestarts) {
      args.clear_cursor();
      rows.clear();
      continue;
    }
    ETALON_RETURN_IF_ERROR(bytes.status());
    v1::ScanResult page;
    if (!page.ParseFromString(*bytes)) return Internal("cannot parse the router's response");
    rows.insert(rows.end(), page.records().begin(), page.records().end());
    if (page.cursor().empty()) break;
    if (args.stateless() && rows.size() <= limit) {
      // The records are too large for one page, so read them again from one snapshot.
      args.set_stateless(false);
      rows.clear();
      continue;
    }
    args.set_cursor(page.cursor());
  }
  listing.truncated = rows.size() > limit;
  if (listing.truncated) rows.resize(limit);
  return listing;
}

// What all records of a page have in common.
Result<v1::Record> CommonPartOfPage(Target& target, const v1::Target& key,
                                    const std::string& space) {
  ETALON_ASSIGN_OR_RETURN(const auto place, target.BucketOf(key));
  v1::Record common;
  common.set_space(space);
  common.set_routing_value(place.routing_value());
  if (key.has_int_key()) common.set_int_key(key.int_key());
  if (key.has_string_key()) common.set_string_key(key.string_key());
  return common;
}

// A page can be short or empty before the end, so this reads as many as it takes to reach the
// limit.
Result<ScanListing> ScanInPages(Target& target, const v1::Target& key, const std::string& space,
                                const ScanOptions& options) {
  if (key.has_bucket()) {
    return InvalidArgument(
        "--reverse, --prefix, --start, --end and --page-token need a sharding key, not a bucket");
  }
  if (options.limit == 0) return InvalidArgument("--limit must be at least 1");
  ETALON_ASSIGN_OR_RETURN(const v1::Record common, CommonPartOfPage(target, key, space));
  ETALON_ASSIGN_OR_RETURN(const auto store,
                          StoreClient::Open(target, StoreClient::Use::kInteractive));
  api::v1::Request request;
  api::v1::ScanPageRequest& page = *request.mutable_scan_page();
  *page.mutable_sharding_key() = ToShardingKey(key);
  page.set_space(space);
  *page.mutable_range() = options.range;
  page.set_reverse(options.reverse);
  page.set_keys_only(options.keys_only);
  ScanListing listing{
      .records = {}, .truncated = true, .next_page_token = options.page_token.value_or("")};
  while (listing.truncated && listing.records.size() < options.limit) {
    const auto missing = static_cast<std::uint32_t>(options.limit - listing.records.size());
    page.set_limit(std::min(missing, kRecordsPerScanCall));
    page.set_page_token(listing.next_page_token);
    ETALON_ASSIGN_OR_RETURN(const api::v1::Response response, store->Execute(request));
    for (const api::v1::PageRecord& found : response.scan_page().records()) {
      v1::Record& record = listing.records.emplace_back(common);
      record.set_key(found.key());
      record.set_value(found.value());
      record.set_expires_at_millis(found.expires_at_millis());
    }
    listing.next_page_token = response.scan_page().next_page_token();
    listing.truncated = !listing.next_page_token.empty();
  }
  return listing;
}

}  // namespace

Status Scan(Target& target, Format format, const v1::Target& key, const std::string& space,
            const ScanOptions& options) {
  const bool paged = options.reverse || options.page_token || options.range.ByteSizeLong() != 0 ||
                     (options.keys_only && !key.has_bucket());
  ETALON_ASSIGN_OR_RETURN(const ScanListing listing,
                          paged ? ScanInPages(target, key, space, options)
                                : ScanSnapshot(target, key, space, options.limit));
  PrintScan(format, listing,
            {.shard_key = key.has_bucket(),
             .value = !options.keys_only,
             .expiry = HasTtl(target, space)});
  return OkStatus();
}

}  // namespace etalon::ctl
