#include "backup/export/backup_reader.h"

#include <algorithm>
#include <cstdint>

#include "backup/format/compatibility.h"
#include "backup/format/layout.h"
#include "backup/read_ahead.h"
#include "backup/repository/catalog.h"
#include "backup/repository/damage.h"
#include "backup/repository/file_lists.h"

namespace etalon::backup {

Gaps GapsWithin(const Manifest& manifest, const PlaceSet& places) {
  Gaps gaps = manifest.gaps;
  const auto outside = [&](std::uint32_t number) {
    return !places.Overlaps(PlacesOf(BucketId{gaps.level, number}, manifest.bucket_count));
  };
  std::erase_if(gaps.missing, outside);
  std::erase_if(gaps.incomplete, outside);
  return gaps;
}

BackupReader::~BackupReader() {
  if (use_) use_->End();
}

Status BackupReader::Open() {
  if (index_) return OkStatus();
  ETALON_RETURN_IF_ERROR(CheckDataFormat(manifest_));
  if (!use_) use_.emplace(store_, runtime_, manifest_, runtime_.RandomId());
  ETALON_RETURN_IF_ERROR(use_->Begin());
  DamageLog damage(store_, runtime_, Layout(manifest_.collection), manifest_.id);
  ETALON_ASSIGN_OR_RETURN(Index index, damage.ReadIndex(manifest_));
  index_.emplace(std::move(index));
  return OkStatus();
}

Status BackupReader::KeepAlive() {
  ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
  use_->Renew();
  return OkStatus();
}

Status BackupReader::LoadChanges(const PlaceSet& places) {
  ETALON_RETURN_IF_ERROR(Open());
  if (!manifest_.replay || (replay_ && replay_->Covers(places))) return OkStatus();
  replay_.reset();
  ETALON_ASSIGN_OR_RETURN(
      replay_, Replay::Load(store_, runtime_, manifest_, places, [this] { return KeepAlive(); }));
  return OkStatus();
}

Result<KnownDamage> BackupReader::FindDamage(const PlaceSet& places, DamageSearch search) {
  ETALON_RETURN_IF_ERROR(Open());
  return FindKnownDamage(store_, manifest_, *index_, places, search);
}

Result<SizeBounds> BackupReader::SizeOf(const PlaceSet& places) {
  ETALON_RETURN_IF_ERROR(LoadChanges(places));
  SizeBounds size;
  ETALON_RETURN_IF_ERROR(index_->ForEachFile([&](const DataFile& file) {
    if (places.Covers(file.places)) size.least += std::min(file.stored_bytes, file.bytes);
    if (places.Overlaps(file.places)) size.most += file.bytes;
    return OkStatus();
  }));
  if (!replay_) return size;
  ETALON_ASSIGN_OR_RETURN(const std::uint64_t added, replay_->AddedBytes(places));
  // The changes may have deleted every record.
  return SizeBounds{.least = 0, .most = size.most + added};
}

Result<Gaps> BackupReader::Read(const PlaceSet& places, bool skip_damaged, const Sink& sink) {
  ETALON_RETURN_IF_ERROR(LoadChanges(places));
  if (!replay_) return ReadFiles(places, skip_damaged, sink);
  Gaps gaps;
  const auto base = [&](const Sink& merge) -> Status {
    ETALON_ASSIGN_OR_RETURN(gaps, ReadFiles(places, skip_damaged, merge));
    return OkStatus();
  };
  ETALON_RETURN_IF_ERROR(replay_->Merge(places, base, sink));
  return gaps;
}

Result<Gaps> BackupReader::ReadFiles(const PlaceSet& places, bool skip_damaged, const Sink& sink) {
  FileLists files(1);
  ETALON_RETURN_IF_ERROR(index_->ForEachFile([&](const DataFile& file) {
    return places.Overlaps(file.places) ? files.Append(0, file) : OkStatus();
  }));
  const Layout layout(manifest_.collection);
  DamageLog damage(store_, runtime_, layout, manifest_.id);
  FileReader reader(store_, damage, layout, files, /*list=*/0, /*first=*/0);
  Gaps gaps = GapsWithin(manifest_, places);
  Progress progress;
  const auto consume = [&](std::uint64_t position, Result<std::string> content) {
    ETALON_RETURN_IF_ERROR(KeepAlive());
    ETALON_ASSIGN_OR_RETURN(const DataFile file, files.At(0, position));
    if (!content.ok()) {
      ETALON_RETURN_IF_ERROR(SkipOrStop(file, content.status(), skip_damaged, runtime_));
      gaps.damaged.merge(BucketsWithin(file, places, manifest_.bucket_count));
    } else if (!content->empty()) {
      ETALON_RETURN_IF_ERROR(sink(*std::move(content)));
    }
    files.totals(0).Advance(file, &progress);
    runtime_.OnProgress(progress);
    return OkStatus();
  };
  const auto read = [&](std::uint64_t /*position*/) { return reader.Next(places); };
  ETALON_RETURN_IF_ERROR(ReadAhead(runtime_, files.totals(0).files, read, consume));
  return gaps;
}

}  // namespace etalon::backup
