#include "repair/refill/bucket_loader.h"

#include <algorithm>
#include <utility>

#include "common/crc32c.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::repair {
namespace {

// The shard's own calls wait while it applies a step.
constexpr int kBucketsPerRefillStep = 1024;
constexpr std::uint64_t kRecordsPerRefillStep = 4096;

}  // namespace

BucketLoader::BucketLoader(std::vector<Assignment> assignments, std::size_t step_bytes, Send send)
    : assignments_(std::move(assignments)), step_bytes_(step_bytes), send_(std::move(send)) {
  std::ranges::sort(assignments_, {}, [](const Assignment& one) { return one.places.begin; });
}

Status BucketLoader::Add(std::string_view payload) {
  const auto records = bucket::ParseChunkRecords(payload);
  if (!records) return DataLoss("a backup file has invalid records");
  for (const bucket::ChunkRecord& record : *records) {
    const backup::PlaceRange place = backup::PlacesOfKey(record.key);
    while (current_ < assignments_.size() && assignments_[current_].places.end <= place.begin) {
      ETALON_RETURN_IF_ERROR(CompleteCurrent());
    }
    if (current_ == assignments_.size() || !assignments_[current_].places.Covers(place)) {
      return DataLoss("a backup file has a record outside its buckets or out of order");
    }
    Pending& pending = CurrentPending();
    const std::size_t size = pending.step.payload().size();
    if (pending.payload_records == kRecordsPerRefillStep ||
        (size > 0 && size + record.key.size() + record.value.size() > step_bytes_)) {
      current_is_partial_ = current_records_ > 0;
      if (current_is_partial_) pending.step.set_partial(assignments_[current_].bucket.number);
      ETALON_RETURN_IF_ERROR(Flush(assignments_[current_].shard));
    }
    bucket::AppendChunkRecord(record, pending.step.mutable_payload());
    ++pending.payload_records;
    ++current_records_;
  }
  return OkStatus();
}

Status BucketLoader::Finish() {
  while (current_ < assignments_.size()) ETALON_RETURN_IF_ERROR(CompleteCurrent());
  for (const auto& [shard, pending] : pending_) {
    if (!pending.step.complete().empty()) ETALON_RETURN_IF_ERROR(Flush(shard));
  }
  return OkStatus();
}

BucketLoader::Pending& BucketLoader::CurrentPending() {
  Pending& pending = pending_[assignments_[current_].shard];
  pending.step.set_level(assignments_[current_].bucket.level);
  return pending;
}

Status BucketLoader::CompleteCurrent() {
  Pending& pending = CurrentPending();
  const Assignment& done = assignments_[current_++];
  pending.step.add_complete(done.bucket.number);
  pending.complete_records += std::exchange(current_records_, 0);
  // The end of a large bucket must not wait while other shards are loaded.
  const bool leaves = current_ < assignments_.size() && assignments_[current_].shard != done.shard;
  const bool urgent = std::exchange(current_is_partial_, false) && leaves;
  if (urgent || pending.step.complete_size() == kBucketsPerRefillStep) return Flush(done.shard);
  return OkStatus();
}

Status BucketLoader::Flush(ShardUid shard) {
  Pending& pending = pending_.at(shard);
  v1::RefillStep step = std::exchange(pending.step, v1::RefillStep());
  step.set_number(++pending.sent_steps);
  step.set_crc(Crc32c(step.payload()));
  pending.payload_records = 0;
  return send_(shard, std::move(step), std::exchange(pending.complete_records, 0));
}

}  // namespace etalon::repair
