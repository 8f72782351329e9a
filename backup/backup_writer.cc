#include "backup/backup_writer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "backup/catalog.h"
#include "backup/claims.h"
#include "backup/data_files.h"
#include "backup/retrier.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

// After this, a backup uploads everything rather than wait any longer for a deletion.
constexpr Duration kWaitForDeletion = std::chrono::seconds(30);

// Whether the store has responded, but with something that this program cannot use.
bool IsUnusable(const Status& failure) {
  return failure.code() == Code::kDataLoss || failure.reason() == Reason::kNewerFormat;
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

Status BackupWriter::Begin(bool reuse) {
  std::string base;
  std::vector<BucketCopy> buckets;
  if (reuse) {
    ETALON_ASSIGN_OR_RETURN(buckets, ReadNewestBackup(&base));
  }
  Claim claim{.deadline_millis = deadline_millis_, .backups = DirectoriesOf(buckets)};
  claim.backups.insert(id_);
  ETALON_RETURN_IF_ERROR(store_.Put(layout_.ClaimOf(id_), EncodeClaim(claim)));
  if (!buckets.empty()) ETALON_RETURN_IF_ERROR(ReuseFiles(base, buckets));
  uploads_ = store_.StartUploads();
  return OkStatus();
}

Result<std::vector<BucketCopy>> BackupWriter::ReadNewestBackup(std::string* id) {
  ETALON_ASSIGN_OR_RETURN(auto backups, ListCollection(store_, collection_));
  std::ranges::reverse(backups);
  for (const ListedBackup& backup : backups) {
    if (!backup.manifest.ok()) continue;
    *id = backup.id;
    auto buckets = ReadIndex(store_, *backup.manifest);
    if (!IsUnusable(buckets.status())) return buckets;
  }
  return std::vector<BucketCopy>();
}

// A deletion that began before the claim was written does not know of it.
Result<bool> BackupWriter::WaitForDeletions() {
  Retrier retrier(runtime_, kWaitForDeletion);
  for (;;) {
    const Result<Claims> claims = ReadClaims(store_, layout_, runtime_.UnixMillis());
    if (IsUnusable(claims.status())) return false;
    ETALON_RETURN_IF_ERROR(claims.status());
    if (!claims->deleting) return true;
    const Status waiting = Unavailable(Reason::kNone, "a deletion of backups is in progress");
    if (!retrier.Pause(waiting).ok()) return false;
  }
}

Status BackupWriter::ReuseFiles(const std::string& base, const std::vector<BucketCopy>& buckets) {
  ETALON_ASSIGN_OR_RETURN(const bool safe, WaitForDeletions());
  if (!safe) return OkStatus();
  // From now on the claim protects whatever is there. The listing also keeps a missing or truncated
  // file from being passed on.
  ETALON_ASSIGN_OR_RETURN(const StoredFiles stored,
                          StoredFiles::List(store_, layout_, DirectoriesOf(buckets)));
  // A request of a failed deletion may still arrive, but only for a backup without a manifest.
  const Status exists = store_.Get(layout_.ManifestOf(base), kMaxManifestBytes).status();
  if (!exists.ok()) return exists.code() == Code::kNotFound ? OkStatus() : exists;
  const std::scoped_lock lock(mutex_);
  for (const BucketCopy& copy : buckets) {
    for (const DataFile& file : copy.files) {
      if (stored.Check(layout_, file).ok()) files_.emplace(file.sha256, file);
    }
  }
  return OkStatus();
}

Result<DataFile> BackupWriter::Add(std::string_view content, std::uint64_t records) {
  DataFile file{.backup = id_,
                .sha256 = security::Sha256Hex(content),
                .bytes = content.size(),
                .records = records};
  {
    const std::scoped_lock lock(mutex_);
    if (const auto known = files_.find(file.sha256); known != files_.end()) return known->second;
  }
  ETALON_ASSIGN_OR_RETURN(const std::string stored, Compress(content));
  file.stored_bytes = stored.size();
  {
    const std::scoped_lock lock(mutex_);
    const auto [known, added] = files_.emplace(file.sha256, file);
    if (!added) return known->second;
    uploaded_bytes_ += stored.size();
  }
  ETALON_RETURN_IF_ERROR(uploads_->Add(layout_.PathOf(file), stored));
  return file;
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

Result<Manifest> BackupWriter::Commit(Manifest manifest, const std::vector<BucketCopy>& buckets) {
  const std::string index = EncodeIndex(buckets);
  if (index.size() > kMaxIndexBytes) {
    return ResourceExhausted("the index of this backup exceeds 1 GiB", Reason::kTooLarge);
  }
  // This is the check that a restore makes, so nothing is committed that would fail it.
  ETALON_RETURN_IF_ERROR(DecodeIndex(index, manifest.bucket_count).status());
  for (const BucketCopy& copy : buckets) {
    for (const DataFile& file : copy.files) {
      manifest.records += file.records;
      manifest.bytes += file.bytes;
      manifest.stored_bytes += file.stored_bytes;
    }
  }
  ETALON_ASSIGN_OR_RETURN(manifest.index, Add(index, buckets.size()));
  ETALON_RETURN_IF_ERROR(uploads_->Finish());
  manifest.uploaded_bytes = uploaded_bytes_;
  manifest.finished_millis = runtime_.UnixMillis();
  ETALON_RETURN_IF_ERROR(Publish(manifest));
  return manifest;
}

void BackupWriter::Abandon() {
  uploads_.reset();
  if (may_be_committed_) return;
  const Result<StoredFiles> stored = StoredFiles::List(store_, layout_, {id_});
  if (!stored.ok()) return;
  std::vector<std::string> paths = {layout_.ClaimOf(id_)};
  for (const auto& [path, size] : stored->sizes_by_path()) paths.push_back(path);
  (void)store_.Delete(paths);
}

}  // namespace etalon::backup
