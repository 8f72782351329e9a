#include "backup/repository/damage.h"

#include <string>
#include <utility>

#include "backup/format/data_files.h"
#include "backup/repository/catalog.h"

namespace etalon::backup {

Status DamageLog::ConfirmMissing(const DataFile& file) {
  if (!listed_) listed_.emplace();
  const std::string directory = layout_.DataOf(file.backup);
  ETALON_ASSIGN_OR_RETURN(const auto known, listed_->Get(directory));
  if (!known) {
    ETALON_RETURN_IF_ERROR(store_.ForEachObject(directory, [&](const ObjectInfo& object) {
      return listed_->Put(directory + "/" + object.name, "");
    }));
    ETALON_ASSIGN_OR_RETURN(const bool running, IsListed(store_, layout_.ClaimOf(backup_)));
    ETALON_ASSIGN_OR_RETURN(const bool finished, IsListed(store_, layout_.ManifestOf(backup_)));
    if (!running && !finished) {
      return NotFound(store_.Describe() + " no longer has the backup " + backup_);
    }
    ETALON_RETURN_IF_ERROR(listed_->Put(directory, ""));
  }
  ETALON_ASSIGN_OR_RETURN(const auto listed, listed_->Get(layout_.PathOf(file)));
  if (!listed) return OkStatus();
  return Unavailable(Reason::kNone, store_.Describe() + " lists " + layout_.PathOf(file) +
                                        " but does not return it");
}

Status DamageLog::Note(const DataFile& file, const Status& read) {
  if (read.code() != Code::kDataLoss) return read;
  const std::scoped_lock lock(mutex_);
  if (SaysMissing(read)) ETALON_RETURN_IF_ERROR(ConfirmMissing(file));
  if (!uploads_) uploads_ = store_.StartUploads();
  // Finish repeats the failure.
  (void)uploads_->Add(layout_.DamageMarks().PathOf(file), read.message() + "\n");
  // The first marks are stored at once, in case the program is killed. Many go in batches.
  constexpr std::uint64_t kStoredAtOnce = 16;
  if (++count_ <= kStoredAtOnce) FinishUploads();
  return read;
}

Result<Index> DamageLog::ReadIndex(const Manifest& manifest) {
  Result<Index> index = backup::ReadIndex(store_, manifest);
  if (index.ok()) return index;
  return Note(manifest.IndexFiles().back(), index.status());
}

void DamageLog::FinishUploads() {
  if (!uploads_) return;
  if (const Status stored = std::exchange(uploads_, nullptr)->Finish(); !stored.ok()) {
    runtime_.OnWarning(
        stored.Annotate("the damage could not be recorded, so make the next backup with --verify"));
  }
}

std::uint64_t DamageLog::Flush() {
  const std::scoped_lock lock(mutex_);
  FinishUploads();
  return count_;
}

Result<StoredFiles> ListDamageMarks(ObjectStore& store, const Layout& layout) {
  return StoredFiles::ListAll(store, layout.DamageMarks());
}

Result<bool> UsesMarkedFile(const Index& index, const StoredFiles& marks) {
  if (!marks.found_any()) return false;
  bool uses = false;
  ETALON_RETURN_IF_ERROR(index.ForEachFile([&](const DataFile& file) {
    ETALON_ASSIGN_OR_RETURN(const bool marked, marks.Contains(file));
    uses = uses || marked;
    return OkStatus();
  }));
  return uses;
}

std::set<std::uint32_t> BucketsWithin(const DataFile& file, const PlaceSet& places,
                                      std::uint32_t bucket_count) {
  std::set<std::uint32_t> buckets;
  for (std::uint32_t b = file.places.first_bucket(); b <= file.places.last_bucket(); ++b) {
    if (places.Overlaps(PlacesOf(BucketId{0, b}, bucket_count))) buckets.insert(b);
  }
  return buckets;
}

std::string NameBucketsOf(const DataFile& file) {
  if (file.places.empty()) return "the index";
  const std::string first = std::to_string(file.places.first_bucket());
  const std::string last = std::to_string(file.places.last_bucket());
  return first == last ? "bucket " + first : "buckets " + first + "-" + last;
}

Status WithDamageAdvice(const Status& read) {
  if (read.code() != Code::kDataLoss) return read;
  return DataLoss(read.message() +
                  ". Put a good copy in its place, or leave it out with --skip-damaged "
                  "(skipDamaged in spec.restoreFrom)");
}

Status SkipOrStop(const DataFile& file, const Status& read, bool skip_damaged, Runtime& runtime) {
  if (read.code() != Code::kDataLoss || !skip_damaged) return WithDamageAdvice(read);
  runtime.OnWarning(read.Annotate("skipped a file of " + std::to_string(file.records) +
                                  (file.records == 1 ? " record" : " records") + " in " +
                                  NameBucketsOf(file)));
  return OkStatus();
}

}  // namespace etalon::backup
