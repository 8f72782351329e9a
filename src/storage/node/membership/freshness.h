// How old the state of a follower may be: until when it had everything that was committed. A pure
// machine.
//
// A leader that holds its lease says with each message how far it had committed, and which moment
// of the follower's own clock it had heard of by then. A follower that has applied that much has
// all that was committed at that moment; one that has not gets there when it has. When the message
// comes says nothing: it may have waited anywhere, for as long as the follower stood still. Nor
// does the commit index that the follower's own consensus knows: a leader tells it of no more than
// it has in its log, so one that is far behind looks level.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>

#include "common/ids.h"
#include "common/time.h"

namespace etalon::storage {

class Freshness {
 public:
  // Of messages that are waited for; more are not remembered, which makes the answer older.
  static constexpr std::size_t kMaxWaiting = 256;
  static constexpr Duration kResolution = std::chrono::milliseconds(10);

  // All that was committed by `then` is within `commit`.
  void Heard(LogIndex commit, LogIndex applied, SteadyTime then) {
    if (commit < heard_) return;  // overtaken by a later message
    heard_ = commit;
    if (commit <= applied) {
      level_at_ = std::max(level_at_.value_or(then), then);
      waiting_.clear();
    } else if (waiting_.empty() ||
               (commit > waiting_.back().commit && then - waiting_.back().at >= kResolution &&
                waiting_.size() < kMaxWaiting)) {
      waiting_.push_back({commit, then});
    }
  }
  void Applied(LogIndex applied) {
    for (; !waiting_.empty() && waiting_.front().commit <= applied; waiting_.pop_front()) {
      level_at_ = std::max(level_at_.value_or(waiting_.front().at), waiting_.front().at);
    }
  }

  // All that was committed then has been applied here; nullopt: nobody can tell.
  std::optional<SteadyTime> level_at() const { return level_at_; }
  // How far the leader had committed when it was last heard.
  LogIndex heard() const { return heard_; }

 private:
  struct Waiting {
    LogIndex commit;
    SteadyTime at;
  };
  std::optional<SteadyTime> level_at_;
  LogIndex heard_;
  std::deque<Waiting> waiting_;  // both ascending
};

}  // namespace etalon::storage
