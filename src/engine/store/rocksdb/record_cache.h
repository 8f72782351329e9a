// Values that point reads have found in the tables. A read from RocksDB's block cache searches the
// partitions of a filter and an index in several tables, which costs about as much as the rest of a
// call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace etalon::store {

// A direct-mapped cache: each key has one slot, and replaces whatever is there. Not thread-safe.
class RecordCache {
 public:
  static constexpr std::size_t kMaxRecordBytes = 4096;

  // Takes no memory before the first Put, and at most `max_bytes` after it.
  explicit RecordCache(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  // The result is valid until the next Put.
  std::optional<std::string_view> Get(std::string_view key) const;
  // Does not keep a record that is too large or does not fit.
  void Put(std::string_view key, std::string_view value);
  // Forgets all records in constant time. Their memory is reused by later records.
  void Clear() { ++generation_; }

  std::size_t bytes() const { return bytes_; }
  std::size_t max_bytes() const { return max_bytes_; }

 private:
  struct Slot {
    std::uint64_t generation = 0;
    std::size_t key_size = 0;
    std::string record;  // The key and the value.
  };

  std::size_t SlotOf(std::string_view key) const;

  const std::size_t max_bytes_;
  std::size_t bytes_ = 0;
  std::uint64_t generation_ = 1;
  std::vector<Slot> slots_;
};

}  // namespace etalon::store
