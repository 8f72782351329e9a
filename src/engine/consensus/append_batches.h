// A commit needs only a majority, so a leader that must save CPU sends each append at once only to
// the followers that are furthest ahead. The other voters are spare: their appends wait here and
// leave together, which costs them one wake-up and one sync. A spare follower that overtakes a slow
// one takes its place. To Raft that is a network that delays messages. Pure: the caller passes the
// time.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/time.h"

namespace etalon::consensus {

class AppendBatches {
 public:
  static constexpr Duration kLongestDelay = std::chrono::milliseconds(40);
  // These are below Raft's window, so a batch does not slow a follower that is catching up.
  static constexpr std::size_t kMaxMessages = 16;
  static constexpr std::size_t kMaxBytes = std::size_t{64} << 10U;

  // Takes the matched index of every voter but the leader. With none, no follower is spare.
  void Rank(const std::map<MemberId, LogIndex>& matched);
  bool IsSpare(MemberId member) const;

  // Takes the leader's indexes whenever they may have changed.
  void TimeCommits(LogIndex last, LogIndex commit, SteadyTime now);
  // How long a batch may wait. A write can be delayed this much if a follower stalls, so it is
  // proportional to the usual commit time.
  Duration Delay() const;

  // False if the append is to be sent at once, after the follower's batch.
  bool Hold(MemberId to, const std::string& append);
  // Removes and returns a follower's batch, in order.
  std::vector<std::string> Take(MemberId to);
  // The followers that have a batch.
  std::vector<MemberId> Waiting() const;
  // True if no follower is spare, no append is held and no commit is being timed.
  bool idle() const { return spare_.empty() && batches_.empty() && !timed_; }

 private:
  struct Batch {
    std::vector<std::string> appends;
    std::size_t bytes = 0;
  };
  struct TimedEntry {
    LogIndex index;
    SteadyTime appended_at;
  };

  std::vector<MemberId> spare_;
  std::map<MemberId, Batch> batches_;
  std::optional<TimedEntry> timed_;
  Duration commit_time_{};  // A moving average.
};

}  // namespace etalon::consensus
