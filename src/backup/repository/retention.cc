#include "backup/repository/retention.h"

#include <absl/time/time.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <utility>

#include "backup/format/layout.h"
#include "backup/repository/claims.h"
#include "backup/repository/damage.h"
#include "backup/repository/dates.h"
#include "backup/repository/states.h"
#include "backup/repository/storage_clock.h"
#include "backup/repository/stored_files.h"
#include "backup/repository/tags.h"

namespace etalon::backup {
namespace {

constexpr std::chrono::milliseconds kDeletionTime = std::chrono::hours(1);

struct Unused {
  StoredFiles files;
  StoredFiles marks;
  std::vector<Tag> tags;
};

Status KeepFilesOf(ObjectStore& store, const ListedBackup& backup, Unused* unused) {
  const Layout layout(backup.collection);
  ETALON_RETURN_IF_ERROR(backup.manifest.status());
  const Result<Index> index = ReadIndex(store, *backup.manifest);
  if (!index.ok()) {
    const bool just_deleted = ConfirmDeleted(store, layout.ManifestOf(backup.id)).ok();
    return just_deleted ? OkStatus() : index.status();
  }
  const auto keep = [unused](const DataFile& file) {
    ETALON_RETURN_IF_ERROR(unused->files.Exclude(file));
    return unused->marks.found_any() ? unused->marks.Exclude(file) : OkStatus();
  };
  for (const DataFile& file : backup.manifest->IndexFiles()) ETALON_RETURN_IF_ERROR(keep(file));
  return index->ForEachFile(keep);
}

// Another program takes a claim for expired if its clock is ahead of this machine's.
Status CheckDeletionClaim(ObjectStore& store, const std::string& path) {
  ETALON_ASSIGN_OR_RETURN(const bool listed, IsListed(store, path));
  if (listed) return OkStatus();
  return Aborted(
      Reason::kNone,
      "the deletion has stopped, because its claim " + path +
          " was removed as expired. Check the clocks of the machines that use this location");
}

// The order matters. A backup writes its claim, its files and its manifest, and then removes the
// claim. So a backup that needs a listed file is in the claims or, after those, in the manifests.
Result<Unused> FindUnused(ObjectStore& store, Runtime& runtime, CollectionId collection,
                          const std::string& claim_path, std::vector<Tag> tags) {
  const Layout layout(collection);
  ETALON_ASSIGN_OR_RETURN(StoredFiles marks, ListDamageMarks(store, layout));
  ETALON_ASSIGN_OR_RETURN(StoredFiles files, StoredFiles::ListAll(store, layout));
  Unused unused{std::move(files), std::move(marks), std::move(tags)};

  ETALON_ASSIGN_OR_RETURN(const Claims claims, ReadClaims(store, layout, runtime.UnixMillis()));
  for (const std::string& claimed : claims.backups) {
    ETALON_RETURN_IF_ERROR(unused.files.ExcludeDirectory(claimed));
    ETALON_RETURN_IF_ERROR(unused.marks.ExcludeDirectory(claimed));
  }
  // A backup that is still alive then notices that it has lost its claim.
  if (!claims.expired.empty()) ETALON_RETURN_IF_ERROR(store.Delete(claims.expired));
  if (claims.expired_backup) {
    // It may have checked its claim just before, and be killed once it has written its manifest.
    runtime.OnRetry(Unavailable(Reason::kNone, "waiting " + std::to_string(kClaimWait.count()) +
                                                   " s for a backup whose claim has expired"),
                    /*limit=*/"");
    runtime.Sleep(kClaimWait);
    ETALON_RETURN_IF_ERROR(runtime.Interrupted());
  }

  ETALON_ASSIGN_OR_RETURN(const auto backups, ListCollection(store, collection));
  for (const ListedBackup& backup : backups) {
    ETALON_RETURN_IF_ERROR(runtime.Interrupted());
    ETALON_RETURN_IF_ERROR(KeepFilesOf(store, backup, &unused)
                               .Annotate("no data was deleted, because the files of backup " +
                                         backup.id + " are unknown; repair or delete it"));
    // Expired uses stay too, because this machine's clock may be ahead.
    std::erase_if(unused.tags, [&backup](const Tag& tag) { return tag.backup == backup.id; });
  }
  // The claim has kept new backups from these files so far, and now nothing leads to them.
  ETALON_RETURN_IF_ERROR(CheckDeletionClaim(store, claim_path));
  return unused;
}

Status DeleteUnused(ObjectStore& store, const Runtime& runtime, const Layout& layout,
                    const Unused& unused, std::int64_t deadline_millis, Deletion* deletion) {
  using Paths = std::vector<std::string>;
  const Status deleted = unused.files.ForEachBatch([&](const Paths& paths, std::uint64_t bytes) {
    ETALON_RETURN_IF_ERROR(runtime.Interrupted());
    if (runtime.UnixMillis() > deadline_millis) {
      return DeadlineExceeded("deleting files took over an hour; the next deletion continues");
    }
    deletion->files += paths.size();
    deletion->bytes += bytes;
    return store.Delete(paths);
  });
  ETALON_RETURN_IF_ERROR(deleted);
  ETALON_RETURN_IF_ERROR(unused.marks.ForEachBatch(
      [&store](const Paths& paths, std::uint64_t) { return store.Delete(paths); }));
  Paths tags;
  for (const Tag& tag : unused.tags) tags.push_back(PathOfTag(layout, tag));
  return tags.empty() ? OkStatus() : store.Delete(tags);
}

struct DeletionClaim {
  std::string path;
  std::int64_t deadline_millis = 0;
};

// Returns the tags that it has read.
Result<std::vector<Tag>> DeleteManifests(ObjectStore& store, Runtime& runtime, const Layout& layout,
                                         const std::vector<std::string>& ids,
                                         const DeletionClaim& claim, Deletion* deletion) {
  ETALON_ASSIGN_OR_RETURN(std::vector<Tag> tags, ListTags(store, layout));
  std::vector<std::string> manifests;
  for (const std::string& id : ids) {
    bool held = false;
    for (const Tag& tag : tags) {
      if (tag.backup != id || !tag.Protects(runtime.UnixMillis())) continue;
      held = true;
      deletion->blockers.push_back(tag);
    }
    (held ? deletion->held : deletion->backups).push_back(id);
    if (!held) manifests.push_back(layout.ManifestOf(id));
  }
  // A hold may have been granted once the claim had expired.
  if (runtime.UnixMillis() > claim.deadline_millis) {
    return DeadlineExceeded("the deletion was delayed for over an hour, and has deleted nothing");
  }
  if (manifests.empty()) return tags;
  ETALON_RETURN_IF_ERROR(CheckDeletionClaim(store, claim.path));
  ETALON_RETURN_IF_ERROR(store.Delete(manifests));
  return tags;
}

// Deleting the manifests frees the space for the claim, which the deletion of files needs.
Result<std::vector<Tag>> DeleteManifestsOnFullDisk(ObjectStore& store, Runtime& runtime,
                                                   const Layout& layout,
                                                   const std::vector<std::string>& ids,
                                                   const DeletionClaim& wanted,
                                                   Deletion* deletion) {
  const std::string path = PathOfEmptyClaim(layout, wanted.deadline_millis, runtime.RandomId());
  ETALON_RETURN_IF_ERROR(store.Touch(path).Annotate(
      "nothing was deleted, because not even an empty file fits. Free some space first"));
  auto tags =
      DeleteManifests(store, runtime, layout, ids, {path, wanted.deadline_millis}, deletion);
  // The request for the manifests may still arrive. An empty claim that stays behind expires.
  if (tags.status().code() != Code::kUnavailable) (void)store.Delete({path});
  return tags;
}

Result<Deletion> ClaimAndDelete(ObjectStore& store, Runtime& runtime, CollectionId collection,
                                const std::vector<std::string>& ids,
                                const std::string& claim_path) {
  const Layout layout(collection);
  const Claim claim{.deadline_millis = runtime.UnixMillis() + kDeletionTime.count(),
                    .deleting = true,
                    .removes = {ids.begin(), ids.end()}};
  Status claimed = store.Put(claim_path, EncodeClaim(claim));
  const bool full = claimed.code() == Code::kResourceExhausted && !ids.empty();
  if (!claimed.ok() && !full) return claimed;
  Deletion deletion;
  const auto delete_manifests = full ? DeleteManifestsOnFullDisk : DeleteManifests;
  const DeletionClaim own{claim_path, claim.deadline_millis};
  ETALON_ASSIGN_OR_RETURN(std::vector<Tag> tags,
                          delete_manifests(store, runtime, layout, ids, own, &deletion));
  if (full && deletion.backups.empty()) return deletion;
  if (full) ETALON_RETURN_IF_ERROR(store.Put(claim_path, EncodeClaim(claim)));
  const Result<Unused> unused = FindUnused(store, runtime, collection, claim_path, std::move(tags));
  const Status freed =
      unused.ok() ? DeleteUnused(store, runtime, layout, *unused, claim.deadline_millis, &deletion)
                  : unused.status();
  if (freed.ok()) return deletion;
  if (deletion.backups.empty()) return freed;
  return freed.Annotate((deletion.backups.size() == 1
                             ? "the backup " + deletion.backups.front() + " is"
                             : std::to_string(deletion.backups.size()) + " backups are") +
                        " deleted, but files remain until a later deletion succeeds");
}

std::int64_t StartOf(const ListedBackup& backup) {
  return backup.redated_millis.value_or(backup.manifest->started_millis);
}

// Measures the ages of backups, from the newest to the oldest. A jump of all clocks looks like a
// pause between two backups, so the longest pause counts only as much as the second longest.
class AgeMeter {
 public:
  explicit AgeMeter(std::int64_t now_millis) : reached_millis_(now_millis) {}

  std::int64_t SecondsSince(std::int64_t start_millis) {
    const std::int64_t pause = std::max<std::int64_t>(reached_millis_ - start_millis, 0);
    reached_millis_ -= pause;
    total_ += pause;
    second_longest_ = std::max(second_longest_, std::min(longest_, pause));
    longest_ = std::max(longest_, pause);
    const std::int64_t counted = std::min(longest_, second_longest_ + kClockTolerance.count());
    return (total_ - longest_ + counted) / 1000;
  }

 private:
  std::int64_t reached_millis_;
  std::int64_t total_ = 0;
  std::int64_t longest_ = 0;
  std::int64_t second_longest_ = 0;
};

}  // namespace

Status CheckNothingHeld(const Deletion& deletion) {
  if (deletion.held.empty()) return OkStatus();
  const std::string& id = deletion.held.front();
  std::string why;
  std::int64_t read_until = 0;
  for (const Tag& tag : deletion.blockers) {
    if (tag.backup != id) continue;
    if (tag.kind == Tag::Kind::kHold) why = "on hold";
    if (tag.kind == Tag::Kind::kUse) read_until = std::max(read_until, tag.millis);
  }
  if (read_until != 0) {
    if (!why.empty()) why += " and ";
    why += "being read. If the reader has stopped, its lease ends at " +
           absl::FormatTime("%Y-%m-%d %H:%M UTC", absl::FromUnixMillis(read_until),
                            absl::UTCTimeZone());
  }
  return FailedPrecondition(Reason::kNone,
                            "the backup " + id + " is " + why +
                                ". To delete it anyway, run `etalonctl backup release` first");
}

std::vector<std::string> ExpiredBackups(const std::vector<ListedBackup>& backups,
                                        const Manifest& newest, const Retention& retention) {
  std::vector<std::string> expired;
  if (retention.keep_last == 0 && retention.keep_seconds == 0) return expired;
  const auto own = std::ranges::find(backups, newest.id, &ListedBackup::id);
  if (newest.gaps.partial() || own == backups.end() || !own->manifest.ok() || own->state.damaged) {
    return expired;
  }
  // Storages before version 0.4.0 report no clock, so only the time of the last write is confirmed.
  std::int64_t now = StartOf(*own);
  if (!newest.clock_skew_millis && newest.latest_expiry_micros != 0) {
    now = std::min(now, static_cast<std::int64_t>(newest.latest_expiry_micros / 1000));
  }
  AgeMeter ages(now);
  bool has_good = own->state.good();
  std::uint64_t newer_complete = 1;
  for (std::size_t i = backups.size(); i > 0; --i) {
    const ListedBackup& backup = backups[i - 1];
    if (!backup.manifest.ok() || backup.id == newest.id) continue;
    const Manifest& other = *backup.manifest;
    if (other.label != newest.label || other.deployment != newest.deployment) continue;
    // Otherwise two overlapping runs could each delete the other's backup.
    if (StartOf(backup) >= StartOf(*own)) continue;
    if (!other.request.empty() && other.request == newest.request) continue;
    const std::int64_t age_seconds = ages.SecondsSince(StartOf(backup));
    const BackupState& state = backup.state;
    const bool good = state.good() && !other.gaps.partial();
    const bool spared = state.held || state.in_use || (good && !has_good);
    has_good = has_good || good;
    if (!spared && newer_complete >= retention.keep_last && age_seconds >= retention.keep_seconds) {
      expired.push_back(backup.id);
    }
    if (!other.gaps.partial() && !state.damaged) ++newer_complete;
  }
  return expired;
}

Result<Deletion> DeleteBackups(ObjectStore& store, Runtime& runtime, CollectionId collection,
                               const std::vector<std::string>& ids) {
  if (!std::ranges::all_of(ids, IsBackupId)) {
    return InvalidArgument("a backup ID looks like 20261228-084600-1a2b3c4d");
  }
  const std::string claim_path =
      Layout(collection).ClaimOf(NewBackupId(runtime.UnixMillis(), runtime.RandomId()));
  Result<Deletion> deletion = ClaimAndDelete(store, runtime, collection, ids, claim_path);
  // The request for the manifests may still arrive, so no hold must be granted for them.
  const bool in_doubt = !ids.empty() && deletion.status().code() == Code::kUnavailable;
  const Status released = in_doubt ? deletion.status() : store.Delete({claim_path});
  if (!released.ok()) {
    // This claim does not make backups upload everything.
    Claim ended{.deadline_millis = runtime.UnixMillis()};
    if (in_doubt) ended.removes = {ids.begin(), ids.end()};
    (void)store.Put(claim_path, EncodeClaim(ended));
  }
  ETALON_RETURN_IF_ERROR(deletion.status());
  ETALON_RETURN_IF_ERROR(released);
  return deletion;
}

Result<Deletion> ApplyRetention(ObjectStore& store, Runtime& runtime, const Manifest& newest,
                                const Retention& retention) {
  if (const std::int64_t skew = newest.clock_skew_millis.value_or(0); skew != 0) {
    return FailedPrecondition(
        Reason::kClockSkew,
        DescribeSkew(skew) + ", so no backup was deleted. Correct the wrong clock");
  }
  ETALON_ASSIGN_OR_RETURN(auto backups, ListCollection(store, newest.collection));
  CorrectOrder(runtime.UnixMillis(), &backups);
  ETALON_RETURN_IF_ERROR(ReadStates(store, runtime.UnixMillis(), &backups, /*read_indexes=*/true));
  return DeleteBackups(store, runtime, newest.collection,
                       ExpiredBackups(backups, newest, retention));
}

}  // namespace etalon::backup
