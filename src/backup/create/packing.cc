#include "backup/create/packing.h"

#include <algorithm>
#include <bit>
#include <set>

#include "common/crc32c.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::backup {
namespace {

constexpr std::uint32_t kMaxRunBuckets = 4096;  // The limit of Admin.ReadBucket.
constexpr std::uint64_t kMaxRunBytes = 64U << 20U;
constexpr std::size_t kMaxStripeShards = 64;

bool MayJoinAt(std::uint64_t place, std::uint32_t width) {
  return width != 0 && place % (std::uint64_t{width} << 32U) != 0;
}

}  // namespace

std::uint32_t RunWidth(std::uint32_t bucket_count, std::uint64_t bytes, std::uint32_t min_runs) {
  const auto runs = std::max<std::uint64_t>(min_runs, bytes / kMaxRunBytes + 1);
  return std::bit_floor(
      std::clamp(static_cast<std::uint32_t>(bucket_count / runs), 1U, kMaxRunBuckets));
}

std::vector<BucketRun> JoinBuckets(const std::vector<BucketId>& buckets, std::uint32_t bucket_count,
                                   std::uint32_t width) {
  std::vector<BucketRun> runs;
  std::uint64_t end = 0;
  for (const BucketId bucket : buckets) {
    const PlaceRange places = PlacesOf(bucket, bucket_count);
    const bool follows = !runs.empty() && places.begin == end && runs.back().count < kMaxRunBuckets;
    if (follows && MayJoinAt(places.begin, width)) {
      ++runs.back().count;
    } else {
      runs.push_back({bucket});
    }
    end = places.end;
  }
  return runs;
}

std::vector<Stripe> JoinRuns(std::vector<ShardRun> runs, std::uint32_t bucket_count,
                             std::uint32_t width) {
  const auto places = [bucket_count](const ShardRun& one) {
    return PlacesOf(one.run.first, bucket_count, one.run.count);
  };
  std::ranges::sort(runs, {}, [&places](const ShardRun& one) { return places(one).begin; });
  std::vector<Stripe> stripes;
  for (auto next = runs.begin(); next != runs.end();) {
    Stripe stripe = {*next};
    std::set<std::size_t> shards = {next->shard};
    std::uint32_t buckets = next->run.count;
    for (++next; next != runs.end() && shards.size() < kMaxStripeShards; ++next) {
      const std::uint64_t end = places(stripe.back()).end;
      buckets += next->run.count;
      if (places(*next).begin != end || !MayJoinAt(end, width) || buckets > kMaxRunBuckets ||
          next->run.first.level != stripe.back().run.first.level) {
        break;
      }
      stripe.push_back(*next);
      shards.insert(next->shard);
    }
    if (stripe.size() > shards.size()) {
      stripes.push_back(std::move(stripe));
    } else {
      for (const ShardRun& one : stripe) stripes.push_back({one});
    }
  }
  return stripes;
}

Status FileCutter::AddPage(std::string_view page, std::uint64_t records) {
  if (!packed_) {
    content_ += page;
    records_ += records;
    return content_.size() < max_bytes_ ? OkStatus() : EndFile();
  }
  const auto parsed = bucket::ParseChunkRecords(page);
  if (!parsed || parsed->size() != records) return DataLoss("a page has invalid records");
  for (const bucket::ChunkRecord& record : *parsed) ETALON_RETURN_IF_ERROR(AddRecord(record));
  return OkStatus();
}

Status FileCutter::AddRecord(const bucket::ChunkRecord& record) {
  const std::uint64_t before = content_.size();
  bucket::AppendChunkRecord(record, &content_);
  const PlaceRange place = PlacesOfKey(record.key);
  places_ = {++records_ == 1 ? place.begin : places_.begin, place.end};
  return EndsAfter(record.key, content_.size() - before) ? EndFile() : OkStatus();
}

// The chance is proportional to the record's size, so the size of files does not depend on it.
bool FileCutter::EndsAfter(std::string_view key, std::uint64_t record_bytes) const {
  const std::uint64_t eighth = std::max(max_bytes_ / 8, 1U);
  // Among large records, the minimum would decide most cuts, and an insert would shift them all.
  if (content_.size() < eighth && record_bytes < eighth / 32) return false;
  if (content_.size() >= max_bytes_) return true;
  // A CRC is linear, so similar keys would otherwise give a pattern.
  const std::uint64_t hash = Crc32c(key) * std::uint64_t{0x9e3779b97f4a7c15} >> 32U;
  return hash % eighth < record_bytes;
}

Status FileCutter::EndFile() {
  if (content_.empty()) return OkStatus();
  Status status = sink_(content_, std::exchange(records_, 0), places_);
  content_.clear();
  return status;
}

}  // namespace etalon::backup
