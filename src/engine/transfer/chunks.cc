#include "engine/transfer/chunks.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "engine/bucket/chunk_records.h"
#include "engine/transfer/table_recorder.h"

namespace etalon::transfer {

namespace {

// The target journals the results of a chunk by their end of life, so there had better be few.
std::uint64_t WholeSeconds(std::uint64_t millis) { return (millis + 999) / 1000 * 1000; }

// Appends records to a list of pieces, and starts a new piece when the last one is full.
class PieceWriter {
 public:
  PieceWriter(const ReadLimits& limits, std::vector<Piece>* pieces)
      : limits_(limits), pieces_(*pieces) {}

  bool full() const { return bytes_ > 0 && bytes_ >= limits_.total_bytes; }

  // No value means a tombstone. Returns whether the record starts a piece.
  bool Add(std::string_view key, std::optional<std::string_view> value,
           std::uint64_t life_millis = 0) {
    const std::string_view bytes = value.value_or("");
    const Piece one{.payload = {}, .records = 1, .bytes = key.size() + bytes.size()};
    const bool starts = pieces_.empty() || !pieces_.back().HasRoomFor(one, limits_.chunk_bytes);
    if (starts) {
      // The pieces of one read have about the same size.
      const std::size_t previous = pieces_.empty() ? 0 : pieces_.back().payload.size();
      pieces_.emplace_back().payload.reserve(std::min(previous, limits_.chunk_bytes) / 8 * 9);
    }
    pieces_.back().Append(one);
    bucket::AppendChunkRecord({key, bytes, !value, life_millis}, &pieces_.back().payload);
    bytes_ += one.bytes;
    return starts;
  }

 private:
  const ReadLimits limits_;
  std::vector<Piece>& pieces_;
  std::size_t bytes_ = 0;
};

// Gives the records from the key `from` on to `take`, until it declines one. Returns the key of
// that record, or the end of the last range.
template <class Take>
Result<std::string> VisitRanges(const store::Snapshot& snapshot,
                                std::span<const store::KeyRange> ranges, const std::string& from,
                                const Take& take) {
  const auto copied = [&](const store::KeyRange& range) { return range.end <= from; };
  for (auto range = std::partition_point(ranges.begin(), ranges.end(), copied);
       range != ranges.end(); ++range) {
    const auto it =
        snapshot.Iterate(std::max(range->begin, from), range->end, store::ReadMode::kBulk);
    for (; it->Valid(); it->Next()) {
      if (!take(it->key(), it->value())) return std::string(it->key());
    }
    ETALON_RETURN_IF_ERROR(it->status());
  }
  return ranges.back().end;
}

// Keeps the description of a table small, because it is logged.
constexpr int kMaxTableBuckets = 16384;
// A slowed build pauses after either of these, which takes a fraction of a millisecond.
constexpr std::uint64_t kBytesPerPause = 64U << 10U;
constexpr std::uint64_t kRecordsPerPause = 128;

}  // namespace

bool Piece::HasRoomFor(const Piece& next, std::size_t chunk_bytes) const {
  return !table && !next.table && records + next.records <= kChunkRecords &&
         bytes + next.bytes <= chunk_bytes;
}

// Serialized lists can be concatenated.
void Piece::Append(const Piece& next) {
  payload += next.payload;
  records += next.records;
  bytes += next.bytes;
}

Result<RangeRead> ReadRanges(const store::Snapshot& snapshot,
                             std::span<const store::KeyRange> ranges, const std::string& from,
                             const ReadLimits& limits) {
  RangeRead read;
  PieceWriter writer(limits, &read.pieces);
  const auto take = [&](std::string_view key, std::string_view value) {
    if (writer.full()) return false;
    if (writer.Add(key, value) && read.pieces.size() > 1) read.ends.emplace_back(key);
    return true;
  };
  ETALON_ASSIGN_OR_RETURN(read.next, VisitRanges(snapshot, ranges, from, take));
  if (!read.pieces.empty()) read.ends.push_back(read.next);
  return read;
}

Result<std::optional<RangeRead>> ReadTable(const store::Snapshot& snapshot,
                                           std::span<const store::KeyRange> ranges,
                                           const std::string& from, const TableOptions& options,
                                           std::uint64_t bytes,
                                           const std::shared_ptr<OutgoingTable>& table) {
  const v1::TableFile& file = table->file;
  TableRecorder recorder(*options.format, bytes, *table);
  const auto pause = table->rate != 0 ? options.pause : nullptr;
  std::uint64_t paused_at = 0;
  std::uint64_t step_records = 0;
  const auto take = [&](std::string_view key, std::string_view value) {
    const int buckets = file.keyed_buckets_size() + file.keyless_buckets_size();
    if (file.bytes() >= bytes || buckets >= kMaxTableBuckets) return false;
    recorder.Add(key, value);
    ++step_records;
    if (pause && (file.bytes() >= paused_at + kBytesPerPause || step_records == kRecordsPerPause)) {
      pause(file.bytes() - paused_at, table->rate);
      paused_at = file.bytes();
      step_records = 0;
    }
    return true;
  };
  ETALON_ASSIGN_OR_RETURN(const std::string next, VisitRanges(snapshot, ranges, from, take));
  if (file.bytes() < options.min_bytes) return std::optional<RangeRead>();
  ETALON_RETURN_IF_ERROR(recorder.Finish());
  const Piece piece{file.SerializeAsString(), file.records(), file.bytes(), table};
  return std::optional(RangeRead{{piece}, {next}, next});
}

Result<KeyRead> ReadKeys(const store::Snapshot& snapshot, std::span<const std::string> keys,
                         const ReadLimits& limits, store::ReadMode mode) {
  KeyRead read;
  PieceWriter writer(limits, &read.pieces);
  for (; read.keys < keys.size() && !writer.full(); ++read.keys) {
    ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> value,
                            snapshot.Read(keys[read.keys], mode));
    writer.Add(keys[read.keys], value);
  }
  return read;
}

Piece RangeTombstone(const store::KeyRange& range) {
  Piece piece{.payload = {}, .records = 1, .bytes = range.begin.size() + range.end.size()};
  bucket::AppendChunkRecord(
      {.key = range.begin, .value = {}, .tombstone = true, .range_end = range.end}, &piece.payload);
  return piece;
}

KeyRead ReadResults(const bucket::RequestIds& requests, std::span<const std::string> keys,
                    const ReadLimits& limits, LogTime now) {
  KeyRead read;
  PieceWriter writer(limits, &read.pieces);
  for (; read.keys < keys.size() && !writer.full(); ++read.keys) {
    const std::string& key = keys[read.keys];
    const std::optional<bucket::RequestKey> request = bucket::ParseRequestKey(key);
    if (const auto kept = request ? requests.Find(*request, now) : std::nullopt) {
      writer.Add(key, bucket::EncodeRequestValue(kept->end, kept->result),
                 WholeSeconds(kept->end.value() - now.value()));
    } else {
      writer.Add(key, std::nullopt);
    }
  }
  return read;
}

std::vector<std::string> ResultWalk::Next(LogTime now) {
  std::vector<std::string> keys;
  while (keys.size() < kBatchKeys && !done()) {
    if (!walk_) {
      walk_.emplace(requests_, ranges_.front());
      ranges_ = ranges_.subspan(1);
    }
    if (const std::optional<bucket::RequestKey> request = walk_->Next(now)) {
      keys.push_back(bucket::StoreKey(*request));
    } else {
      walk_.reset();
    }
  }
  return keys;
}

std::vector<store::KeyRange> RangesOf(std::uint8_t level, const std::vector<std::uint32_t>& buckets,
                                      std::uint32_t bucket_count) {
  std::vector<store::KeyRange> ranges;
  ranges.reserve(buckets.size());
  for (std::uint32_t number : buckets) {
    ranges.push_back(store::BucketRange(BucketId{level, number}, bucket_count));
  }
  std::sort(ranges.begin(), ranges.end(),
            [](const auto& a, const auto& b) { return a.begin < b.begin; });
  std::vector<store::KeyRange> joined;
  for (store::KeyRange& range : ranges) {
    if (!joined.empty() && joined.back().end == range.begin) {
      joined.back().end = std::move(range.end);
    } else {
      joined.push_back(std::move(range));
    }
  }
  return joined;
}

}  // namespace etalon::transfer
