#include "engine/bucket/restore.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::bucket {
namespace {

// Sets the phase of a restore that has begun. Fails if it can no longer end with its total.
Status UpdateRestorePhase(v1::RestoreState* restore) {
  const v1::RestoreAmount& loaded = restore->loaded();
  const v1::RestoreAmount& total = restore->total();
  const bool done = loaded.files() >= total.files();
  if (done && (loaded.files() != total.files() || loaded.records() != total.records() ||
               loaded.bytes() != total.bytes())) {
    return InvalidArgument("the loaded data does not add up to the announced " +
                           std::to_string(total.files()) + " files, " +
                           std::to_string(total.records()) + " records and " +
                           std::to_string(total.bytes()) + " bytes");
  }
  restore->set_phase(done ? v1::RestoreState::DONE : v1::RestoreState::LOADING);
  return OkStatus();
}

Status BeginRestore(const v1::RestoreStep& step, ShardState& state) {
  if (state.restore()->phase() != v1::RestoreState::WAITING) return OkStatus();
  v1::RestoreState next;
  next.set_backup(step.backup());
  *next.mutable_total() = step.begin().total();
  next.set_with_functions(!step.begin().schema().functions().modules().empty());
  ETALON_RETURN_IF_ERROR(UpdateRestorePhase(&next));
  state.SetRestore(std::move(next));
  state.SetRestoreSchema(step.begin().schema());
  state.RaiseExpiryFloor(FromUnixMicros(step.begin().latest_expiry_micros()));
  return OkStatus();
}

Result<store::SortedRun> RunOfRestoredRecords(std::span<const ChunkRecord> records,
                                              std::size_t bytes, const ShardState& state) {
  store::SortedRun run;
  run.Reserve(records.size(), bytes);
  std::optional<std::uint32_t> checked;  // Most records are in the bucket of the one before.
  for (const ChunkRecord& record : records) {
    const auto parts = store::ParseDataKey(record.key, state.bucket_count());
    if (!parts.ok() || record.tombstone || (!run.empty() && record.key <= run.last_key())) {
      return InvalidArgument("a restored record is invalid or out of order");
    }
    if (state.SpaceName(parts->space).empty()) {
      return InvalidArgument("a restored record is in a space that the topology lacks",
                             Reason::kUnknownSpace);
    }
    if (const std::uint32_t bucket = state.BucketAt(parts->value); checked != bucket) {
      const std::optional<Row> row = state.FindRow(bucket);
      if (!row || !IsWritable(row->status)) {
        return InvalidArgument("a restored record is in bucket " + std::to_string(bucket) +
                               ", which this shard does not own");
      }
      checked = bucket;
    }
    run.Add(record.key, record.value);
  }
  return run;
}

Status LoadRestoredFiles(const v1::RestoreLoad& load, ShardState& state) {
  v1::RestoreState next = *state.restore();
  v1::RestoreAmount& loaded = *next.mutable_loaded();
  if (next.phase() == v1::RestoreState::DONE || load.first_file() < loaded.files()) {
    return OkStatus();
  }
  if (next.phase() == v1::RestoreState::WAITING || load.first_file() > loaded.files()) {
    return FailedPrecondition(
        Reason::kTransferPending,
        "the restore has loaded only " + std::to_string(loaded.files()) + " files on this shard",
        {.number = loaded.files()});
  }
  if (load.files() == 0 || load.files() > next.total().files() - loaded.files()) {
    return InvalidArgument("a restore step has no files, or more than were announced");
  }
  const auto records = ParseChunkRecords(load.payload());
  if (!records || Crc32c(load.payload()) != load.crc()) {
    return InvalidArgument("the records of a restore step are corrupt");
  }
  ETALON_ASSIGN_OR_RETURN(store::SortedRun run,
                          RunOfRestoredRecords(*records, load.payload().size(), state));
  loaded.set_files(loaded.files() + load.files());
  loaded.set_records(loaded.records() + records->size());
  loaded.set_bytes(loaded.bytes() + load.payload().size());
  ETALON_RETURN_IF_ERROR(UpdateRestorePhase(&next));
  state.PutRun(std::move(run));
  state.SetRestore(std::move(next));
  return OkStatus();
}

}  // namespace

Status ApplyRestoreStep(const v1::RestoreStep& step, ShardState& state) {
  if (!state.restore()) {
    return FailedPrecondition(Reason::kNonEmpty, "this shard was not created for a restore");
  }
  if (step.backup().empty() || step.step_case() == v1::RestoreStep::STEP_NOT_SET) {
    return InvalidArgument("a restore step must name its backup and its action");
  }
  const std::string& chosen = state.restore()->backup();
  if (!chosen.empty() && chosen != step.backup()) {
    return FailedPrecondition(Reason::kNonEmpty, "this shard restores the backup " + chosen,
                              {.text = chosen});
  }
  return step.has_begin() ? BeginRestore(step, state) : LoadRestoredFiles(step.load(), state);
}

Status StillRestoring() {
  return FailedPrecondition(Reason::kCollectionIncomplete,
                            "this shard has not finished restoring its backup");
}

}  // namespace etalon::bucket
