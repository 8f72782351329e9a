// What the store keeps in memory about the contents of one table file, so that size estimates and
// the search for reclaimable space need no disk (docs/internals/store.md, "Table summaries").
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace etalon::store {

// A range deletion of [begin, end).
struct DeletedRange {
  std::string begin;
  std::string end;
  std::uint64_t sequence = 0;

  bool operator==(const DeletedRange&) const = default;
};

// The first and last key and the highest sequence number of a table.
struct TableBounds {
  std::string smallest;
  std::string largest;
  std::uint64_t sequence = 0;
};

class TableSummary {
 public:
  class Builder;

  // Null if `encoded` is malformed.
  static std::optional<TableSummary> Decode(std::string_view encoded, const TableBounds& bounds);
  // For a table without a summary: assumes evenly spread keys and no range deletions.
  static TableSummary Uniform(const TableBounds& bounds);

  // The fraction of the table's bytes that lies in [begin, end). An empty `end` means no end.
  double ShareOf(std::string_view begin, std::string_view end) const;
  // Sorted and not adjacent. They hide every record of a deeper level.
  const std::vector<DeletedRange>& deleted() const { return deleted_; }
  // Whether they may hide records of this table too, which a compaction kept for a snapshot. Those
  // of a checkpoint never do.
  bool may_hide_own_records() const { return may_hide_own_records_; }

 private:
  // The first 16 bytes of a key as a big-endian number.
  __extension__ using Position = unsigned __int128;
  struct Sample {
    Position position = 0;
    std::uint64_t bytes_before = 0;
  };

  static Position PositionOf(std::string_view key);
  // The position that follows the key's, or the last one.
  static Position PositionAfter(std::string_view key);
  static double Interpolate(const Sample& before, const Sample& after, Position position);
  // Keeps the first and the last sample, and those that interpolation would miss the most.
  static std::vector<Sample> Simplify(const std::vector<Sample>& samples, std::size_t max_samples);
  double BytesBefore(Position position) const;

  std::vector<Sample> samples_;  // The last one lies after all records.
  std::vector<DeletedRange> deleted_;
  bool may_hide_own_records_ = false;
};

// The records of one routing value are a *group*. They have almost the same position, and the
// positions between two groups are unused. So a large group gets a sample at each end, or its bytes
// would count for the buckets around it.
class TableSummary::Builder {
 public:
  // In ascending order of keys.
  void AddRecord(std::string_view key, std::uint64_t bytes);
  // A sequence of 0 stands for that of the table.
  void AddDeletedRange(const DeletedRange& range);
  std::string Encode() const;

 private:
  bool SampleIsDue() const;
  void AddSample(const Sample& sample);
  void EndGroup();

  std::vector<Sample> samples_;
  std::optional<Sample> group_;  // The start of the latest group.
  std::uint64_t bytes_ = 0;
  std::uint64_t stride_ = 1;
  std::string last_key_;
  std::string deleted_;  // Already encoded.
};

}  // namespace etalon::store
