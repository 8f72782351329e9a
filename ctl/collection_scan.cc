#include "ctl/collection_scan.h"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

namespace etalon::ctl {
namespace {

class ResponseQueue {
 public:
  void Push(Result<std::string> response) {
    // Notify under the lock, because the queue may be destroyed as soon as Pop returns.
    const std::lock_guard lock(mutex_);
    responses_.push_back(std::move(response));
    arrived_.notify_one();
  }
  Result<std::string> Pop() {
    std::unique_lock lock(mutex_);
    arrived_.wait(lock, [&] { return !responses_.empty(); });
    Result<std::string> response = std::move(responses_.front());
    responses_.pop_front();
    return response;
  }

 private:
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::deque<Result<std::string>> responses_;
};

v1::ClientCall PageRequest(const std::string& space, std::uint64_t routing_value,
                           const std::string& position) {
  v1::ScanArgs args;
  args.set_space(space);
  args.set_position(position);
  v1::ClientCall call;
  call.mutable_target()->set_routing_value(routing_value);
  call.set_mode(v1::MODE_RW);
  call.set_function("scan");
  args.SerializeToString(call.mutable_args());
  return call;
}

Status ParsePage(const Result<std::string>& response, v1::ScanResult* page) {
  ETALON_RETURN_IF_ERROR(response.status());
  if (!page->ParseFromString(*response)) return Internal("cannot parse the router's response");
  if (page->has_next()) return OkStatus();
  return {Code::kUnimplemented, Reason::kNone,
          "a storage runs a version without export; finish the upgrade to 0.2.0 or later"};
}

}  // namespace

Status ScanCollection(std::uint32_t bucket_count, const std::string& space, const StartRead& read,
                      const PageHandler& handle) {
  ResponseQueue responses;
  std::uint32_t started = 0;
  std::uint32_t finished = 0;
  std::uint32_t in_flight = 0;
  const auto request = [&](std::uint64_t routing_value, const std::string& position) {
    ++in_flight;
    read(PageRequest(space, routing_value, position),
         [&responses](Result<std::string> response) { responses.Push(std::move(response)); });
  };
  Status status;
  while (status.ok() && finished < bucket_count) {
    while (in_flight < kPagesInFlight && started < bucket_count) request(started++, "");
    v1::ScanResult page;
    status = ParsePage(responses.Pop(), &page);
    --in_flight;
    if (!status.ok()) break;
    if (page.next().done()) {
      ++finished;
    } else {
      request(page.next().routing_value(), page.next().position());
    }
    status = handle(page, static_cast<double>(finished) / bucket_count);
  }
  for (; in_flight > 0; --in_flight) (void)responses.Pop();
  return status;
}

}  // namespace etalon::ctl
