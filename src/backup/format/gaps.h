// What makes a backup or an export partial.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace etalon::backup {

struct Gaps {
  std::uint8_t level = 0;                   // Of the numbers in `missing`.
  std::vector<std::uint32_t> missing = {};  // The buckets that could not be read, ascending.
  // The names of unavailable shards that may have newer copies of buckets that were read.
  std::set<std::string> uncompared_shards = {};
  // After reading a backup: the buckets, at level 0, that lack the records of damaged files.
  std::set<std::uint32_t> damaged = {};
  // After a salvage: the buckets at `level` that have only their readable records, ascending.
  std::vector<std::uint32_t> incomplete = {};
  // After a salvage: why it may lack acknowledged writes to any bucket. Empty if it does not.
  std::string outdated = {};

  void AddDamaged(std::uint32_t first, std::uint32_t last);
  bool partial() const {
    return !missing.empty() || !uncompared_shards.empty() || !damaged.empty() || from_damage();
  }
  bool from_damage() const { return !incomplete.empty() || !outdated.empty(); }
  bool operator==(const Gaps&) const = default;
};

// Writes ascending numbers as "0-3,7".
std::string FormatRanges(const std::vector<std::uint32_t>& numbers);
// Returns nothing unless the text has that form and its numbers ascend and are below `limit`.
std::optional<std::vector<std::uint32_t>> ParseRanges(std::string_view text, std::uint32_t limit);

// For a message that continues "the backup is partial: ". `abbreviate` cuts long lists.
std::string DescribeGaps(const Gaps& gaps, bool abbreviate = true);

}  // namespace etalon::backup
