#include "engine/log/directory.h"

#include <algorithm>
#include <iterator>

#include "common/check.h"

namespace etalon::log {

void Directory::Reset(LogIndex base, Term term) {
  base_ = last_ = base;
  extents_.clear();
  terms_ = {{base, term}};
  member_changes_.clear();
}

void Directory::Add(std::span<const consensus::Entry> entries, Position record,
                    std::uint32_t record_bytes) {
  if (entries.empty()) return;
  const LogIndex first = entries.front().index;
  const bool replaces = first <= last_;
  if (replaces) {
    while (!extents_.empty() && extents_.back().first >= first) extents_.pop_back();
    terms_.erase(terms_.lower_bound(first), terms_.end());
    member_changes_.erase(member_changes_.lower_bound(first), member_changes_.end());
    last_ = LogIndex(first.value() - 1);
  }
  const std::uint32_t end = record.offset + record_bytes;
  if (replaces || extents_.empty() || extents_.back().start.segment != record.segment ||
      end - extents_.back().start.offset > kExtentBytes) {
    extents_.push_back({.first = first, .start = record});
  }
  extents_.back().bytes = end - extents_.back().start.offset;
  for (const consensus::Entry& entry : entries) {
    ETALON_CHECK(entry.index == last_.Next(), "entries that are not consecutive");
    last_ = entry.index;
    if (entry.term != terms_.rbegin()->second) terms_.emplace(entry.index, entry.term);
    if (entry.kind == consensus::EntryKind::kMembers) member_changes_.insert(entry.index);
  }
}

void Directory::AddUnscanned(LogIndex up_to, Position start, std::uint32_t bytes) {
  if (up_to <= last_) return;
  extents_.push_back({.first = last_.Next(), .start = start, .bytes = bytes, .scanned = false});
  last_ = up_to;
}

void Directory::Resolve(const Directory& scanned) {
  const LogIndex first = scanned.base_.Next();
  const LogIndex last = LastInExtentOf(first);
  const auto at = extents_.erase(Find(first));
  extents_.insert(at, scanned.extents_.begin(), std::next(scanned.Find(last)));
  member_changes_.insert(scanned.member_changes_.begin(),
                         scanned.member_changes_.upper_bound(last));
}

void Directory::DropBelow(std::uint32_t segment) {
  base_ = LastBelow(segment);
  while (!extents_.empty() && extents_.front().start.segment < segment) extents_.pop_front();
  terms_.erase(terms_.begin(), std::prev(terms_.upper_bound(base_)));
  member_changes_.erase(member_changes_.begin(), member_changes_.upper_bound(base_));
}

std::optional<Term> Directory::TermAt(LogIndex index) const {
  if (index < base_ || index > last_) return std::nullopt;
  return std::prev(terms_.upper_bound(index))->second;
}

LogIndex Directory::LastBelow(std::uint32_t segment) const {
  const auto kept = std::partition_point(
      extents_.begin(), extents_.end(), [&](const Extent& e) { return e.start.segment < segment; });
  return kept == extents_.end() ? last_ : LogIndex(kept->first.value() - 1);
}

std::optional<LogIndex> Directory::NewestUnscanned() const {
  const auto found =
      std::find_if(extents_.rbegin(), extents_.rend(), [](const Extent& e) { return !e.scanned; });
  return found == extents_.rend() ? std::nullopt : std::optional(found->first);
}

consensus::EntryKind Directory::KindAt(LogIndex index) const {
  return member_changes_.contains(index) ? consensus::EntryKind::kMembers
                                         : consensus::EntryKind::kCommands;
}

LogIndex Directory::LastInExtentOf(LogIndex index) const {
  const auto next = std::next(Find(index));
  return next == extents_.end() ? last_ : LogIndex(next->first.value() - 1);
}

std::deque<Extent>::const_iterator Directory::Find(LogIndex index) const {
  return std::prev(std::partition_point(extents_.begin(), extents_.end(),
                                        [&](const Extent& e) { return e.first <= index; }));
}

}  // namespace etalon::log
