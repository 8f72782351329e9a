#include "router/watch/shard_cursors.h"

#include <algorithm>
#include <utility>

namespace etalon::router {
namespace {

std::uint64_t IndexOf(const v1::JournalCursor& cursor) { return cursor.history().last_index(); }

Status RemovedUnread() {
  return FailedPrecondition(Reason::kCursorExpired,
                            "a shard was removed before this watcher had read its changes");
}

}  // namespace

ShardCursors::ShardCursors(const WatchScope& scope)
    : scope_(scope),
      removed_shards_(scope.resumed().removed_shards()),
      started_(scope.resumed().collection() != 0) {
  for (const v1::JournalCursor& cursor : scope.resumed().cursors()) {
    CursorOf(ShardUid(cursor.shard())).position = cursor;
  }
  for (const std::uint64_t shard : scope.resumed().finished()) {
    if (!scope.by_key()) CursorOf(ShardUid(shard)).finished = true;
  }
}

// A new cursor is at the beginning of its shard.
ShardCursors::Cursor& ShardCursors::CursorOf(ShardUid shard) {
  Cursor& cursor = cursors_[shard];
  cursor.position.set_shard(shard.value());
  return cursor;
}

void ShardCursors::BeginCut() {
  cursors_.clear();
  removed_shards_ = scope_.RemovedShards();
  if (scope_.by_key()) {
    cursors_[ShardUid()].starting = true;
    return;
  }
  for (const v1::ShardInfo& shard : scope_.topology().shards()) {
    Cursor& cursor = CursorOf(ShardUid(shard.uid()));
    cursor.starting = true;
    cursor.being_added = shard.state() == v1::SHARD_CREATING && shard.initial().empty();
  }
}

// If the shard has passed buckets on already, another shard's arrival makes it start again.
bool ShardCursors::StartWithout(ShardUid shard) {
  Cursor& cursor = cursors_.at(shard);
  if (started_ || !cursor.being_added || cursor.needed != 0) return false;
  cursor.starting = false;
  CheckCut();
  return true;
}

Status ShardCursors::OnTopology() {
  needs_topology_ = false;
  if (!started_) {
    BeginCut();
    return OkStatus();
  }
  if (scope_.by_key()) return MoveTo(v1::JournalCursor(cursors_.begin()->second.position));
  std::erase_if(cursors_, [this](const auto& entry) {
    if (!scope_.IsRemoved(entry.first)) return false;
    if (entry.second.finished) ++removed_shards_;
    return true;
  });
  // The count also covers shards that came and went between the two topologies.
  if (removed_shards_ != scope_.RemovedShards()) return RemovedUnread();
  for (const v1::ShardInfo& shard : scope_.topology().shards()) CursorOf(ShardUid(shard.uid()));
  PassArrivals();
  return OkStatus();
}

std::optional<v1::JournalRequest> ShardCursors::TakeRequest(ShardUid shard) {
  Cursor& cursor = cursors_.at(shard);
  if (started_ ? cursor.arrival.has_value() : !cursor.starting) return std::nullopt;
  cursor.asked_for = cursor.needed;
  v1::JournalRequest request;
  request.set_kind(started_ ? v1::JournalRequest::READ : v1::JournalRequest::START);
  *request.mutable_cursor() = cursor.position;
  *request.mutable_filter() = scope_.filter();
  return request;
}

Status ShardCursors::OnResponse(ShardUid shard, const v1::JournalResponse& response) {
  if (!started_) {
    OnStart(shard, response);
    return OkStatus();
  }
  Cursor& cursor = cursors_.at(shard);
  cursor.position = response.cursor();
  cursor.finished = response.retired();
  if (response.has_marker()) {
    const v1::JournalMarker& marker = response.marker().marker();
    if (marker.kind() == v1::JournalMarker::LEFT) return MoveTo(marker.peer());
    if (marker.kind() != v1::JournalMarker::ARRIVED) {
      return FailedPrecondition(
          Reason::kHistoryChanged,
          "records of shard " + scope_.ShardName(shard) +
              " may have changed without events, by a repair, a recovery, a correction of the "
              "clocks, a reopened space or `etalonctl changes reset`");
    }
    cursor.arrival = response.marker();
  }
  PassArrivals();
  return OkStatus();
}

void ShardCursors::OnStart(ShardUid shard, const v1::JournalResponse& response) {
  if (scope_.by_key()) cursors_.clear();
  Cursor& cursor = CursorOf(scope_.by_key() ? ShardUid(response.cursor().shard()) : shard);
  cursor.position = response.cursor();
  cursor.finished = response.retired();
  // A source that is asked again and is still short has lost history, and will journal a reset.
  const auto is_short = [](const Cursor& each) {
    return each.needed > std::max(IndexOf(each.position), each.asked_for);
  };
  cursor.starting = is_short(cursor);
  for (const v1::JournalCursor& arrival : response.arrivals()) {
    const auto source = cursors_.find(ShardUid(arrival.shard()));
    if (source == cursors_.end()) {
      needs_topology_ = needs_topology_ || !scope_.IsRemoved(ShardUid(arrival.shard()));
      continue;
    }
    source->second.needed = std::max(source->second.needed, IndexOf(arrival));
    if (is_short(source->second)) source->second.starting = true;
  }
  CheckCut();
}

void ShardCursors::CheckCut() {
  started_ = !needs_topology_ &&
             std::ranges::none_of(cursors_, [](const auto& each) { return each.second.starting; });
}

Status ShardCursors::MoveTo(const v1::JournalCursor& position) {
  const ShardUid shard(position.shard());
  if (scope_.IsRemoved(shard)) return RemovedUnread();
  cursors_.clear();
  CursorOf(shard).position = position;
  return OkStatus();
}

bool ShardCursors::HasReached(const v1::JournalCursor& source) {
  const auto found = cursors_.find(ShardUid(source.shard()));
  if (found == cursors_.end()) {
    const bool removed = scope_.IsRemoved(ShardUid(source.shard()));
    needs_topology_ = needs_topology_ || !removed;
    return removed;
  }
  // A shard that waits has read everything before its own marker. Otherwise two shards could wait
  // for each other, because an index need not have an entry in the journal.
  const Cursor& cursor = found->second;
  const std::uint64_t read =
      cursor.arrival ? cursor.arrival->history().last_index() - 1 : IndexOf(cursor.position);
  return read >= IndexOf(source);
}

void ShardCursors::PassArrivals() {
  for (bool passed = true; std::exchange(passed, false);) {
    for (auto& [shard, cursor] : cursors_) {
      if (!cursor.arrival || !HasReached(cursor.arrival->marker().peer())) continue;
      *cursor.position.mutable_history() = cursor.arrival->history();
      cursor.position.set_log_time_millis(cursor.arrival->log_time_millis());
      cursor.arrival.reset();
      passed = true;
    }
  }
}

v1::WatchPosition ShardCursors::Position() const {
  v1::WatchPosition position = scope_.NewPosition();
  for (const auto& [shard, cursor] : cursors_) {
    *position.add_cursors() = cursor.position;
    if (cursor.finished) position.add_finished(shard.value());
  }
  return position;
}

}  // namespace etalon::router
