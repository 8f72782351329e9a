// After each commit, Raft sends every follower an append without entries: a commit notice. On a
// busy shard the next append soon carries the same news, so this class holds the notice back, which
// halves the messages of a write. To Raft that is a network that delays or loses a message.
// Pure: the caller passes the time.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "common/time.h"

namespace etalon::consensus {

class CommitNotices {
 public:
  // The longest delay. A shard is busy while its appends are closer together than this.
  static constexpr Duration kDelay = std::chrono::milliseconds(20);

  // An append with entries is being sent. It replaces the follower's notice.
  void OnEntries(MemberId to, SteadyTime now);
  // False if the notice is to be sent at once. Either way it replaces an earlier one.
  bool Hold(MemberId to, const std::string& notice, SteadyTime now);
  // Removes and returns the notices that are due by `now`.
  std::vector<std::pair<MemberId, std::string>> TakeDue(SteadyTime now);
  std::optional<SteadyTime> NextDue() const;
  // Forgets the followers that have no notice. This bounds the table when the members change.
  void Prune();

 private:
  struct Follower {
    SteadyTime entries_at = SteadyTime::min();
    bool busy = false;
    std::string notice;  // Empty if there is none.

    SteadyTime Due() const { return entries_at + kDelay; }
  };

  std::map<MemberId, Follower> followers_;
};

}  // namespace etalon::consensus
