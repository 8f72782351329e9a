#include "backup/archive/points.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "backup/archive/seal_chain.h"
#include "backup/format/archive_files.h"
#include "backup/format/manifest.h"
#include "backup/journal/cut.h"
#include "backup/journal/journal_reader.h"
#include "backup/repository/catalog.h"
#include "backup/retrier.h"
#include "backup/shard_finder.h"

namespace etalon::backup {
namespace {

Status CheckPointIsNew(ObjectStore& store, const ArchiveLayout& layout, const std::string& name) {
  ETALON_ASSIGN_OR_RETURN(const bool exists, IsListed(store, layout.PointOf(name)));
  if (!exists) return OkStatus();
  return {Code::kAlreadyExists, Reason::kNone,
          "the point " + name + " exists. Choose another name"};
}

struct ArchiveHead {
  v1::Seal seal;
  std::vector<ListedSeal> listing;
};

Result<ArchiveHead> ReadArchiveHead(ObjectStore& store, const ArchiveLayout& layout) {
  ETALON_ASSIGN_OR_RETURN(const auto seals, ListNewestSeals(store, layout));
  if (seals.empty()) {
    return FailedPrecondition(Reason::kNone,
                              store.Describe() +
                                  " has no archive of this collection's changes. Set "
                                  "spec.backup.continuous, or run `etalonctl backup archive`");
  }
  ETALON_ASSIGN_OR_RETURN(v1::Seal seal, ReadSeal(store, layout, seals.back()));
  return ArchiveHead{std::move(seal), seals};
}

}  // namespace

Result<std::int64_t> CreatePoint(Storages& storages, ObjectStore& store, Runtime& runtime,
                                 const std::string& name, Duration patience) {
  if (!IsLabel(name)) {
    return InvalidArgument("a point's name has 1 to 63 characters from a-z, 0-9, '.' and '-'");
  }
  ShardFinder finder(storages);
  ETALON_ASSIGN_OR_RETURN(const ShardFinder::TopologyPtr topology,
                          Retrier(runtime, patience).Run([&] { return finder.AskSeeds(); }));
  finder.AskUnknownSeeds();
  const ArchiveLayout layout(CollectionId(topology->collection()), finder.deployment());
  ETALON_RETURN_IF_ERROR(CheckPointIsNew(store, layout, name));
  ETALON_ASSIGN_OR_RETURN(const ArchiveHead first, ReadArchiveHead(store, layout));
  JournalReplicas replicas(storages, finder, runtime);
  ETALON_ASSIGN_OR_RETURN(const bool has_base,
                          WindowHasBase(store, runtime, replicas, finder.deployment(), first.seal));
  if (!has_base) {
    return FailedPrecondition(
        Reason::kNone,
        "the point could not be restored, because no backup has been made "
        "since the archive's window began. Run `etalonctl backup create` first");
  }
  v1::RestorePoint point;
  point.set_created_millis(static_cast<std::uint64_t>(runtime.UnixMillis()));
  ETALON_ASSIGN_OR_RETURN(*point.mutable_cut(), TakeCut(storages, finder, runtime, patience));
  const Cut cut = Cut::Of(point.cut());
  SealName successor;  // Of a seal that includes the cut.
  for (Retrier retrier(runtime, patience);;) {
    const Result<ArchiveHead> head = ReadArchiveHead(store, layout);
    if (head.ok() && head->seal.window() != first.seal.window()) {
      return FailedPrecondition(Reason::kNone,
                                "the archive's window has ended meanwhile. Repeat the command once "
                                "`etalonctl backup list` shows a new one");
    }
    if (head.ok() && SettlesPredecessor(successor, head->listing)) break;
    if (head.ok() && head->listing.back().name != successor &&
        Cut::Of(head->seal.from()).Includes(cut)) {
      successor = head->listing.back().name;
      continue;
    }
    ETALON_RETURN_IF_ERROR(retrier.Pause(
        head.ok() ? Unavailable(Reason::kNone, "the archiver has not sealed the point yet")
                  : head.status()));
  }
  ETALON_RETURN_IF_ERROR(CheckPointIsNew(store, layout, name));
  ETALON_ASSIGN_OR_RETURN(const std::string stored, EncodePoint(point));
  ETALON_RETURN_IF_ERROR(store.Put(layout.PointOf(name), stored));
  return static_cast<std::int64_t>(point.created_millis());
}

}  // namespace etalon::backup
