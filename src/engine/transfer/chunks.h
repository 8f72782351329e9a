// Reads what a transfer sends, cut into the payloads of chunks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/bucket/request_ids.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "engine/transfer/table_outbox.h"

namespace etalon::transfer {

// Of keys and values, at most; a larger record is a chunk of its own. Calls wait while one is
// applied.
inline constexpr std::size_t kChunkBytes = 512 << 10;
// At most. Small ones take their time by their number, not by their bytes.
inline constexpr int kChunkRecords = 4096;
// The most keys of forwarded writes or of results that one step takes. The event loop handles each.
inline constexpr int kBatchKeys = 1024;

struct Piece {
  std::string payload;  // serialized v1::ChunkPayload
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;  // of keys and values
  // If set, it has the records, and the payload is its v1::TableFile.
  std::shared_ptr<const OutgoingTable> table = nullptr;

  // Whether one chunk can hold both, and joining them.
  bool HasRoomFor(const Piece& next, std::size_t chunk_bytes) const;
  void Append(const Piece& next);
};

struct ReadLimits {
  std::size_t chunk_bytes = kChunkBytes;
  std::size_t total_bytes = kChunkBytes;  // A read ends with the record that reaches this.
};

// ---- Records. These may wait for the disk, and touch nothing but the snapshot. ----

struct RangeRead {
  std::vector<Piece> pieces;
  // For each piece, a key above its records and not above any record that follows.
  std::vector<std::string> ends;
  std::string next;  // Where the next read starts. The end of the last range if nothing is left.
};
// The records of `ranges` (sorted, not empty) from the key `from` on.
Result<RangeRead> ReadRanges(const store::Snapshot& snapshot,
                             std::span<const store::KeyRange> ranges, const std::string& from,
                             const ReadLimits& limits);
// The same as one piece, for which it fills `table` with about `bytes`. Nullopt if too little is
// left for a table.
Result<std::optional<RangeRead>> ReadTable(const store::Snapshot& snapshot,
                                           std::span<const store::KeyRange> ranges,
                                           const std::string& from, const TableOptions& options,
                                           std::uint64_t bytes,
                                           const std::shared_ptr<OutgoingTable>& table);

struct KeyRead {
  std::vector<Piece> pieces;
  std::size_t keys = 0;  // How many of the keys were read, from the first on.
};
// The current value of each key, or a tombstone.
Result<KeyRead> ReadKeys(const store::Snapshot& snapshot, std::span<const std::string> keys,
                         const ReadLimits& limits, store::ReadMode mode);

// A piece that deletes a range, which is not empty.
Piece RangeTombstone(const store::KeyRange& range);

// ---- Results of request IDs, which are in memory. Core executor only. ----
// A result travels with its remaining TTL, rounded up to seconds.

// The results that these store keys name, or tombstones for those that have expired.
KeyRead ReadResults(const bucket::RequestIds& requests, std::span<const std::string> keys,
                    const ReadLimits& limits, LogTime now);

// Walks the results of some ranges. It may miss those that are added after it was created.
class ResultWalk {
 public:
  // Both outlive the walk.
  ResultWalk(const bucket::RequestIds& requests, std::span<const store::KeyRange> ranges)
      : requests_(requests), ranges_(ranges) {}

  // The store keys of up to kBatchKeys more results. Fewer only at the end.
  std::vector<std::string> Next(LogTime now);
  bool done() const { return !walk_ && ranges_.empty(); }

 private:
  const bucket::RequestIds& requests_;
  std::span<const store::KeyRange> ranges_;  // Those that are not started yet.
  std::optional<bucket::RequestIds::Walk> walk_;
};

// The ranges of these buckets, sorted, adjacent ones joined.
std::vector<store::KeyRange> RangesOf(std::uint8_t level, const std::vector<std::uint32_t>& buckets,
                                      std::uint32_t bucket_count);

}  // namespace etalon::transfer
