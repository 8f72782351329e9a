// Data files hold values as they are stored: in a space with a TTL, they begin with the expiry.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "backup/format/manifest.h"
#include "common/status.h"
#include "engine/bucket/record_expiry.h"

namespace etalon::backup {

// All space numbers are those of the backup.
class BackupExpiry {
 public:
  explicit BackupExpiry(const Manifest& backup);

  // Shows the records that have not expired at this time.
  bucket::ExpiryFilter FilterAt(std::int64_t unix_millis) const;
  // Takes a serialized ChunkPayload. DATA_LOSS if a record is invalid.
  Result<std::uint64_t> CountExpired(std::string_view payload, std::int64_t unix_millis) const;

 private:
  std::uint32_t bucket_count_;
  std::shared_ptr<bucket::TtlSpaces> spaces_ = std::make_shared<bucket::TtlSpaces>();
};

}  // namespace etalon::backup
