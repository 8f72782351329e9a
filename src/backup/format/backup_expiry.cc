#include "backup/format/backup_expiry.h"

#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {

BackupExpiry::BackupExpiry(const Manifest& backup) : bucket_count_(backup.bucket_count) {
  for (const v1::Space& space : backup.spaces) {
    if (!space.has_default_ttl_millis()) continue;
    spaces_->emplace(SpaceId(static_cast<std::uint16_t>(space.number())),
                     space.default_ttl_millis());
  }
}

bucket::ExpiryFilter BackupExpiry::FilterAt(std::int64_t unix_millis) const {
  const UnixTime time = FromUnixMillis(static_cast<std::uint64_t>(unix_millis));
  return {.spaces = spaces_, .settled = time, .current = time};
}

Result<std::uint64_t> BackupExpiry::CountExpired(std::string_view payload,
                                                 std::int64_t unix_millis) const {
  std::uint64_t expired = 0;
  if (spaces_->empty()) return expired;
  const auto records = bucket::ParseChunkRecords(payload);
  if (!records) return DataLoss("a backup file has invalid records");
  const bucket::ExpiryFilter filter = FilterAt(unix_millis);
  for (const bucket::ChunkRecord& record : *records) {
    ETALON_ASSIGN_OR_RETURN(const auto parts, store::ParseDataKey(record.key, bucket_count_));
    ETALON_ASSIGN_OR_RETURN(const auto live, filter.Open(parts.space, record.value));
    if (!live) ++expired;
  }
  return expired;
}

}  // namespace etalon::backup
