#include "backup/repository/verify.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "backup/format/data_files.h"
#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "backup/repository/damage.h"
#include "backup/repository/file_lists.h"
#include "backup/repository/tags.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

class Verifier {
 public:
  Verifier(ObjectStore& store, Runtime& runtime, const Manifest& manifest, StoredFiles marks)
      : store_(store), runtime_(runtime), manifest_(manifest), marks_(std::move(marks)) {
    for (const v1::Space& space : manifest.spaces) spaces_.insert(space.number());
  }

  Result<Verification> Run(bool only_uploads) {
    for (const DataFile& file : manifest_.IndexFiles()) {
      const Status read =
          ReadLargeFile(store_, layout_, file, [](std::string_view) { return OkStatus(); });
      ETALON_RETURN_IF_ERROR(Count(file, damage_.Note(file, read)));
    }
    ETALON_ASSIGN_OR_RETURN(const Index index, ReadIndex(store_, manifest_));
    FileLists files(1);
    ETALON_RETURN_IF_ERROR(index.ForEachFile([&](const DataFile& file) {
      return only_uploads && file.backup != manifest_.id ? OkStatus() : files.Append(0, file);
    }));
    ETALON_RETURN_IF_ERROR(ReadFiles(files));
    UnmarkRepaired();
    return result_;
  }

 private:
  Status ReadFiles(const FileLists& files) {
    FileReader reader(store_, damage_, layout_, files, /*list=*/0, /*first=*/0);
    const FileLists::Totals& totals = files.totals(0);
    for (Progress progress; result_.files < totals.files; ++result_.files) {
      ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
      ETALON_ASSIGN_OR_RETURN(const DataFile file, files.At(0, reader.position()));
      const Result<std::string> content = reader.Next();
      Status fault = content.status();
      if (fault.ok() && !RecordsAreValid(*content, file)) {
        fault = DataLoss("the backup file " + layout_.PathOf(file) + " has invalid records");
        fault = damage_.Note(file, fault);
      }
      ETALON_RETURN_IF_ERROR(Count(file, fault));
      totals.Advance(file, &progress);
      runtime_.OnProgress(progress);
    }
    return OkStatus();
  }

  // Whether a shard would accept the records.
  bool RecordsAreValid(std::string_view content, const DataFile& file) {
    const auto records = bucket::ParseChunkRecords(content);
    if (!records || records->size() != file.records) return false;
    return std::ranges::all_of(*records, [&](const bucket::ChunkRecord& record) {
      const auto parts = store::ParseDataKey(record.key, manifest_.bucket_count);
      if (!parts.ok() || !spaces_.contains(parts->space.value()) || record.tombstone ||
          !file.places.Covers(PlacesOfKey(record.key)) || record.key <= last_key_) {
        return false;
      }
      last_key_ = record.key;
      return true;
    });
  }

  // Fails if `read` says nothing about the file.
  Status Count(const DataFile& file, const Status& read) {
    constexpr std::size_t kMaxRepaired = 1000;
    if (read.code() == Code::kDataLoss) {
      if (++result_.damaged_files <= Verification::kMaxProblems) {
        result_.problems.push_back(NameBucketsOf(file) + ": " + read.message());
      }
      return OkStatus();
    }
    ETALON_RETURN_IF_ERROR(read);
    ETALON_ASSIGN_OR_RETURN(const bool marked, marks_.Contains(file));
    if (marked) repaired_.push_back(layout_.DamageMarks().PathOf(file));
    if (repaired_.size() == kMaxRepaired) UnmarkRepaired();
    return OkStatus();
  }

  void UnmarkRepaired() {
    if (repaired_.empty()) return;
    const Status deleted = store_.Delete(std::exchange(repaired_, {}));
    if (!deleted.ok())
      runtime_.OnWarning(deleted.Annotate("repaired files stay marked as damaged"));
  }

  ObjectStore& store_;
  Runtime& runtime_;
  const Manifest& manifest_;
  const StoredFiles marks_;  // As they were before the first read.
  const Layout layout_{manifest_.collection};
  DamageLog damage_{store_, runtime_, layout_, manifest_.id};
  std::set<std::uint32_t> spaces_;
  std::string last_key_;
  std::vector<std::string> repaired_;
  Verification result_;
};

Result<Verification> VerifyFiles(ObjectStore& store, Runtime& runtime, const Manifest& manifest,
                                 bool only_uploads) {
  ETALON_ASSIGN_OR_RETURN(StoredFiles marks, ListDamageMarks(store, Layout(manifest.collection)));
  return Verifier(store, runtime, manifest, std::move(marks)).Run(only_uploads);
}

}  // namespace

Result<Verification> VerifyBackup(ObjectStore& store, Runtime& runtime, const Manifest& manifest) {
  const Tag tag{manifest.id, Tag::Kind::kVerified, runtime.UnixMillis()};
  Result<Verification> result = VerifyFiles(store, runtime, manifest, /*only_uploads=*/false);
  if (!result.ok() || result->damaged_files > 0) return result;
  const Status tagged = WriteTag(store, Layout(manifest.collection), tag);
  if (!tagged.ok()) runtime.OnWarning(tagged.Annotate("the verification could not be recorded"));
  return result;
}

Result<Verification> VerifyUploads(ObjectStore& store, Runtime& runtime, const Manifest& manifest) {
  return VerifyFiles(store, runtime, manifest, /*only_uploads=*/true);
}

}  // namespace etalon::backup
