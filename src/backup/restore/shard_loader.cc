#include "backup/restore/shard_loader.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "backup/format/backup_expiry.h"
#include "backup/format/compatibility.h"
#include "backup/format/layout.h"
#include "common/crc32c.h"

namespace etalon::backup {
namespace {

// A shard rejects a large step if it has little memory, or cannot use a table file at the moment.
constexpr std::uint32_t kSmallStepBytes = 4U << 20U;
constexpr int kSmallStepsAfterRejection = 64;

}  // namespace

Result<v1::RestoreAmount> ShardLoader::Begin() {
  v1::RestoreStep step;
  v1::RestoreAmount& total = *step.mutable_begin()->mutable_total();
  const FileLists::Totals& totals = context_.plan.files.totals(list_);
  total.set_files(totals.files);
  total.set_records(totals.records);
  total.set_bytes(totals.bytes);
  v1::RestoreSchema& schema = *step.mutable_begin()->mutable_schema();
  for (const v1::Space& space : context_.manifest.spaces) {
    schema.add_spaces(space.name());
    if (space.has_default_ttl_millis()) *schema.add_ttl_spaces() = space;
  }
  *schema.mutable_functions() = context_.manifest.functions;
  step.mutable_begin()->set_latest_expiry_micros(context_.manifest.latest_expiry_micros);
  if (const v1::RequestFence& fence = context_.manifest.fence; fence.era() != 0) {
    *step.mutable_begin()->mutable_fence() = fence;
  }
  step.mutable_begin()->set_estimated(context_.plan.estimated);
  ETALON_RETURN_IF_ERROR(context_.runtime.Interrupted());
  leader_ = context_.finder.FindLeader(shard_.value());
  was_done_ = leader_.ok() && leader_->info.restore().phase() == v1::RestoreState::DONE;
  ETALON_RETURN_IF_ERROR(Send(std::move(step)));
  return state_.loaded();
}

Status ShardLoader::Load(const OnLoaded& on_loaded) {
  while (state_.phase() != v1::RestoreState::DONE) {
    if (state_.total().files() != context_.plan.files.totals(list_).files) {
      return FailedPrecondition(Reason::kNone,
                                "the backup's index has changed since the restore began");
    }
    ETALON_ASSIGN_OR_RETURN(const SpaceMap spaces, retrier_.Run([this] { return AwaitSpaces(); }));
    // The operator may have added a space of the spec since the restore began.
    ETALON_RETURN_IF_ERROR(CheckSameTtl(context_.manifest, *context_.finder.topology()));
    const Status status = LoadFrom(state_.loaded().files(), spaces, on_loaded);
    if (status.reason() == Reason::kTooLarge && small_steps_ == 0) {
      small_steps_ = kSmallStepsAfterRejection;
      continue;
    }
    if (status.reason() != Reason::kTransferPending) {
      ETALON_RETURN_IF_ERROR(status);
      continue;
    }
    // A forced quorum recovery has taken the shard back, possibly to before its first step.
    ETALON_RETURN_IF_ERROR(Begin().status());
  }
  return on_loaded(state_.loaded());
}

Result<SpaceMap> ShardLoader::AwaitSpaces() {
  leader_ = context_.finder.FindLeader(shard_.value());
  ETALON_RETURN_IF_ERROR(leader_.status());
  const ShardFinder::TopologyPtr topology = context_.finder.topology();
  if (leader_->info.topology_version() < topology->version()) {
    return Unavailable(Reason::kStaleTopology, "waiting for the operator to apply topology " +
                                                   std::to_string(topology->version()) + " to " +
                                                   leader_->info.shard_name());
  }
  return SpaceMap::Create(context_.manifest, *topology);
}

Status ShardLoader::LoadFrom(std::size_t first, const SpaceMap& spaces, const OnLoaded& on_loaded) {
  const Layout layout(context_.manifest.collection);
  DamageLog damage(context_.store, context_.runtime, layout, context_.manifest.id);
  FileReader reader(context_.store, damage, layout, context_.plan.files, list_, first);
  const BackupExpiry expiry(context_.manifest);
  while (reader.position() < context_.plan.files.totals(list_).files &&
         reader.position() == state_.loaded().files()) {
    v1::RestoreStep step;
    v1::RestoreLoad& load = *step.mutable_load();
    ETALON_ASSIGN_OR_RETURN(load, ReadStep(reader));
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t expired,
                            expiry.CountExpired(load.payload(), context_.runtime.UnixMillis()));
    load.set_expired(expired);
    ETALON_ASSIGN_OR_RETURN(*load.mutable_payload(),
                            spaces.Translate(std::move(*load.mutable_payload())));
    load.set_crc(Crc32c(load.payload()));
    ETALON_RETURN_IF_ERROR(Send(std::move(step)));
    if (small_steps_ > 0) --small_steps_;
    ETALON_RETURN_IF_ERROR(on_loaded(state_.loaded()));
  }
  return OkStatus();
}

Result<v1::RestoreLoad> ShardLoader::ReadStep(FileReader& reader) const {
  const std::uint32_t most = context_.options.step_bytes;
  const std::uint32_t limit = small_steps_ > 0 ? std::min(most, kSmallStepBytes) : most;
  v1::RestoreLoad load;
  load.set_first_file(reader.position());
  load.mutable_payload()->reserve(limit);
  for (std::uint64_t bytes = 0; reader.position() < context_.plan.files.totals(list_).files;) {
    ETALON_ASSIGN_OR_RETURN(const DataFile file, context_.plan.files.At(list_, reader.position()));
    bytes += file.bytes;
    if (load.files() > 0 && bytes > limit) break;
    load.set_files(load.files() + 1);
    const Result<std::string> content = reader.Next(context_.plan.places[list_]);
    if (content.ok()) {
      load.mutable_payload()->append(*content);
      continue;
    }
    ETALON_RETURN_IF_ERROR(
        SkipOrStop(file, content.status(), context_.options.skip_damaged, context_.runtime));
    v1::BucketRange& damaged = *load.add_damaged();
    damaged.set_first(file.places.first_bucket());
    damaged.set_last(file.places.last_bucket());
  }
  return load;
}

Status ShardLoader::Send(v1::RestoreStep step) {
  v1::RestoreRequest request;
  request.set_shard(shard_.value());
  *request.mutable_step() = std::move(step);
  request.mutable_step()->set_backup(context_.manifest.id);
  for (;;) {
    ETALON_RETURN_IF_ERROR(context_.runtime.Interrupted());
    if (!leader_.ok()) leader_ = context_.finder.FindLeader(shard_.value());
    Status failure = leader_.status();
    if (leader_.ok()) {
      auto state = context_.storages.Restore(leader_->replica, request, kDataTimeout);
      if (state.ok()) {
        state_ = *std::move(state);
        retrier_.Reset();
        return OkStatus();
      }
      failure = state.status().Annotate(leader_->replica.name());
    }
    if (failure.reason() == Reason::kTransferPending) return failure;
    if (failure.reason() != Reason::kOverloaded) leader_ = failure;
    ETALON_RETURN_IF_ERROR(retrier_.Pause(failure));
  }
}

}  // namespace etalon::backup
