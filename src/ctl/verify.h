// Has each replica check its files, and compares the replicas of each shard (status --verify).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "ctl/target.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::ctl {

// One replica's verification of its files.
class FileCheck {
 public:
  struct Calls {
    std::function<Status()> verify;
    std::function<Result<v1::InfoResponse>()> info;
  };
  // A replica forgets the request if it restarts. It is asked so many times.
  static constexpr int kMaxRequests = 3;

  // `patience` is how long the replica may make no progress.
  FileCheck(Calls calls, Duration patience) : calls_(std::move(calls)), patience_(patience) {}

  // Polls the replica once. True if it has read everything, or is too old to verify its files, and
  // false if it is still reading. DATA_LOSS if it is damaged. `now` counts from any fixed moment.
  Result<bool> Poll(Duration now);
  std::uint64_t bytes_read() const { return bytes_read_; }

 private:
  Calls calls_;
  Duration patience_;
  int requests_ = 0;
  bool requested_ = false;
  Duration requested_at_{};
  Duration progressed_at_{};
  std::uint64_t bytes_read_ = 0;
};

// The comparison of one shard's replicas at a marker in its log. It works under writes.
class MarkedComparison {
 public:
  using Ask = std::function<Result<v1::ChecksumResponse>(const std::string& replica,
                                                         const v1::ChecksumRequest& request)>;
  // A replica misses a marker if it restarts or receives a snapshot. So many markers are tried.
  static constexpr int kMaxMarkers = 3;

  // The markers are `first_marker` and its successors. `patience` is how long a replica may make no
  // progress.
  MarkedComparison(std::string leader, const std::vector<std::string>& replicas, Ask ask,
                   std::uint64_t first_marker, Duration patience);

  // Polls the replicas once. True if all have the same checksum, and false if some are still
  // reading. DATA_LOSS if they differ. `now` counts from any fixed moment.
  Result<bool> Poll(Duration now);
  std::uint64_t bytes_read() const;

 private:
  struct Member {
    std::string name;
    v1::ChecksumResponse sum;
    Duration progressed_at{};
  };

  Status LogMarker(Duration now);
  // NOT_FOUND if the member has missed the marker, and ABORTED if its store was replaced since.
  Status PollMember(Member& member, Duration now);
  Status Compare() const;

  std::string leader_;
  std::vector<Member> members_;
  Ask ask_;
  std::uint64_t first_marker_;
  Duration patience_;
  int markers_ = 0;
  v1::ChecksumRequest request_;  // Empty until a marker is logged.
};

struct Verdict {
  std::vector<std::string> damaged;  // The replicas that could not read some of their files.
  // Names each replica or shard that has failed. DATA_LOSS if any is damaged or differs.
  Status status;
};

// Shows its progress on standard error, if that is a terminal. `target` has been observed, and is
// observed again in between.
Verdict VerifyReplicas(Target& target);

}  // namespace etalon::ctl
