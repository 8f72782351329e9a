#include "sim/feed/lost_history.h"

#include <algorithm>

#include "router/watch/watch_scope.h"

namespace etalon::sim {

void LostHistory::Observe() {
  for (const int shard : collection_.shards()) {
    for (const storage::Node* node : collection_.NodesOf(shard)) {
      if (node == nullptr || node->shard() == nullptr || !node->shard()->formed()) continue;
      const bucket::StateMachine& state = node->shard()->state();
      if (!state.journal().on()) continue;
      std::uint64_t& start = starts_[state.shard().value()];
      start = std::max(start, state.journal().start().index());
      if (state.ttl_spaces()) ObserveTime(state);
    }
  }
}

// One entry can import a jump and undo it, so a jump at any shard counts too.
void LostHistory::ObserveTime(const bucket::StateMachine& state) {
  auto& [index, time] = times_[state.shard()];
  if (state.applied_index() <= index) return;
  time_may_go_back_ = time_may_go_back_ || state.collection_time() < time ||
                      state.time().Confirmed() < state.time().now();
  index = state.applied_index();
  time = state.collection_time();
}

void LostHistory::NoteTopology(const v1::Topology& topology) {
  if (topology.version() > topology_.version()) topology_ = topology;
}

bool LostHistory::Explains(Reason reason, const api::v1::WatchRequest& request,
                           std::string_view first_token) {
  Observe();
  if (reason == Reason::kHistoryChanged) return rewritten_ || time_may_go_back_;
  // A router may not have the topology yet that turns the feed on.
  if (reason == Reason::kChangesDisabled) return switched_ || request.resume_token().empty();
  const Result<v1::WatchPosition> position = router::OpenWatchToken(request.resume_token());
  if (reason != Reason::kCursorExpired || !position.ok()) return false;
  const bool trims =
      trims_ || rewritten_ || collection_.world().acts_by_kind().contains("full disk");
  if (trims && WasTrimmedAfter(*position)) return true;
  // The watcher of one key learns of a removal only when it follows its bucket to that shard.
  if (request.has_sharding_key()) return WasRemovedUnread(*router::OpenWatchToken(first_token));
  // A removal waits for the consumers.
  return request.consumer().empty() && WasRemovedUnread(*position);
}

bool LostHistory::WasTrimmedAfter(const v1::WatchPosition& position) const {
  std::map<std::uint64_t, std::uint64_t> read;
  for (const v1::JournalCursor& cursor : position.cursors()) {
    read[cursor.shard()] = cursor.history().last_index();
  }
  return std::ranges::any_of(starts_,
                             [&](const auto& each) { return read[each.first] < each.second; });
}

bool LostHistory::WasRemovedUnread(const v1::WatchPosition& position) const {
  std::uint32_t read = position.removed_shards() + topology_.changes().blank_removals();
  for (const std::uint64_t shard : position.finished()) {
    read += static_cast<std::uint32_t>(std::ranges::count(topology_.removed_shards(), shard));
  }
  return read < static_cast<std::uint32_t>(topology_.removed_shards_size());
}

}  // namespace etalon::sim
