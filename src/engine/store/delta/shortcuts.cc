#include "engine/store/delta/shortcuts.h"

#include <optional>
#include <utility>

namespace etalon::store {
namespace {

constexpr std::size_t kHeapBytesPerShortcut = 72;
constexpr std::size_t kMaxShortcutBytes = Shortcuts::kMaxBytes / 16;

}  // namespace

void Shortcuts::Report(std::string_view begin, std::string_view end) const {
  const std::size_t bytes = begin.size() + end.size() + kHeapBytesPerShortcut;
  if (begin >= end || bytes > kMaxShortcutBytes) return;
  const std::lock_guard lock(reports_->mutex);
  if (reports_->bytes + bytes > kMaxBytes) return;
  reports_->ranges.push_back({std::string(begin), std::string(end)});
  reports_->bytes += bytes;
}

void Shortcuts::AdoptReports() {
  if (reports_->bytes == 0) return;
  std::vector<KeyRange> reported;
  {
    const std::lock_guard lock(reports_->mutex);
    reported.swap(reports_->ranges);
    reports_->bytes = 0;
  }
  for (const KeyRange& range : reported) ranges_.Add(range.begin, range.end);
  Evict();
}

Shortcuts Shortcuts::Above(const PersistentMap& records) const {
  Shortcuts above;
  above.ranges_ = ranges_;
  PersistentMap::Cursor first(records);
  PersistentMap::Cursor last(records);
  for (auto range = ranges_.From(""); range; range = ranges_.From(range->end)) {
    first.Seek(range->begin);
    first.SkipTombstones(/*reverse=*/false);
    if (!first.Valid() || first.key() >= range->end) continue;
    last.SeekBefore(range->end);
    last.SkipTombstones(/*reverse=*/true);
    above.ranges_.Remove(first.key(), std::string(last.key()) + '\0');
    above.Evict();
  }
  return above;
}

void Shortcuts::Evict() {
  const PersistentMap& map = ranges_.map();
  std::string& until = reports_->evicted_until;
  while (map.Bytes("", "") + map.values() * kHeapBytesPerShortcut > kMaxBytes) {
    const std::optional<RangeSet::Range> range = ranges_.From(until);
    until = range ? range->end : std::string_view();
    if (range) ranges_.Remove(std::string(range->begin), until);
  }
}

}  // namespace etalon::store
