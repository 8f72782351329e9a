#include "backup/archive/windows.h"

#include <set>
#include <utility>

#include "backup/archive/timeline.h"
#include "backup/repository/states.h"

namespace etalon::backup {

Result<std::vector<ArchiveSummary>> SummarizeArchives(ObjectStore& store, Runtime& runtime,
                                                      const std::vector<ListedBackup>& backups,
                                                      SegmentCheck check) {
  std::set<CollectionId> collections;
  for (const ListedBackup& backup : backups) collections.insert(backup.collection);
  std::vector<ArchiveSummary> summaries;
  for (const CollectionId collection : collections) {
    ETALON_ASSIGN_OR_RETURN(const auto archives, store.List(ArchiveLayout::RootOf(collection)));
    if (archives.empty()) continue;
    std::vector<ListedBackup> own = backups;
    std::erase_if(own,
                  [collection](const ListedBackup& each) { return each.collection != collection; });
    ETALON_RETURN_IF_ERROR(ReadStates(store, runtime.UnixMillis(), &own));
    for (const ObjectInfo& archive : archives) {
      const std::uint64_t deployment = FromHex(archive.name);
      if (!archive.is_directory || ToHex(deployment) != archive.name) continue;
      ETALON_ASSIGN_OR_RETURN(const Timeline timeline,
                              ReadTimeline(store, runtime, collection, deployment, own, check));
      ArchiveSummary& summary = summaries.emplace_back(timeline.summary);
      summary.windows = timeline.Windows();
      for (const Timeline::Point& point : timeline.points) {
        summary.points.push_back(
            {point.name, static_cast<std::int64_t>(point.content.created_millis()),
             point.span &&
                 timeline.BaseFor(point.span->last, Cut::Of(point.content.cut())) != nullptr});
      }
    }
  }
  return summaries;
}

}  // namespace etalon::backup
