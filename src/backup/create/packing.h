// How a packed backup divides a collection into reads, and a read into files. Both depend as little
// as possible on anything but the records nearby, so that later backups have the same files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/format/places.h"
#include "common/ids.h"
#include "common/status.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::backup {

// Buckets of one level that follow each other in key order.
struct BucketRun {
  BucketId first;
  std::uint32_t count = 1;

  bool operator==(const BucketRun&) const = default;
};

// The number of buckets of level 0 in a run: a power of two that gives at least `min_runs` runs,
// of at most about 64 MiB. A read holds a snapshot and starts over after a failure.
std::uint32_t RunWidth(std::uint32_t bucket_count, std::uint64_t bytes, std::uint32_t min_runs);

// Joins buckets of one level, given in key order. No run crosses a multiple of `width`, and with a
// width of 0 each bucket stays alone.
std::vector<BucketRun> JoinBuckets(const std::vector<BucketId>& buckets, std::uint32_t bucket_count,
                                   std::uint32_t width);

struct ShardRun {
  BucketRun run;
  std::size_t shard = 0;  // Any number that tells the shards apart.
};
// Runs of one level that follow each other in key order.
using Stripe = std::vector<ShardRun>;

// Joins the runs of all shards within the same limits, but only where that saves reads: where
// shards take turns. Every other run is a stripe of its own. The result is in key order.
std::vector<Stripe> JoinRuns(std::vector<ShardRun> runs, std::uint32_t bucket_count,
                             std::uint32_t width);

class FileCutter {
 public:
  // `places` is empty unless the files are packed.
  using Sink =
      std::function<Status(std::string_view content, std::uint64_t records, PlaceRange places)>;

  // A packed file ends after a record whose key's hash says so. It has a quarter of `max_bytes` on
  // average, and ends at the latest with the record that reaches them. Any other file ends with the
  // page that does, as in version 0.2.0.
  FileCutter(bool packed, std::uint32_t max_bytes, Sink sink)
      : packed_(packed), max_bytes_(max_bytes), sink_(std::move(sink)) {}

  // Takes a serialized ChunkPayload. DATA_LOSS if it is invalid. These fail if the sink does.
  Status AddPage(std::string_view page, std::uint64_t records);
  Status AddRecord(const bucket::ChunkRecord& record);  // Only if packed.
  Status EndFile();

 private:
  bool EndsAfter(std::string_view key, std::uint64_t record_bytes) const;

  const bool packed_;
  const std::uint32_t max_bytes_;
  const Sink sink_;
  std::string content_;
  std::uint64_t records_ = 0;
  PlaceRange places_;
};

}  // namespace etalon::backup
