// Loads ownerless buckets from a backup (docs/internals/transfer.md#refill). A bucket gets its row
// with its last records, so nothing can serve, move or release it before it is complete.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "engine/bucket/commands.h"
#include "engine/bucket/restore.h"
#include "engine/store/keys.h"

namespace etalon::bucket {
namespace {

// The buckets of a step at the shard's level, and whether the step completes each.
using RefillBuckets = std::map<std::uint32_t, bool>;

Status RefillAborted(const std::string& why) {
  return Aborted(Reason::kBucketInvalidUpdate, "the refill cannot continue: " + why);
}

// At the shard's level, ascending.
std::vector<std::uint32_t> PartlyRefilled(const ShardState& state) {
  if (!state.refill().has_partial()) return {};
  const v1::BucketId& partial = state.refill().partial();
  return state.Expand(partial.number(), static_cast<std::uint8_t>(partial.level()));
}

Result<RefillBuckets> BucketsOfRefill(const v1::RefillStep& step, const ShardState& state) {
  if (step.level() > state.level()) return RefillAborted("this shard is at a lower level");
  const auto level = static_cast<std::uint8_t>(step.level());
  RefillBuckets buckets;
  const auto add = [&](std::uint32_t number, bool complete) {
    if (number >= std::uint64_t{state.bucket_count()} << level || buckets.contains(number)) {
      return InvalidArgument("a refill step names a bucket twice, or one that does not exist");
    }
    for (const std::uint32_t part : state.Expand(number, level)) {
      if (state.FindRow(part) || state.FindMarks(part).own >= Epoch(step.epoch())) {
        return RefillAborted("bucket " + ToString(BucketId{state.level(), part}) + " has an owner");
      }
      buckets[part] = complete;
    }
    return OkStatus();
  };
  for (const std::uint32_t number : step.complete()) ETALON_RETURN_IF_ERROR(add(number, true));
  if (step.has_partial()) ETALON_RETURN_IF_ERROR(add(step.partial(), false));
  for (const std::uint32_t part : PartlyRefilled(state)) {
    if (!buckets.contains(part)) return InvalidArgument("a refill step omits the partial bucket");
  }
  return buckets;
}

Result<std::vector<ChunkRecord>> RecordsOfRefill(const v1::RefillStep& step,
                                                 const RefillBuckets& buckets,
                                                 const ShardState& state) {
  auto records = ParseChunkRecords(step.payload());
  if (!records || Crc32c(step.payload()) != step.crc()) {
    return InvalidArgument("the records of a refill step are corrupt");
  }
  for (const ChunkRecord& record : *records) {
    const auto parts = store::ParseDataKey(record.key, state.bucket_count());
    if (!parts.ok() || !buckets.contains(state.BucketAt(parts->value))) {
      return InvalidArgument("a refilled record is invalid or outside the buckets of its step");
    }
    ETALON_RETURN_IF_ERROR(CheckBackupRecord(record, parts->space, state.ttl_spaces().get()));
    if (state.SpaceName(parts->space).empty()) {
      return InvalidArgument("a refilled record is in a space that the topology lacks",
                             Reason::kUnknownSpace);
    }
  }
  return *std::move(records);
}

}  // namespace

Status Commands::Refill(const v1::RefillStep& step) {
  if (state_.header().version() < kRefillFormat) {
    return FailedPrecondition(Reason::kFormatTooOld, "a refill needs data format 6");
  }
  const v1::RefillState current = state_.refill();
  if (step.number() == 0) {
    if (!step.complete().empty() || step.has_partial() || !step.payload().empty()) {
      return InvalidArgument("step 0 of a refill cannot load anything");
    }
    // Of two programs that choose the same number, only one may succeed.
    if (step.run() <= current.run()) return RefillAborted("its run number is taken");
    DropPartialRefill();
    v1::RefillState started;
    started.set_run(step.run());
    started.set_next_step(1);
    state_.SetRefill(std::move(started));
    return OkStatus();
  }
  if (step.run() != current.run()) return RefillAborted("this shard is in another run");
  if (step.number() < current.next_step()) return OkStatus();
  if (step.number() > current.next_step()) return RefillAborted("this shard lacks earlier steps");
  return LoadRefill(step);
}

Status Commands::LoadRefill(const v1::RefillStep& step) {
  if (state_.retired()) return RefillAborted("this shard is retired");
  if (state_.restoring()) return StillRestoring();
  if (step.epoch() == 0 || step.epoch() >= kEpochEnd - 1) {
    return InvalidArgument("the epoch of a refill step is out of range");
  }
  ETALON_ASSIGN_OR_RETURN(const RefillBuckets buckets, BucketsOfRefill(step, state_));
  ETALON_ASSIGN_OR_RETURN(const auto records, RecordsOfRefill(step, buckets, state_));

  const std::vector<std::uint32_t> continued = PartlyRefilled(state_);
  std::vector<BucketEpoch> fresh;
  for (const auto& [bucket, complete] : buckets) {
    if (!std::ranges::binary_search(continued, bucket)) fresh.push_back({.bucket = bucket});
    if (complete) Own(bucket, Epoch(step.epoch()));
  }
  if (!fresh.empty()) DeleteRanges(fresh);
  PutRecords(records);
  state_.time().ImportBackup(FromUnixMicros(step.latest_expiry_micros()), step.fence());

  v1::RefillState next = state_.refill();
  next.set_next_step(next.next_step() + 1);
  next.clear_partial();
  if (step.has_partial()) {
    next.mutable_partial()->set_level(step.level());
    next.mutable_partial()->set_number(step.partial());
  }
  state_.SetRefill(std::move(next));
  return OkStatus();
}

void Commands::DropPartialRefill() {
  std::vector<BucketEpoch> parts;
  for (const std::uint32_t bucket : PartlyRefilled(state_)) parts.push_back({.bucket = bucket});
  if (parts.empty()) return;
  DeleteRanges(parts);
  v1::RefillState aborted;
  aborted.set_run(state_.refill().run());
  state_.SetRefill(std::move(aborted));
}

void Commands::DropPartialRefillIn(const std::vector<BucketEpoch>& set) {
  const std::vector<std::uint32_t> parts = PartlyRefilled(state_);
  const auto is_part = [&parts](const BucketEpoch& member) {
    return std::ranges::binary_search(parts, member.bucket);
  };
  if (std::ranges::any_of(set, is_part)) DropPartialRefill();
}

}  // namespace etalon::bucket
