#include "backup/repository/dates.h"

#include <absl/time/time.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace etalon::backup {
namespace {

// A collection and a copy of it have separate histories.
using HistoryKey = std::pair<CollectionId, std::uint64_t>;

HistoryKey HistoryOf(const Manifest& manifest) {
  return {manifest.collection, manifest.deployment};
}

// The storages' time of the backup's last write, plus at most kLongestExpiryMillis. It rises with
// the writes and stands still without them. It is 0 below data format 6.
std::int64_t DataMillis(const Manifest& manifest) {
  return static_cast<std::int64_t>(manifest.latest_expiry_micros / 1000);
}

// `data_times` has the DataMillis of all backups of the same history.
bool HasWrongDate(const Manifest& manifest, const std::set<std::int64_t>& data_times,
                  std::int64_t unix_millis) {
  const std::int64_t earliest_start = manifest.started_millis - kClockTolerance.count();
  if (earliest_start > unix_millis) return true;
  const std::int64_t data = DataMillis(manifest);
  if (data == 0) return false;
  // It has a write from after its end. If that is also after now, the collection time is ahead.
  const std::int64_t written = data - kLongestExpiryMillis - kClockTolerance.count();
  if (manifest.finished_millis < written && written <= unix_millis) return true;
  // It lacks a write from before its start, which another backup has.
  const auto later = data_times.upper_bound(data);
  return !manifest.gaps.partial() && later != data_times.end() && *later < earliest_start;
}

}  // namespace

void CorrectOrder(std::int64_t unix_millis, std::vector<ListedBackup>* backups) {
  std::map<HistoryKey, std::set<std::int64_t>> data_times;
  for (const ListedBackup& backup : *backups) {
    if (!backup.manifest.ok()) continue;
    data_times[HistoryOf(*backup.manifest)].insert(DataMillis(*backup.manifest));
  }
  std::vector<ListedBackup> misdated;
  for (ListedBackup& backup : std::exchange(*backups, {})) {
    const Result<Manifest>& manifest = backup.manifest;
    const bool wrong =
        manifest.ok() && HasWrongDate(*manifest, data_times.at(HistoryOf(*manifest)), unix_millis);
    (wrong ? misdated : *backups).push_back(std::move(backup));
  }
  std::ranges::stable_sort(misdated, {},
                           [](const ListedBackup& backup) { return DataMillis(*backup.manifest); });
  for (ListedBackup& backup : misdated) {
    const Manifest& own = *backup.manifest;
    const auto next = std::ranges::find_if(*backups, [&own](const ListedBackup& other) {
      return other.manifest.ok() && !other.redated_millis && !other.manifest->gaps.partial() &&
             HistoryOf(*other.manifest) == HistoryOf(own) &&
             DataMillis(*other.manifest) >= DataMillis(own);
    });
    backup.redated_millis = next == backups->end() ? unix_millis : next->manifest->started_millis;
    backups->insert(next, std::move(backup));
  }
}

std::string DescribeWrongDates(const std::vector<ListedBackup>& backups) {
  const auto redated = [](const ListedBackup& backup) { return backup.redated_millis.has_value(); };
  const auto last = std::find_if(backups.rbegin(), backups.rend(), redated);
  if (last == backups.rend()) return "";
  const auto others = std::ranges::count_if(backups, redated) - 1;
  return "the backup " + last->id +
         (others == 0 ? " is" : " and " + std::to_string(others) + " more are") +
         " ordered by the age of the data, not by date: the clock of this machine, or of the one "
         "that made the backup, is wrong";
}

std::string NameWithDate(const ListedBackup& backup) {
  if (backup.redated_millis) return backup.id + ", whose date is wrong";
  return backup.id + " from " +
         absl::FormatTime("%Y-%m-%d %H:%M:%S UTC",
                          absl::FromUnixMillis(backup.manifest->started_millis),
                          absl::UTCTimeZone());
}

}  // namespace etalon::backup
