#include "backup/create/backup_writer.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "backup/format/data_files.h"
#include "backup/repository/catalog.h"
#include "backup/repository/claims.h"
#include "backup/repository/damage.h"
#include "backup/repository/dates.h"
#include "backup/repository/retention.h"
#include "backup/repository/stored_files.h"
#include "backup/repository/verify.h"
#include "common/check.h"

namespace etalon::backup {
namespace {

// This bounds the space that a series of failed backups takes. A Job makes five attempts.
constexpr std::size_t kMaxUnfinished = 4;

// Fails if the user has forgotten the key, because the new backup would not be encrypted.
Result<std::vector<ListedBackup>> ListNewestFirst(ObjectStore& store, const Runtime& runtime,
                                                  CollectionId collection) {
  ETALON_ASSIGN_OR_RETURN(auto backups, ListCollection(store, collection));
  CorrectOrder(runtime.UnixMillis(), &backups);
  std::ranges::reverse(backups);
  for (const ListedBackup& backup : backups) {
    if (backup.encrypted()) return backup.manifest.status().Annotate(store.Describe());
    if (backup.manifest.ok()) break;
  }
  return backups;
}

}  // namespace

BackupWriter::BackupWriter(ObjectStore& store, Runtime& runtime, CollectionId collection,
                           std::string id, std::int64_t deadline_millis)
    : store_(store),
      runtime_(runtime),
      collection_(collection),
      layout_(collection),
      id_(std::move(id)),
      deadline_millis_(deadline_millis) {}

Status BackupWriter::Begin(bool reuse, const Checks& checks) {
  if (!reuse) ETALON_RETURN_IF_ERROR(ListNewestFirst(store_, runtime_, collection_).status());
  ETALON_ASSIGN_OR_RETURN(const std::optional<Base> base,
                          reuse ? ReadNewestBackup() : std::optional<Base>());
  Result<Claims> others = ReadClaims(store_, layout_, runtime_.UnixMillis());
  if (IsUnusable(others.status())) others = Claims();
  ETALON_RETURN_IF_ERROR(others.status());
  found_leftovers_ = !others->expired.empty() && !others->reusable.empty();
  std::set<std::string> unfinished = others->reusable;
  while (unfinished.size() > (reuse ? kMaxUnfinished : 0)) unfinished.erase(unfinished.begin());

  Claim claim{.deadline_millis = deadline_millis_, .reusable = {id_}};
  if (base) claim.backups = base->index.directories();
  claim.backups.insert(unfinished.begin(), unfinished.end());
  claim.backups.insert(id_);
  verify_ = checks.verify;
  files_.emplace(store_, runtime_, layout_, id_,
                 verify_ ? std::chrono::milliseconds(0) : checks.recheck);
  ETALON_RETURN_IF_ERROR(store_.Put(layout_.ClaimOf(id_), EncodeClaim(claim)));
  ETALON_RETURN_IF_ERROR(CheckClaim());
  if (base || !unfinished.empty()) ETALON_RETURN_IF_ERROR(ReuseFiles(base, unfinished));
  if (!found_leftovers_ || unfinished == others->reusable) return OkStatus();
  DeleteLeftovers();
  if (inherited_.empty()) return OkStatus();
  // That has removed their expired claims, which the next backup needs if this one is killed.
  return store_.Put(layout_.ClaimOf(NewBackupId(runtime_.UnixMillis(), runtime_.RandomId())),
                    EncodeClaim({.reusable = inherited_}));
}

Result<std::optional<BackupWriter::Base>> BackupWriter::ReadNewestBackup() {
  ETALON_ASSIGN_OR_RETURN(const auto backups, ListNewestFirst(store_, runtime_, collection_));
  for (const ListedBackup& backup : backups) {
    if (!backup.manifest.ok()) continue;
    Result<Index> index = ReadIndex(store_, *backup.manifest);
    if (index.ok()) return std::optional(Base{backup.id, *std::move(index)});
    if (!IsUnusable(index.status())) return index.status();
    DamageLog damage(store_, runtime_, layout_, backup.id);
    runtime_.OnWarning(damage.Note(backup.manifest->IndexFiles().back(), index.status()));
    damaged_indexes_ += damage.Flush();
  }
  return std::optional<Base>();
}

Status BackupWriter::ReuseFiles(const std::optional<Base>& base,
                                const std::set<std::string>& unfinished) {
  // A deletion that began before the claim was written does not know of it.
  const auto waited =
      AwaitClaims(store_, runtime_, layout_, [](const Claims& all) { return !all.deleting; });
  if (IsUnusable(waited.status())) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(const std::optional<Claims> claims, waited);
  if (!claims) return OkStatus();
  // From now on the claim protects whatever is there. A request of a failed deletion may still
  // arrive, but only for a backup that has neither a claim nor a manifest.
  for (const std::string& directory : unfinished) {
    if (claims->reusable.contains(directory)) inherited_.insert(directory);
  }
  ETALON_ASSIGN_OR_RETURN(const StoredFiles marks, ListDamageMarks(store_, layout_));
  ETALON_RETURN_IF_ERROR(files_->OfferUnfinished(inherited_, marks));
  if (!base) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(const StoredFiles stored,
                          StoredFiles::List(store_, layout_, base->index.directories()));
  const Status exists = store_.Get(layout_.ManifestOf(base->id), kMaxManifestBytes).status();
  if (!exists.ok()) return exists.code() == Code::kNotFound ? OkStatus() : exists;
  return files_->OfferFinished(base->index, stored, marks);
}

Status BackupWriter::CheckClaim() {
  Status claim = store_.Get(layout_.ClaimOf(id_), kMaxManifestBytes).status();
  if (claim.code() != Code::kNotFound) return claim;
  // A gateway that restarts can report an existing object as missing.
  ETALON_ASSIGN_OR_RETURN(const bool listed, IsListed(store_, layout_.ClaimOf(id_)));
  if (listed) return OkStatus();
  return Aborted(Reason::kNone, "another program removed " + layout_.ClaimOf(id_) +
                                    ", and may have deleted files of this backup. Check the clocks "
                                    "of the machines that use this location");
}

Status BackupWriter::Publish(const Manifest& manifest) {
  ETALON_RETURN_IF_ERROR(CheckClaim());
  ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
  if (runtime_.UnixMillis() > deadline_millis_) {
    return DeadlineExceeded("the backup did not finish before its deadline");
  }
  may_be_committed_ = true;
  ETALON_RETURN_IF_ERROR(store_.Put(layout_.ManifestOf(id_), EncodeManifest(manifest)));
  // A deletion that removed the claim just before may not have seen the manifest.
  if (Status claim = CheckClaim(); claim.code() == Code::kAborted) {
    may_be_committed_ = !store_.Delete({layout_.ManifestOf(id_)}).ok();
    return claim;
  }
  // A claim that stays behind only delays the deletion of files until it expires.
  (void)store_.Delete({layout_.ClaimOf(id_)});
  return OkStatus();
}

Status BackupWriter::WriteIndex(const Index& index, Manifest* manifest) {
  const std::uint64_t limit = manifest->packed ? kMaxPackedIndexBytes : kMaxIndexBytes;
  if (index.encoded_bytes() >= limit) {
    return ResourceExhausted(
        "the index of this backup exceeds " + std::to_string(limit >> 30U) + " GiB",
        Reason::kTooLarge);
  }
  const auto text = [&index](const ByteSink& sink) { return index.Encode(sink); };
  ETALON_ASSIGN_OR_RETURN(manifest->index,
                          WriteLargeFile(store_, layout_, id_, text, index.buckets()));
  if (!manifest->packed) return OkStatus();
  // The space gives the copy another checksum, and so another name.
  const auto copy = [&text](const ByteSink& sink) {
    ETALON_RETURN_IF_ERROR(sink(" "));
    return text(sink);
  };
  ETALON_ASSIGN_OR_RETURN(manifest->index_copy,
                          WriteLargeFile(store_, layout_, id_, copy, index.buckets()));
  return OkStatus();
}

Status BackupWriter::CheckFiles(const Index& index, Manifest* manifest) {
  if (verify_) {
    ETALON_ASSIGN_OR_RETURN(const Verification read, VerifyUploads(store_, runtime_, *manifest));
    if (read.damaged_files > 0) {
      return DataLoss("verification failed, so the backup was discarded: " + read.problems.front());
    }
    manifest->verified_millis = manifest->started_millis;
  }
  if (index.directories() == std::set{id_}) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(const StoredFiles marks, ListDamageMarks(store_, layout_));
  ETALON_ASSIGN_OR_RETURN(const bool damaged, UsesMarkedFile(index, marks));
  if (!damaged) return OkStatus();
  return Unavailable(Reason::kNone,
                     "a reused file was found damaged meanwhile. Run the backup again");
}

Result<Manifest> BackupWriter::Commit(Manifest manifest, const Index& index) {
  ETALON_CHECK(index.bucket_count() == manifest.bucket_count, "the index is of another collection");
  // A restore makes the same checks: the coverage is complete, and every line decodes.
  ETALON_RETURN_IF_ERROR(index.CheckComplete(manifest.gaps));
  ETALON_ASSIGN_OR_RETURN(const Index finished, files_->Finish(index));
  ETALON_RETURN_IF_ERROR(finished.ForEachFile([&manifest](const DataFile& file) {
    manifest.records += file.records;
    manifest.bytes += file.bytes;
    manifest.stored_bytes += file.stored_bytes;
    return OkStatus();
  }));
  manifest.damaged_files = damaged_indexes_ + files_->FlushDamage();
  ETALON_RETURN_IF_ERROR(WriteIndex(finished, &manifest));
  manifest.uploaded_bytes = files_->uploaded_bytes();
  for (const DataFile& file : manifest.IndexFiles()) manifest.uploaded_bytes += file.stored_bytes;
  ETALON_RETURN_IF_ERROR(CheckFiles(finished, &manifest));
  manifest.finished_millis = runtime_.UnixMillis();
  ETALON_RETURN_IF_ERROR(Publish(manifest));
  if (found_leftovers_) DeleteLeftovers();
  return manifest;
}

// Another backup may have taken files over, so only a deletion can tell which ones are unused.
void BackupWriter::DeleteLeftovers() {
  const Status deleted = DeleteBackups(store_, runtime_, collection_, {}).status();
  if (!deleted.ok()) runtime_.OnWarning(deleted.Annotate("the files of failed backups remain"));
}

void BackupWriter::Abandon(const Status& failure) {
  if (!files_) return;
  Claim expired{.reusable = inherited_};
  if (files_->uploaded_bytes() > 0) expired.reusable.insert(id_);
  files_.reset();
  // A store that is down would take the whole patience again.
  const bool outage = failure.code() == Code::kUnavailable && failure.reason() == Reason::kNone;
  if (may_be_committed_ || outage) return;
  // If a step fails, the first claim stays, and delays the deletion of the files until it expires.
  const bool full = failure.code() == Code::kResourceExhausted;
  if (full || expired.reusable.empty()) {
    if (store_.Delete({layout_.ClaimOf(id_)}).ok() && full) DeleteLeftovers();
  } else if (CheckClaim().ok()) {
    (void)store_.Put(layout_.ClaimOf(id_), EncodeClaim(expired));
  }
}

}  // namespace etalon::backup
