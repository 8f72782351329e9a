#include "pager.h"

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "requests.h"
#include "streaming_call.h"

namespace etalon::client::internal {
namespace {

// Moves the items out of a page, and adjusts the request for what remains. Sets `*last` if the
// request's limit is reached.
std::vector<api::v1::Record> TakeItems(api::v1::ScanResponse* page, api::v1::ScanRequest* request,
                                       bool* last) {
  auto& records = *page->mutable_records();
  if (const std::uint64_t limit = request->limit(); limit > 0) {
    request->set_limit(limit - std::min<std::uint64_t>(limit, records.size()));
    if (request->limit() == 0) *last = true;
  }
  return {std::make_move_iterator(records.begin()), std::make_move_iterator(records.end())};
}

std::vector<api::v1::MapResult> TakeItems(api::v1::MapCallResponse* page,
                                          api::v1::MapCallRequest* /*request*/, bool* /*last*/) {
  auto& results = *page->mutable_results();
  return {std::make_move_iterator(results.begin()), std::make_move_iterator(results.end())};
}

// Fetches the pages of a scan or map call, and keeps the request's resume token current.
template <class Request, class Response, class Item>
struct Pager {
  Pager(std::shared_ptr<Dispatcher> owner, const char* method, Request first,
        const CallOptions& options)
      : dispatcher(std::move(owner)),
        request(std::move(first)),
        invalid(CheckRequest(request)),
        call(&dispatcher->session(), method, options, /*whole=*/options.timeout.has_value()) {}

  ~Pager() {
    if (!fetched && call.is_unstarted_write()) {
      dispatcher->session().Warn(
          "a writing MapCall did nothing because its results were never read; use MapWrite");
    }
  }

  Result<std::vector<Item>> Fetch() {
    fetched = true;
    if (invalid) return *invalid;
    if (auto error = dispatcher->session().CheckProcess()) return *std::move(error);
    if (auto error = dispatcher->CheckMayBlock()) return call.Abort(*std::move(error));
    std::vector<Item> items;
    while (items.empty() && !last) {
      Response page;
      const Result<bool> read = call.Read(request, &page);
      if (!read.ok()) return read.error();
      last = !*read || page.resume_token().empty();
      request.set_resume_token(page.resume_token());
      items = TakeItems(&page, &request, &last);
      if (last) call.Finish();
      if constexpr (std::same_as<Response, api::v1::MapCallResponse>) {
        if (!last && page.renew()) call.Renew();
      }
    }
    return items;
  }

  const std::shared_ptr<Dispatcher> dispatcher;  // Keeps the session of `call` alive.
  Request request;
  const std::optional<Error> invalid;
  StreamingCall call;
  bool fetched = false;
  bool last = false;
};

}  // namespace

Cursor<api::v1::Record> OpenScan(const std::shared_ptr<Dispatcher>& dispatcher,
                                 api::v1::ScanRequest request, const CallOptions& options) {
  if (options.read && !request.has_read()) *request.mutable_read() = *options.read;
  return CursorOf<api::v1::Record>(
      std::make_unique<Pager<api::v1::ScanRequest, api::v1::ScanResponse, api::v1::Record>>(
          dispatcher, "Scan", std::move(request), options));
}

Cursor<api::v1::MapResult> OpenMapCall(const std::shared_ptr<Dispatcher>& dispatcher,
                                       api::v1::MapCallRequest request,
                                       const CallOptions& options) {
  if (request.write() && request.request_id().client() == 0 && options.request_id)
    *request.mutable_request_id() = *options.request_id;
  auto pager = std::make_unique<
      Pager<api::v1::MapCallRequest, api::v1::MapCallResponse, api::v1::MapResult>>(
      dispatcher, "MapCall", std::move(request), options);
  if (pager->request.write()) pager->call.MarkWrite(&pager->request);
  return CursorOf<api::v1::MapResult>(std::move(pager));
}

Cursor<api::v1::MapResult> OpenMapCall(const std::shared_ptr<Dispatcher>& dispatcher,
                                       const Buckets& buckets, std::string function,
                                       std::string args_json, bool write,
                                       const CallOptions& options) {
  if (!buckets.all() && buckets.numbers().empty()) return Cursor<api::v1::MapResult>(nullptr);
  api::v1::MapCallRequest request;
  request.set_function(std::move(function));
  request.set_args_json(std::move(args_json));
  request.mutable_buckets()->Add(buckets.numbers().begin(), buckets.numbers().end());
  request.set_write(write);
  return OpenMapCall(dispatcher, std::move(request), options);
}

}  // namespace etalon::client::internal
