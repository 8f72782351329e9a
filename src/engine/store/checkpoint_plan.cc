#include "engine/store/checkpoint_plan.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

namespace etalon::store {
namespace {

// A shard that has given buckets away deletes many ranges, and a seek into each would read the
// disk for nothing.
constexpr int kMaxOccupiedRanges = 8;

// After a Seek: whether the database certainly has no key from there up to `end`, excluded.
bool IsGapUpTo(const Iterator& existing, std::string_view end) {
  return existing.Valid() ? end <= existing.key() : existing.status().ok();
}

// A transfer begins by deleting its ranges. RocksDB would count those deletions as keys, and keep
// every run of the transfer above them.
std::vector<KeyRange> DeletionsWithEffect(const Delta& delta, Iterator& existing) {
  std::vector<KeyRange> deletions;
  int occupied = 0;
  PersistentMap::Cursor range(delta.dropped());
  for (range.Seek(""); range.Valid(); range.Next()) {
    if (occupied < kMaxOccupiedRanges) {
      existing.Seek(range.value());
      if (IsGapUpTo(existing, range.key())) continue;
      ++occupied;
    }
    deletions.push_back({std::string(range.value()), std::string(range.key())});
  }
  return deletions;
}

std::string KeyAfter(const SortedRun& run) { return std::string(run.last_key()) + '\0'; }

// The ranges of the bulk tables, sorted.
std::vector<KeyRange> FindBulkRanges(const RunList& list, Iterator& existing,
                                     std::uint64_t min_bulk_bytes) {
  const std::uint64_t enough = std::max(min_bulk_bytes, list.Bytes("", "") / kMaxBulkTables);
  std::vector<KeyRange> ranges;
  for (std::span<const RunList::Run> rest = list.runs(); !rest.empty();) {
    existing.Seek(rest.front()->first_key());
    std::size_t count = 0;
    std::uint64_t bytes = 0;
    while (count < rest.size() && IsGapUpTo(existing, KeyAfter(*rest[count]))) {
      bytes += rest[count++]->bytes();
    }
    if (count > 0 && bytes >= enough) {
      ranges.push_back({std::string(rest.front()->first_key()), KeyAfter(*rest[count - 1])});
    }
    // Skipping as much as a table needs bounds the number of seeks.
    while (count < rest.size() && (count == 0 || bytes < enough)) bytes += rest[count++]->bytes();
    rest = rest.subspan(count);
  }
  return ranges;
}

}  // namespace

std::vector<TablePlan> PlanCheckpoint(const Delta& delta, Iterator& existing,
                                      std::uint64_t min_bulk_bytes) {
  const std::vector<KeyRange> deletions = DeletionsWithEffect(delta, existing);
  std::vector<TablePlan> tables;
  const auto add = [&](const std::string& begin, const std::string& end, bool bulk) {
    TablePlan table{.begin = begin, .end = end, .deletions = {}, .bulk = bulk};
    for (const KeyRange& range : deletions) {
      KeyRange part{std::max(range.begin, begin),
                    end.empty() ? range.end : std::min(range.end, end)};
      if (part.begin < part.end) table.deletions.push_back(std::move(part));
    }
    Delta::Cursor change(delta);
    change.Seek(begin);
    const bool has_records = change.Valid() && (end.empty() || change.key() < end);
    if (has_records || !table.deletions.empty()) tables.push_back(std::move(table));
  };
  std::string done;
  for (const KeyRange& range : FindBulkRanges(delta.runs(), existing, min_bulk_bytes)) {
    if (done < range.begin) add(done, range.begin, /*bulk=*/false);
    add(range.begin, range.end, /*bulk=*/true);
    done = range.end;
  }
  add(done, "", /*bulk=*/false);
  return tables;
}

}  // namespace etalon::store
