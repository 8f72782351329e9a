// Remembers the last version written to each record, so that the data can be verified after a run.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

namespace etalon::bench {

// Uses one byte for each record. Threads: any, provided that no write stays in flight while every
// other record is written, because two writes to one record have no known order.
class Ledger {
 public:
  // Versions wrap around at this number. A record is loaded with version 0.
  static constexpr std::uint8_t kVersions = 128;

  explicit Ledger(std::uint64_t records) : entries_(records) {}

  // Numbers the writes, so that writers can take records in turn.
  std::uint64_t NextTurn() { return turns_++; }
  // Returns the version for a new write to this record.
  std::uint8_t Advance(std::uint64_t record) {
    std::atomic<std::uint8_t>& entry = entries_[record];
    const auto version = static_cast<std::uint8_t>((entry + 1) % kVersions);
    entry = static_cast<std::uint8_t>((entry & kInDoubt) | version);
    return version;
  }
  // A write failed, so it may or may not have been applied.
  void Doubt(std::uint64_t record) { entries_[record] |= kInDoubt; }
  // Empty for a record in doubt.
  std::optional<std::uint8_t> Version(std::uint64_t record) const {
    const std::uint8_t entry = entries_[record];
    return (entry & kInDoubt) != 0 ? std::nullopt : std::optional(entry);
  }

 private:
  static constexpr std::uint8_t kInDoubt = kVersions;

  std::atomic<std::uint64_t> turns_{0};
  std::vector<std::atomic<std::uint8_t>> entries_;
};

}  // namespace etalon::bench
