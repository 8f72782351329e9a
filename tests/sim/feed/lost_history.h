// What a run has destroyed of the journals, and so which failures a watcher may report.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "etalon/api/v1/store.pb.h"
#include "sim/collection.h"

namespace etalon::sim {

class LostHistory {
 public:
  explicit LostHistory(Collection& collection) : collection_(collection) {}

  // Whether a shard may lose applied writes, or change records without events.
  void SetRewritten(bool rewritten) { rewritten_ = rewritten; }
  bool rewritten() const { return rewritten_; }
  // Journals have small limits. Otherwise only a full disk is a reason to trim.
  void AllowTrims() { trims_ = true; }
  // The feed is turned off for a while.
  void AllowSwitch() { trims_ = switched_ = true; }

  // Records where the journals start, and the shards' times. Call it often.
  void Observe();
  void NoteTopology(const v1::Topology& topology);
  // Whether a watch with this request may fail with this reason. It began at `first_token`.
  bool Explains(Reason reason, const api::v1::WatchRequest& request, std::string_view first_token);

 private:
  void ObserveTime(const bucket::StateMachine& state);
  bool WasTrimmedAfter(const v1::WatchPosition& position) const;
  bool WasRemovedUnread(const v1::WatchPosition& position) const;

  Collection& collection_;
  std::map<std::uint64_t, std::uint64_t> starts_;  // The highest log index, by the shard's UID.
  v1::Topology topology_;                          // The newest that a watcher has received.
  std::map<ShardUid, std::pair<LogIndex, UnixTime>> times_;  // After the latest entry.
  bool time_may_go_back_ = false;  // Expired records then return, which resets the journal.
  bool rewritten_ = false;
  bool trims_ = false;
  bool switched_ = false;
};

}  // namespace etalon::sim
