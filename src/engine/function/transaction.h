// The records of one bucket, as one run of a stored function sees them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/ids.h"
#include "common/status.h"

namespace etalon::function {

// An Int64 or a String sharding key.
using ShardingKey = std::variant<std::int64_t, std::string_view>;

// The records of one space that belong to one sharding key.
struct Table {
  std::string_view space;
  // Absent: the call's sharding key. In a map call, which has none, a scan then reads the whole
  // bucket, and the other operations fail.
  std::optional<ShardingKey> owner;
};

struct ScanRange {
  std::string_view start;  // The first key, inclusive.
  std::string_view end;    // Exclusive. Empty means no end.
};

// The views are valid until the next use of the transaction.
struct Record {
  std::string_view key;
  std::string_view value;
  std::optional<ShardingKey> owner;  // Absent for a keyless record.
  std::string_view position;         // Never empty. It continues the scan after this record.
};

// Reads see the transaction's own writes. INVALID_ARGUMENT and NOT_FOUND are mistakes of the
// function, such as an unknown space or a write in a read-only function, and it may catch them.
// Any other failure ends the run with that status.
class Transaction {
 public:
  virtual ~Transaction() = default;

  // Absent in a map call.
  virtual std::optional<ShardingKey> sharding_key() const = 0;
  virtual BucketId bucket() const = 0;

  virtual Result<std::optional<std::string>> Get(const Table& table, std::string_view key) = 0;
  virtual Status Put(const Table& table, std::string_view key, std::string_view value) = 0;
  virtual Status Delete(const Table& table, std::string_view key) = 0;
  // The record after `position`, or the first one if that is empty. Absent at the end.
  virtual Result<std::optional<Record>> Next(const Table& table, const ScanRange& range,
                                             std::string_view position) = 0;
};

}  // namespace etalon::function
