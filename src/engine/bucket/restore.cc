#include "engine/bucket/restore.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"
#include "proto/format.h"

namespace etalon::bucket {
namespace {

// Sets the phase of a restore that has begun. Fails if it can no longer end with its total.
Status UpdateRestorePhase(v1::RestoreState* restore) {
  const v1::RestoreAmount& loaded = restore->loaded();
  const v1::RestoreAmount& total = restore->total();
  const bool done = loaded.files() >= total.files();
  const bool exact = !restore->estimated() && restore->damaged().empty();
  const bool matches = loaded.records() == total.records() && loaded.bytes() == total.bytes();
  if (done && (loaded.files() != total.files() || (exact && !matches))) {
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
  next.set_estimated(step.begin().estimated());
  next.set_with_functions(!step.begin().schema().functions().modules().empty());
  ETALON_RETURN_IF_ERROR(UpdateRestorePhase(&next));
  state.SetRestore(std::move(next));
  state.SetRestoreSchema(step.begin().schema());
  state.time().ImportBackup(FromUnixMicros(step.begin().latest_expiry_micros()),
                            step.begin().fence());
  return OkStatus();
}

// An older program does not check this, and the start of each value would become its expiry.
Status CheckRestoredTtl(const ShardState& state) {
  const v1::RestoreSchema& schema = state.restore_schema();
  std::set<std::string_view> with_ttl;
  for (const v1::Space& space : schema.ttl_spaces()) with_ttl.insert(space.name());
  for (const v1::Space& space : state.topology().spaces()) {
    if (space.has_default_ttl_millis() == with_ttl.contains(space.name())) continue;
    if (std::ranges::count(schema.spaces(), space.name()) == 0) continue;
    return InvalidArgument(
        "the space " + space.name() +
            " must have a TTL in both the backup and the collection, or in neither",
        Reason::kInvalidCfg);
  }
  return OkStatus();
}

Status CheckRestoredSpaces(const auto& spaces, const ShardState& state) {
  ETALON_RETURN_IF_ERROR(CheckRestoredTtl(state));
  for (const std::uint32_t space : spaces) {
    if (!state.SpaceName(SpaceId(static_cast<std::uint16_t>(space))).empty()) continue;
    return InvalidArgument("a restored record is in a space that the topology lacks",
                           Reason::kUnknownSpace);
  }
  return OkStatus();
}

// No bucket moves during a restore, so a shard has all of a base bucket or nothing.
Status CheckRestoredBuckets(const auto& base_buckets, const ShardState& state) {
  for (const std::uint32_t bucket : base_buckets) {
    const std::optional<Row> row = state.FindRow(bucket);
    if (row && IsWritable(row->status)) continue;
    return InvalidArgument("a restored record is in bucket " + std::to_string(bucket) +
                           ", which this shard does not own");
  }
  return OkStatus();
}

Status CheckRestoredBackup(const std::string& backup, const ShardState& state) {
  if (!state.restore()) {
    return FailedPrecondition(Reason::kNonEmpty, "this shard was not created for a restore");
  }
  if (backup.empty()) return InvalidArgument("a restore step must name its backup");
  const std::string& chosen = state.restore()->backup();
  if (chosen.empty() || chosen == backup) return OkStatus();
  return FailedPrecondition(Reason::kNonEmpty, "this shard restores the backup " + chosen,
                            {.text = chosen});
}

bool WasLoaded(std::uint64_t first_file, const v1::RestoreState& restore) {
  return restore.phase() == v1::RestoreState::DONE || first_file < restore.loaded().files();
}

// The state is part of every response of Admin.Info, so the list is bounded.
void NoteDamaged(const v1::BucketRange& range, v1::RestoreState* restore) {
  constexpr int kMaxRanges = 1024;
  const int size = restore->damaged_size();
  if (size == 0 || (size < kMaxRanges && range.first() > restore->damaged(size - 1).last() + 1)) {
    *restore->add_damaged() = range;
    return;
  }
  v1::BucketRange& last = *restore->mutable_damaged(size - 1);
  last.set_first(std::min(last.first(), range.first()));
  last.set_last(std::max(last.last(), range.last()));
}

// The state after a load that is no repetition.
Result<v1::RestoreState> AfterLoad(const v1::RestoreTable& load, v1::RestoreState next) {
  v1::RestoreAmount& loaded = *next.mutable_loaded();
  if (next.phase() == v1::RestoreState::WAITING || load.first_file() > loaded.files()) {
    return FailedPrecondition(
        Reason::kTransferPending,
        "the restore has loaded only " + std::to_string(loaded.files()) + " files on this shard",
        {.number = loaded.files()});
  }
  const v1::RestoreAmount& amount = load.amount();
  if (amount.files() == 0 || amount.files() > next.total().files() - loaded.files()) {
    return InvalidArgument("a restore step has no files, or more than were announced");
  }
  loaded.set_files(loaded.files() + amount.files());
  loaded.set_records(loaded.records() + amount.records());
  loaded.set_bytes(loaded.bytes() + amount.bytes());
  loaded.set_expired(loaded.expired() + amount.expired());
  for (const v1::BucketRange& range : load.damaged()) NoteDamaged(range, &next);
  ETALON_RETURN_IF_ERROR(UpdateRestorePhase(&next));
  return next;
}

Status LoadRestoredRecords(const v1::RestoreStep& step, ShardState& state) {
  if (WasLoaded(step.load().first_file(), *state.restore())) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(
      const RestoredRecords parsed,
      ParseRestoreLoad(step.load(), state.bucket_count(), state.ttl_spaces().get()));
  ETALON_ASSIGN_OR_RETURN(
      v1::RestoreState next,
      AfterLoad(DescribeRestoreLoad(step, parsed.records.size()), *state.restore()));
  ETALON_RETURN_IF_ERROR(CheckRestoredSpaces(parsed.spaces, state));
  ETALON_RETURN_IF_ERROR(CheckRestoredBuckets(parsed.buckets, state));
  for (const ChunkRecord& record : parsed.records) {
    state.PutRecord(store::BaseBucketOf(record.key), std::string(record.key),
                    std::string(record.value));
  }
  state.SetRestore(std::move(next));
  return OkStatus();
}

}  // namespace

Status CheckBackupRecord(const ChunkRecord& record, SpaceId space, const TtlSpaces* ttl_spaces) {
  if (record.tombstone || !record.range_end.empty()) {
    return InvalidArgument("a record of a backup cannot delete anything");
  }
  if (ttl_spaces == nullptr || !ttl_spaces->contains(space)) return OkStatus();
  const Result<store::ExpiringValue> value = store::DecodeExpiringValue(record.value);
  // A backup has no periods, and replicas of version 0.3.0 reject a value with one.
  if (value.ok() && value->expires_at_millis <= kMaxExpiryMillis &&
      !store::MayHavePeriod(record.value)) {
    return OkStatus();
  }
  return InvalidArgument("a record of the backup has no expiry, but its space has a TTL");
}

Result<RestoredRecords> ParseRestoreLoad(const v1::RestoreLoad& load, std::uint32_t bucket_count,
                                         const TtlSpaces* ttl_spaces) {
  auto records = ParseChunkRecords(load.payload());
  if (!records || Crc32c(load.payload()) != load.crc()) {
    return InvalidArgument("the records of a restore step are corrupt");
  }
  for (const v1::BucketRange& range : load.damaged()) {
    if (range.first() <= range.last() && range.last() < bucket_count) continue;
    return InvalidArgument("a restore step names buckets that do not exist");
  }
  RestoredRecords parsed{*std::move(records), {}, {}};
  std::string_view previous;
  for (const ChunkRecord& record : parsed.records) {
    const auto parts = store::ParseDataKey(record.key, bucket_count);
    if (!parts.ok() || record.key <= previous) {
      return InvalidArgument("a restored record is invalid or out of order");
    }
    ETALON_RETURN_IF_ERROR(CheckBackupRecord(record, parts->space, ttl_spaces));
    previous = record.key;
    parsed.spaces.insert(parts->space.value());
    const std::uint32_t bucket = store::BaseBucketOf(record.key);
    if (parsed.buckets.empty() || parsed.buckets.back() != bucket) parsed.buckets.push_back(bucket);
  }
  return parsed;
}

v1::RestoreTable DescribeRestoreLoad(const v1::RestoreStep& step, std::uint64_t records) {
  v1::RestoreTable command;
  command.set_backup(step.backup());
  command.set_first_file(step.load().first_file());
  command.mutable_amount()->set_files(step.load().files());
  command.mutable_amount()->set_records(records);
  command.mutable_amount()->set_bytes(step.load().payload().size());
  command.mutable_amount()->set_expired(step.load().expired());
  *command.mutable_damaged() = step.load().damaged();
  return command;
}

Status ApplyRestoreStep(const v1::RestoreStep& step, ShardState& state) {
  ETALON_RETURN_IF_ERROR(CheckRestoredBackup(step.backup(), state));
  if (step.has_begin()) return BeginRestore(step, state);
  if (step.has_load()) return LoadRestoredRecords(step, state);
  return InvalidArgument("a restore step must name its action");
}

Status ApplyRestoreTable(const v1::RestoreTable& command, ShardState& state) {
  if (state.header().version() < kTableChunkFormat) {
    return InvalidArgument("the format in force does not allow tables");
  }
  ETALON_RETURN_IF_ERROR(CheckRestoredBackup(command.backup(), state));
  if (WasLoaded(command.first_file(), *state.restore())) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(v1::RestoreState next, AfterLoad(command, *state.restore()));
  if (command.has_table()) {
    ETALON_RETURN_IF_ERROR(CheckRestoredSpaces(command.spaces(), state));
    ETALON_RETURN_IF_ERROR(CheckRestoredBuckets(command.table().keyed_buckets(), state));
    ETALON_RETURN_IF_ERROR(CheckRestoredBuckets(command.table().keyless_buckets(), state));
    state.AddTable(command.table());
    // Calls would miss the table's records, which are not visible yet.
    if (next.phase() == v1::RestoreState::DONE) return OkStatus();
  }
  state.SetRestore(std::move(next));
  return OkStatus();
}

Status StillRestoring() {
  return FailedPrecondition(Reason::kCollectionIncomplete,
                            "this shard has not finished restoring its backup");
}

}  // namespace etalon::bucket
