// Store.MapCall as a sequence of the node's map calls, each on a window of buckets.
//
// One window runs at a time, and the next starts when the results of the last have been taken. A
// write without a request ID is never requested twice.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "etalon/api/v1/store.pb.h"
#include "router/call/pager.h"
#include "router/service/resume_token.h"

namespace etalon::router {

class MapPager final : public Pager {
 public:
  // A window starts small enough for the slowest functions. It doubles while it stays below half of
  // the target time and size, and is halved above them.
  static constexpr std::size_t kFirstWindow = 4;
  static constexpr std::size_t kMaxWindow = 1024;
  static constexpr Duration kWindowTime = std::chrono::seconds(2);
  static constexpr std::size_t kWindowBytes = std::size_t{4} << 20;
  // The node drops results beyond 64 MiB, and a write without a request ID cannot fetch them again.
  // This many results of 1 MiB always fit.
  static constexpr std::size_t kMaxUnrepeatableResults = 32;
  // Results are combined up to this size.
  static constexpr std::size_t kMessageBytes = std::size_t{2} << 20;

  // Fails as CheckStoredCall does, and with INVALID_ARGUMENT for an invalid token.
  static Result<std::unique_ptr<Pager>> Create(const api::v1::MapCallRequest& request);

  std::vector<v1::ClientRequest> TakeRequests(SteadyTime now) override;
  void OnResponse(SteadyTime now, v1::ClientResponse response) override;
  std::optional<std::string> TakeMessage() override;
  // The client first gets the results of writes that have started.
  void Stop(const Status& why) override;
  void Abort(const Status& why) override;
  std::size_t HeldBytes() const override;

 private:
  MapPager() = default;
  Status Resume(std::string_view token);
  Status Begin(const v1::ClientResponse& response);
  Status Accept(SteadyTime now, v1::MapCallResponse window);
  // The status for the client, when `window` has failed with `why`.
  Status Failure(const Status& why, const v1::MapCallResponse& window) const;
  std::string Token() const;
  std::uint32_t BaseOf(std::uint32_t bucket) const { return bucket % bucket_count_; }
  // The requested buckets, by index.
  std::size_t size() const { return buckets_.empty() ? bucket_count_ : buckets_.size(); }
  std::uint32_t BucketAt(std::size_t index) const;

  v1::MapCallRequest call_;             // What all windows have in common.
  std::vector<std::uint32_t> buckets_;  // Sorted and distinct. Empty means all.
  ResumeTokens tokens_;
  std::uint32_t bucket_count_ = 0;  // 0 until it is known.
  std::uint32_t level_ = 0;         // The highest one seen.

  // What the client has yet to get, in this order.
  std::deque<api::v1::MapResult> results_;
  std::vector<BucketId> parts_;  // Of the bucket that the call's token interrupted.
  std::size_t next_ = 0;         // The index of the first bucket without a result.

  std::size_t window_ = kFirstWindow;
  std::uint64_t last_request_ = 0;
  std::size_t running_ = 0;  // The number of buckets or parts in flight.
  SteadyTime started_;
  std::optional<Status> stop_;

  // A renewable call ends instead of starting a window in the second half of its TTL.
  bool renewable_ = false;
  SteadyTime renew_at_ = SteadyTime::max();
  bool renew_ = false;
  bool message_taken_ = false;  // Since the last window started.
};

}  // namespace etalon::router
