#include "engine/bucket/change_journal.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "common/bytes.h"

namespace etalon::bucket {
namespace {

using JournalCursors = google::protobuf::RepeatedPtrField<v1::JournalCursor>;

// The store estimates sizes from the first 16 bytes of a key, so the index must lie within them.
constexpr char kChangeJournalPrefix[] = "j/";
constexpr std::size_t kKeptEventBytes = std::size_t{256} << 10U;

std::string JournalStateKey() { return store::MetaKey("state/journal"); }

template <class Item, class Predicate>
void EraseItemsIf(google::protobuf::RepeatedPtrField<Item>* items, Predicate predicate) {
  items->erase(std::remove_if(items->begin(), items->end(), predicate), items->end());
}

void ReplaceCursor(const v1::JournalCursor& cursor, JournalCursors* cursors) {
  EraseItemsIf(cursors, [&](const auto& each) { return each.shard() == cursor.shard(); });
  *cursors->Add() = cursor;
}

}  // namespace

std::string ChangeJournalKey(LogIndex entry) {
  std::string key = store::MetaKey(kChangeJournalPrefix);
  PutBe64(&key, entry.value());
  return key;
}

store::KeyRange ChangeJournalKeys() {
  const std::string prefix = store::MetaKey(kChangeJournalPrefix);
  return {prefix, PrefixEnd(prefix)};
}

Status NoJournal() {
  return FailedPrecondition(Reason::kChangesDisabled, "this shard has no change journal");
}

Status ChangeJournal::Load(const store::Snapshot& snapshot) {
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> bytes, snapshot.Get(JournalStateKey()));
  if (state_.ParseFromString(bytes.value_or("")) && on() != state_.points().empty()) {
    return OkStatus();
  }
  return DataLoss("the state of the change journal is corrupt");
}

void ChangeJournal::Save() { changes_.batch().Put(JournalStateKey(), state_.SerializeAsString()); }

v1::HistoryDigest ChangeJournal::ArrivalFrom(ShardUid source) const {
  const auto found =
      std::ranges::find(state_.arrivals(), source.value(), &v1::JournalCursor::shard);
  return found == state_.arrivals().end() ? v1::HistoryDigest() : found->history();
}

bool ChangeJournal::HasResetFor(const v1::JournalCursor& arrival) const {
  return std::ranges::any_of(state_.lost_arrivals(), [&](const v1::JournalCursor& each) {
    return each.SerializeAsString() == arrival.SerializeAsString();
  });
}

bool ChangeJournal::IsListed(const std::string& consumer) const {
  const auto& names = topology_.changes().consumers();
  return std::ranges::find(names, consumer) != names.end();
}

const v1::ConsumerPosition* ChangeJournal::Find(const v1::ConsumerPosition& part) const {
  for (const v1::ConsumerPosition& each : state_.consumers()) {
    if (each.name() == part.name() && each.part() == part.part() && each.parts() == part.parts()) {
      return &each;
    }
  }
  return nullptr;
}

bool ChangeJournal::IsNews(const v1::ConsumerPosition& position) const {
  if (!on() || !IsListed(position.name())) return false;
  const v1::ConsumerPosition* known = Find(position);
  return known == nullptr ||
         std::min(known->index(), end().index()) != std::min(position.index(), end().index());
}

v1::ConsumerPosition ChangeJournal::PositionOf(const std::string& consumer) const {
  v1::ConsumerPosition slowest;
  std::uint32_t parts = 0;
  for (const v1::ConsumerPosition& each : state_.consumers()) {
    if (each.name() != consumer) continue;
    if (++parts == 1 || each.index() < slowest.index()) slowest = each;
  }
  if (parts == 0 || (parts < slowest.parts() && start().index() < slowest.index())) {
    slowest.set_index(start().index());
    slowest.set_log_time_millis(start().log_time_millis());
  }
  return slowest;
}

void ChangeJournal::NoteChanged(RoutingValue value) {
  changes_.Tell({.kind = Event::Kind::kJournaled, .marker = value.value()});
}

void ChangeJournal::Mark(v1::JournalMarker::Kind kind, std::uint8_t level,
                         std::span<const BucketEpoch> set, ShardUid peer,
                         const v1::HistoryDigest& history) {
  v1::JournalMarker marker;
  marker.set_kind(kind);
  marker.set_level(level);
  for (const BucketEpoch& member : set) marker.add_buckets(member.bucket);
  marker.mutable_peer()->set_shard(peer.value());
  *marker.mutable_peer()->mutable_history() = history;
  // A cut may ask the source before this shard has turned its journal on.
  if (kind == v1::JournalMarker::ARRIVED && history.term() != 0) {
    ReplaceCursor(marker.peer(), state_.mutable_arrivals());
    Save();
  }
  marker_ = std::move(marker);
}

void ChangeJournal::MarkReset(std::uint32_t bucket) {
  if (!marker_) marker_.emplace().set_level(header_.level());
  marker_->add_buckets(bucket);
}

void ChangeJournal::OnTopology() {
  const std::size_t size = state_.ByteSizeLong();
  const bool switches = on() != topology_.has_changes();
  if (switches && on()) {
    DeleteUpTo(end().index());
    header_.clear_journal_end();
    state_.clear_points();
    state_.clear_trimmed_early();
  } else if (switches) {
    header_.mutable_journal_end()->set_index(header_.history().last_index());
    header_.mutable_journal_end()->set_log_time_millis(header_.log_time_millis());
    *state_.add_points() = end();
  }
  const auto is_removed = [this](const v1::JournalCursor& cursor) {
    const auto& removed = topology_.removed_shards();
    return std::ranges::find(removed, cursor.shard()) != removed.end();
  };
  EraseItemsIf(state_.mutable_arrivals(), is_removed);
  EraseItemsIf(state_.mutable_lost_arrivals(), is_removed);
  EraseItemsIf(state_.mutable_consumers(), [this](auto& each) { return !IsListed(each.name()); });
  if (switches || state_.ByteSizeLong() != size) Save();
}

// Range deletes that overlapped earlier ones would make compactions read more.
void ChangeJournal::DeleteUpTo(std::uint64_t index) {
  changes_.batch().DeleteRange(ChangeJournalKey(LogIndex(start().index() + 1)),
                               ChangeJournalKey(LogIndex(index + 1)));
}

Status ChangeJournal::Trim(const v1::TrimJournal& command) {
  if (!on()) return NoJournal();
  auto& points = *state_.mutable_points();
  if (command.add_point() && points.rbegin()->index() < end().index()) *points.Add() = end();
  int steps = 0;
  while (steps + 1 < points.size() && points[steps + 1].index() <= command.up_to()) ++steps;
  if (steps > 0) {
    DeleteUpTo(points[steps].index());
    points.DeleteSubrange(0, steps);
    state_.set_trimmed_early(command.early());
  }
  Save();
  return OkStatus();
}

Status ChangeJournal::Reset(const v1::ResetJournal& command) {
  if (!on()) return NoJournal();
  MarkResetOfAll();
  if (command.has_lost_arrival()) {
    ReplaceCursor(command.lost_arrival(), state_.mutable_lost_arrivals());
  } else {
    DeleteUpTo(end().index());
    state_.clear_points();
    state_.clear_trimmed_early();
    *state_.add_points() = end();
    state_.mutable_points(0)->set_log_time_millis(header_.log_time_millis());
  }
  Save();
  return OkStatus();
}

Status ChangeJournal::Confirm(const v1::ConsumerPosition& position) {
  if (!on()) return NoJournal();
  if (!IsNews(position)) return OkStatus();
  v1::ConsumerPosition next = position;
  // The time of a cursor is too early if the shard was idle after it.
  if (const auto* known = Find(position); known != nullptr && known->index() <= position.index()) {
    next.set_log_time_millis(std::max(known->log_time_millis(), position.log_time_millis()));
  }
  EraseItemsIf(state_.mutable_consumers(), [&](const v1::ConsumerPosition& each) {
    return each.name() == next.name() &&
           (each.parts() != next.parts() || each.part() == next.part());
  });
  *state_.add_consumers() = std::move(next);
  Save();
  return OkStatus();
}

void ChangeJournal::EndEntry(const v1::LogEntry& entry) {
  std::optional<v1::JournalMarker> marker = std::exchange(marker_, std::nullopt);
  if (std::exchange(resets_all_, false)) marker.emplace();
  if (!on() || (events_.empty() && !marker)) return;

  v1::JournalEntry head;
  *head.mutable_history() = header_.history();
  head.set_log_time_millis(header_.log_time_millis());
  head.set_wall_time_millis(entry.agreed_time_millis() != 0
                                ? entry.agreed_time_millis()
                                : header_.collection_time_micros() / 1000);
  if (marker) {
    std::sort(marker->mutable_buckets()->begin(), marker->mutable_buckets()->end());
    changes_.Tell({.kind = Event::Kind::kMarker, .text = marker->SerializeAsString()});
    *head.mutable_marker() = *std::move(marker);
  }
  head.AppendToString(&events_);

  bool fell_behind = false;
  for (v1::ConsumerPosition& consumer : *state_.mutable_consumers()) {
    if (consumer.index() < end().index()) continue;
    consumer.set_log_time_millis(header_.log_time_millis());
    fell_behind = true;
  }
  if (fell_behind) Save();

  v1::JournalPoint& last = *header_.mutable_journal_end();
  last.set_index(header_.applied_index());
  last.set_log_time_millis(header_.log_time_millis());
  last.set_bytes(last.bytes() + events_.size());
  // The copy has no spare capacity, which the store would keep without counting it.
  changes_.batch().Put(ChangeJournalKey(LogIndex(last.index())), events_);
  events_.clear();
  if (events_.capacity() > kKeptEventBytes) events_.shrink_to_fit();
}

}  // namespace etalon::bucket
