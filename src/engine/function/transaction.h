// The records of one bucket, as one run of a stored function sees them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::function {

// An Int64 or a String sharding key.
using ShardingKey = std::variant<std::int64_t, std::string_view>;

// When a written record expires.
struct Expiry {
  enum class Kind : std::uint8_t { kDefault, kAfter, kAt, kNever, kKeep };
  Kind kind = Kind::kDefault;
  std::uint64_t millis = 0;  // Of kAfter and kAt. Put checks its range.
};

// The records of one space that belong to one sharding key.
struct Table {
  std::string_view space;
  // Absent: the call's sharding key. In a map call, which has none, a scan then reads the whole
  // bucket, and the other operations fail.
  std::optional<ShardingKey> owner;
  Expiry expiry = {};  // For Put.
};

struct ScanRange {
  std::string_view start;  // The first key, inclusive.
  std::string_view end;    // Exclusive. Empty means no end.
  bool reverse = false;
  bool keys_only = false;  // The values of the records are unspecified.
};

struct RecordValue {
  std::string value;
  std::uint64_t expires_at_millis = 0;  // 0 means never.
  std::uint64_t period = 0;             // As in store::ExpiringValue. Functions do not see it.
};

// The views are valid until the next use of the transaction.
struct Record {
  std::string_view key;
  std::string_view value;
  std::optional<ShardingKey> owner;  // Absent for a keyless record.
  std::string_view position;         // Never empty. It continues the scan after this record.
};

// Reads see the transaction's own writes, and no expired records.
//
// INVALID_ARGUMENT and NOT_FOUND are mistakes of the
// function, such as an unknown space or a write in a read-only function, and it may catch them.
// Any other failure ends the run with that status.
class Transaction {
 public:
  virtual ~Transaction() = default;

  // Absent in a map call.
  virtual std::optional<ShardingKey> sharding_key() const = 0;
  virtual BucketId bucket() const = 0;
  virtual bool HasTtl(std::string_view space) const = 0;
  // The same for the whole run.
  virtual Result<UnixTime> Now() const = 0;
  // Takes valid UTF-8 of at most 1 KiB. The line may be dropped.
  virtual void Log(std::string line) = 0;

  virtual Result<std::optional<RecordValue>> Get(const Table& table, std::string_view key) = 0;
  virtual Status Put(const Table& table, std::string_view key, std::string_view value) = 0;
  virtual Status Delete(const Table& table, std::string_view key) = 0;
  // The bounds are as in ScanRange.
  virtual Status DeleteRange(const Table& table, std::string_view start, std::string_view end) = 0;
  // Deletes the records of all spaces. `owner` is as in Table.
  virtual Status DeleteAll(const std::optional<ShardingKey>& owner) = 0;
  // The record after `position`, or the first one if that is empty. Absent at the end.
  virtual Result<std::optional<Record>> Next(const Table& table, const ScanRange& range,
                                             std::string_view position) = 0;
};

}  // namespace etalon::function
