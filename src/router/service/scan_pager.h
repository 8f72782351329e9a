// Store.Scan as a sequence of `scan` calls that keep no state on the storages.
//
// A sharding key is read with stateless cursors. A bucket is read with a resumable scan, and the
// collection with one for each bucket in turn, of which the next few are read ahead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "router/call/pager.h"
#include "router/service/resume_token.h"

namespace etalon::router {

class ScanPager final : public Pager {
 public:
  static constexpr std::uint32_t kPageRecords = 1000;
  // Pages are combined up to this size. One page with its token can reach about 3 MiB.
  static constexpr std::size_t kMessageBytes = std::size_t{1} << 20;
  // The number of buckets being read grows while their pages are small, up to this limit.
  static constexpr std::size_t kMaxReadAhead = 32;
  static constexpr std::size_t kReadAheadBytes = std::size_t{4} << 20;
  // After this many pages without a record, the client gets a token as a sign of progress.
  static constexpr std::size_t kEmptyPagesPerToken = 256;

  // INVALID_ARGUMENT for an invalid request or token.
  static Result<std::unique_ptr<Pager>> Create(const api::v1::ScanRequest& request);

  std::vector<v1::ClientRequest> TakeRequests(SteadyTime now) override;
  void OnResponse(SteadyTime now, v1::ClientResponse response) override;
  std::optional<std::string> TakeMessage() override;
  void Stop(const Status& why) override { End(why); }
  void Abort(const Status& why) override;
  std::size_t HeldBytes() const override;

 private:
  // Where the next page starts. The scan of a sharding key uses only `from`.
  struct Position {
    std::uint32_t bucket = 0;
    std::uint64_t routing_value = 0;
    std::string from;
  };
  // The scan of one bucket or sharding key. It has at most one page, requested or received.
  struct Lane {
    Position position;
    std::uint64_t request = 0;  // 0: the page has not been requested.
    std::optional<Result<v1::ScanResult>> page = std::nullopt;
    std::size_t page_bytes = 0;
  };

  ScanPager() = default;
  Status Resume(std::string_view token);
  Status Begin(const v1::ClientResponse& response);
  void AddLanes();
  v1::ClientRequest RequestFor(const Lane& lane) const;
  // Moves the first lane's page into `message`, and the lane past it.
  void Consume(api::v1::ScanResponse* message);
  std::string Token() const;
  bool by_key() const { return call_.has_target(); }

  v1::ClientCall call_;  // What all pages have in common.
  v1::ScanArgs args_;
  ResumeTokens tokens_;
  std::optional<std::uint32_t> only_bucket_;
  std::uint64_t records_left_ = 0;

  bool begun_ = false;  // The bucket count is known, or not needed.
  std::uint64_t last_request_ = 0;
  std::deque<Lane> lanes_;  // In the order of the scan. Empty when it is complete.
  std::uint32_t next_bucket_ = 0;
  std::uint32_t end_bucket_ = 0;
  std::size_t read_ahead_ = 1;
  std::size_t pages_since_message_ = 0;
};

}  // namespace etalon::router
