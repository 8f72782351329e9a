// Finds the records that one run of a stored function sees: the keyed and keyless records of an
// Overlay that have not expired.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "common/status.h"
#include "engine/function/transaction.h"
#include "engine/store/keys.h"
#include "env/clock.h"
#include "storage/node/functions/function_scope.h"
#include "storage/node/functions/overlay.h"

namespace etalon::storage {

// Reads fail as the store and bucket::ExpiryFilter do. Scans also fail with OVERLOADED if expired
// records exhaust the limits, and with FUNCTION_LIMIT if other records do.
class FunctionReader {
 public:
  // The views are valid until the next use of the reader.
  struct Found {
    store::DataKeyParts parts;
    std::string_view value;
    std::string_view position;  // As in function::Record.
  };

  // The references outlive the reader.
  FunctionReader(std::uint32_t bucket_count, const FunctionScope& scope, Overlay& overlay,
                 FunctionTxnLimits limits, const Clock& clock)
      : bucket_count_(bucket_count),
        scope_(scope),
        overlay_(overlay),
        limits_(limits),
        clock_(clock) {}

  // Takes the store key of a keyed record, which also stands for its keyless one.
  Result<std::optional<function::RecordValue>> Get(SpaceId space, const std::string& key) const;
  // As function::Transaction::Next. `prefix` is the store key of the owner's record with an empty
  // key, or empty for the whole bucket.
  Result<std::optional<Found>> Next(const std::string& prefix, SpaceId space,
                                    const function::ScanRange& range, std::string_view position);
  Result<bool> AnyIn(const store::KeyRange& keys);

 private:
  Result<std::optional<function::RecordValue>> Read(SpaceId space, const std::string& key) const;
  Result<std::optional<Overlay::Entry>> Step(const store::KeyRange& keys, const std::string& prefix,
                                             std::string_view position, bool reverse);
  // Both advance to the next record, expired or not, and return false at the end.
  Result<bool> NextOfOwner(std::string prefix, SpaceId space, const function::ScanRange& range);
  Result<bool> NextOfBucket(SpaceId space, const function::ScanRange& range);
  void Keep(const Overlay::Entry& entry, std::size_t prefix_bytes, bool keys_only);
  Status ChargeExpired(std::size_t value_bytes);
  Status CheckDeadline() const;

  const std::uint32_t bucket_count_;
  const FunctionScope& scope_;
  Overlay& overlay_;
  const FunctionTxnLimits limits_;
  const Clock& clock_;
  std::size_t expired_records_ = 0;
  std::string found_key_;  // A store key.
  std::string found_value_;
  std::string position_;  // `found_key_` without the owner's prefix, and then a zero byte.
};

}  // namespace etalon::storage
