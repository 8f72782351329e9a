// A commit needs only a majority, so a leader that must save CPU sends each append at once only to
// the followers that are furthest ahead. The other voters are spare: their appends wait here and
// leave together, which costs them one wake-up and one sync. A spare follower that overtakes a slow
// one takes its place. To Raft that is a network that delays messages. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <ranges>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/time.h"

namespace etalon::consensus {

class AppendBatches {
 public:
  // How long a batch may wait. A write can be delayed this much if a follower stalls.
  static constexpr Duration kDelay = std::chrono::milliseconds(40);
  // These are below Raft's window and its largest message, so a batch does not slow a follower that
  // is catching up.
  static constexpr std::size_t kMaxMessages = 30;
  static constexpr std::size_t kMaxBytes = std::size_t{112} << 10U;

  // Takes the matched index of every voter but the leader. With none, no follower is spare.
  void Rank(const std::map<MemberId, LogIndex>& matched);
  bool IsSpare(MemberId member) const { return std::ranges::contains(spare_, member); }

  // False if the append is to be sent at once, after the follower's batch.
  bool Hold(MemberId to, const std::string& append);
  // Removes and returns a follower's batch, in order.
  std::vector<std::string> Take(MemberId to);
  // The followers that have a batch.
  std::vector<MemberId> Waiting() const { return {std::from_range, std::views::keys(batches_)}; }
  // True if no follower is spare and no append is held.
  bool idle() const { return spare_.empty() && batches_.empty(); }

 private:
  struct Batch {
    std::vector<std::string> appends;
    std::size_t bytes = 0;
  };

  std::vector<MemberId> spare_;
  std::map<MemberId, Batch> batches_;
};

}  // namespace etalon::consensus
