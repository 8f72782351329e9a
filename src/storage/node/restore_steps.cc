#include "storage/node/restore_steps.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "engine/bucket/restore.h"
#include "engine/transfer/table_recorder.h"

namespace etalon::storage {
namespace {

// A data file of a backup has at most 7.5 MiB.
constexpr std::uint64_t kMaxLoggedStepBytes = 8U << 20U;
constexpr std::uint64_t kMaxTableStepBytes = 16U << 20U;

struct RestoredTable {
  transfer::OutgoingTable table;
  v1::RestoreTable command;
  Status status;
};

Status BuildRestoredTable(const v1::RestoreStep& step, std::uint32_t bucket_count,
                          const bucket::TtlSpaces* ttl_spaces, const store::TableFormat& format,
                          RestoredTable* out) {
  ETALON_ASSIGN_OR_RETURN(const bucket::RestoredRecords parsed,
                          bucket::ParseRestoreLoad(step.load(), bucket_count, ttl_spaces));
  if (parsed.records.empty()) return InvalidArgument("a restore step has data but no records");
  transfer::TableRecorder recorder(format, step.load().payload().size(), out->table);
  for (const bucket::ChunkRecord& record : parsed.records) recorder.Add(record.key, record.value);
  ETALON_RETURN_IF_ERROR(recorder.Finish());
  out->command = bucket::DescribeRestoreLoad(step, parsed.records.size());
  *out->command.mutable_table() = out->table.file;
  out->command.mutable_spaces()->Add(parsed.spaces.begin(), parsed.spaces.end());
  return OkStatus();
}

}  // namespace

bool RestoreSteps::IsNext(std::uint64_t first_file) const {
  const auto& restore = shard_.state().restore();
  return bucket::IsLoading(restore) && restore->loaded().files() == first_file;
}

void RestoreSteps::Propose(v1::RestoreStep step, Done done) {
  // An unknown field in a log entry would stop every replica.
  step.DiscardUnknownFields();
  const ShardTables& tables = shard_.tables();
  const bool as_table = !step.load().payload().empty() &&
                        step.load().payload().size() >= tables.options().min_bytes &&
                        IsNext(step.load().first_file()) && tables.AcceptedFormat() != 0;
  // The size of a transfer's tables follows the memory limit.
  const std::uint64_t limit = std::clamp(as_table ? 2 * tables.options().max_bytes : 0,
                                         kMaxLoggedStepBytes, kMaxTableStepBytes);
  if (step.ByteSizeLong() > limit) {
    return done(
        InvalidArgument("this restore step is limited to " + std::to_string(limit >> 20U) + " MiB",
                        Reason::kTooLarge));
  }
  if (as_table) return BuildTable(std::move(step), std::move(done));
  v1::Control control;
  *control.mutable_restore() = std::move(step);
  shard_.proposer().ProposeControl(std::move(control), std::move(done));
}

void RestoreSteps::BuildTable(v1::RestoreStep step, Done done) {
  if (std::exchange(preparing_, true)) {
    return done(ResourceExhausted("another restore step is in progress. Back off and retry"));
  }
  auto built = std::make_shared<RestoredTable>();
  built->table.file.set_id(env_.random.NextId());
  auto propose = tasks_.Bind([this, built, done = std::move(done)](const Status& status) mutable {
    preparing_ = false;
    if (!status.ok()) return done(status);
    ProposeTable(built->command, std::move(done));
  });
  env_.disk.readers().Run(
      ReadPriority::kBackground,
      [step = std::move(step), count = shard_.state().bucket_count(),
       ttl = shard_.state().ttl_spaces(), format = shard_.tables().options().format,
       built] { built->status = BuildRestoredTable(step, count, ttl.get(), *format, built.get()); },
      tasks_.Bind([this, built, propose = std::move(propose)]() mutable {
        if (!built->status.ok()) return propose(built->status);
        shard_.tables().StageRestored(std::move(built->table), std::move(propose));
      }));
}

void RestoreSteps::ProposeTable(const v1::RestoreTable& command, Done done) {
  v1::Control control;
  *control.mutable_restore_table() = command;
  auto finish = tasks_.Bind([this, control, done = std::move(done)](const Status& status) mutable {
    if (!status.ok() || !IsNext(control.restore_table().first_file())) return done(status);
    // This was the last table. Each replica applies the next entry once it has ingested them all.
    control.mutable_restore_table()->clear_table();
    shard_.proposer().ProposeControl(std::move(control), std::move(done));
  });
  shard_.proposer().ProposeControl(std::move(control), std::move(finish));
}

}  // namespace etalon::storage
