#include "storage/node/backup_requests.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "engine/store/keys.h"
#include "proto/format.h"

namespace etalon::storage {
namespace {

// Above this backlog of the store or the followers, a restore pauses.
constexpr double kMaxRestorePressure = 0.5;

v1::ReadIndexResponse DescribeReadable(const bucket::StateMachine& state) {
  v1::ReadIndexResponse out;
  out.set_index(state.applied_index().value());
  out.set_level(state.level());
  v1::BucketRange* range = nullptr;
  for (const auto& [number, row] : state.rows()) {
    if (!bucket::IsReadable(row.status)) continue;
    if (range == nullptr || range->last() + 1 != number) {
      range = out.add_buckets();
      range->set_first(number);
    }
    range->set_last(number);
  }
  return out;
}

// Extends `range` over the next buckets that are readable or unchecked, and returns their number.
std::uint32_t ExtendOverReadable(const bucket::StateMachine& state,
                                 const v1::ReadBucketRequest& request, store::KeyRange* range) {
  constexpr std::uint32_t kMaxMore = 4095;  // This runs on the Raft loop.
  std::uint32_t more = 0;
  auto unchecked = request.unchecked().begin();
  for (; more < std::min(request.more_buckets(), kMaxMore); ++more) {
    if (unchecked != request.unchecked().end() && unchecked->last() <= more) ++unchecked;
    const bool checked = unchecked == request.unchecked().end() || unchecked->first() > more + 1;
    const Result<RoutingValue> next = store::RoutingValueOf(range->end, state.bucket_count());
    if (!next.ok() || (checked && !state.CheckRead(*next, Epoch()).ok())) break;
    const BucketId bucket{state.level(), static_cast<std::uint32_t>(next->value())};
    range->end = store::BucketRange(bucket, state.bucket_count()).end;
  }
  return more;
}

Status CheckTakesFence(const bucket::StateMachine& state) {
  if (state.version() >= kTimeCorrectionFormat) return OkStatus();
  return FailedPrecondition(Reason::kFormatTooOld,
                            "a backup from after a jump of the clocks needs data format 7");
}

}  // namespace

Status BackupRequests::CheckShard(std::uint64_t uid) const {
  if (uid == shard_.state().shard().value()) return OkStatus();
  return FailedPrecondition(Reason::kForeignDisk,
                            "this replica does not belong to shard " + ToHex(uid));
}

void BackupRequests::ReadIndex(const v1::ReadIndexRequest& request, Deadline deadline,
                               Done<v1::ReadIndexResponse> done) {
  if (Status ours = CheckShard(request.shard()); !ours.ok()) return done(std::move(ours));
  if (!shard_.is_leader()) return done(shard_.NotLeader());
  if (!shard_.state().topology().complete()) {
    return done(FailedPrecondition(Reason::kCollectionIncomplete,
                                   "the collection is still being created or restored"));
  }
  shard_.ReadBarrier(deadline, [&shard = shard_, done = std::move(done)](Status status) mutable {
    if (status.ok() && !shard.is_leader()) status = shard.NotLeader();
    if (!status.ok()) return done(std::move(status));
    v1::ReadIndexResponse response = DescribeReadable(shard.state());
    v1::ComparedShards& compared = *response.mutable_compared();
    for (const ShardUid peer : shard.resharding().comparison().Compared()) {
      compared.add_shards(peer.value());
    }
    done(std::move(response));
  });
}

Status BackupRequests::CheckReadable(const v1::ReadBucketRequest& request) const {
  ETALON_RETURN_IF_ERROR(CheckShard(request.shard()));
  const bucket::StateMachine& state = shard_.state();
  if (!shard_.store_is_current()) {
    return Unavailable(Reason::kStorageIsDisabled, "the store of this replica is rejecting writes");
  }
  if (state.applied_index() < LogIndex(request.min_index())) {
    return Unavailable(Reason::kNone, "this replica has not applied the read index yet");
  }
  // The manifest of an older program would present each expiry as a part of the value.
  if (state.ttl_spaces() != nullptr && !request.with_expiry()) {
    return InvalidArgument(
        "this collection has spaces with a TTL, so its backups need etalonctl 0.3.0 or later");
  }
  // An older program would not notice a drop, after which its manifest would not match its files.
  if (!request.with_drops() && HasClosedOrDroppedSpace(state.topology())) {
    return InvalidArgument(
        "this collection has closed or dropped spaces, so its backups need etalonctl 0.4.0 or "
        "later");
  }
  // A part of a bucket could hold a part of a transaction.
  if (request.bucket().level() != state.level() || request.bucket().number() >= state.modulus()) {
    return Aborted(Reason::kBucketOutOfRange,
                   "no such bucket at this shard's level " + std::to_string(state.level()),
                   {.number = state.level()});
  }
  return state.CheckRead(RoutingValue(request.bucket().number()), Epoch());
}

void BackupRequests::ReadBucket(const v1::ReadBucketRequest& request,
                                Done<v1::ReadBucketResponse> done) {
  if (request.page() > 0) return reads_.Continue(request, std::move(done));
  if (Status readable = CheckReadable(request); !readable.ok()) return done(std::move(readable));
  const bucket::StateMachine& state = shard_.state();
  const BucketId bucket{state.level(), request.bucket().number()};
  v1::ReadBucketResponse origin;
  origin.set_applied_index(state.applied_index().value());
  origin.set_epoch(state.FindMarks(bucket.number).own.value());
  origin.set_topology_version(state.topology().version());
  origin.set_dropped_spaces(static_cast<std::uint32_t>(state.topology().dropped_spaces_size()));
  origin.set_format(StatedFormat(state.version()));
  origin.set_latest_expiry_micros(UnixMicros(state.LatestExpiry()));
  const v1::RequestFence fence = bucket::FenceOfBackup(state.time().state(), state.LatestExpiry());
  if (fence.era() != 0) *origin.mutable_fence() = fence;
  store::KeyRange range = store::BucketRange(bucket, state.bucket_count());
  origin.set_more_buckets(ExtendOverReadable(state, request, &range));
  reads_.Start(request,
               {shard_.store().NewSnapshot(),
                shard_.checkpoint_index(),
                std::move(range),
                std::move(origin),
                {state.ttl_spaces(), {}, {}, state.time().corrections()},
                state.bucket_count(),
                DroppedSpaces(state.topology())},
               std::move(done));
}

Status BackupRequests::CheckRestorable(const v1::RestoreRequest& request) const {
  ETALON_RETURN_IF_ERROR(CheckShard(request.shard()));
  // Only such a shard is certain to be in a format whose members all know the log entry.
  if (!shard_.state().restore()) {
    return FailedPrecondition(Reason::kNonEmpty,
                              "this collection was not created with spec.restoreFrom");
  }
  const bool skips = request.step().begin().estimated() || !request.step().load().damaged().empty();
  if (skips && shard_.state().version() < kPackedBackupFormat) {
    return FailedPrecondition(Reason::kFormatTooOld, "skipping damaged files needs data format 6");
  }
  const v1::RestoreBegin& begin = request.step().begin();
  const bool expires = !begin.schema().ttl_spaces().empty() || begin.total().expired() != 0 ||
                       request.step().load().expired() != 0;
  if (expires && shard_.state().version() < kMutateFormat) {
    return FailedPrecondition(Reason::kFormatTooOld, "spaces with a TTL need data format 6");
  }
  if (begin.has_fence()) ETALON_RETURN_IF_ERROR(CheckTakesFence(shard_.state()));
  return CheckTakesLoad();
}

Status BackupRequests::CheckRefillable(const v1::RestoreRequest& request) const {
  constexpr std::size_t kMaxBytes = 8U << 20U;
  constexpr int kMaxBuckets = 4096;
  ETALON_RETURN_IF_ERROR(CheckShard(request.shard()));
  if (request.has_step()) return InvalidArgument("a request cannot both restore and refill");
  // A member that runs an older program would stop at the entry.
  if (shard_.state().version() < kRefillFormat) {
    return FailedPrecondition(Reason::kFormatTooOld, "a refill needs data format 6");
  }
  const v1::RefillStep& step = request.refill();
  if (step.payload().size() > kMaxBytes || step.complete_size() > kMaxBuckets) {
    return InvalidArgument("a refill step is limited to 8 MiB and 4,096 buckets",
                           Reason::kTooLarge);
  }
  if (step.has_fence()) ETALON_RETURN_IF_ERROR(CheckTakesFence(shard_.state()));
  // A new run must reach busy and full shards too, and can only free space.
  return step.payload().empty() ? OkStatus() : CheckTakesLoad();
}

Status BackupRequests::CheckTakesLoad() const {
  if (!shard_.is_leader()) return shard_.NotLeader();
  ETALON_RETURN_IF_ERROR(shard_.health().WritesAllowed());
  if (shard_.health().WritePressure() > kMaxRestorePressure) {
    return ResourceExhausted("the store or a follower is behind. Back off and retry");
  }
  return OkStatus();
}

void BackupRequests::Refill(const v1::RestoreRequest& request, Done<v1::RestoreState> done) {
  if (Status allowed = CheckRefillable(request); !allowed.ok()) return done(std::move(allowed));
  v1::Control control;
  *control.mutable_refill() = request.refill();
  // An unknown field in a log entry would stop every replica.
  control.DiscardUnknownFields();
  const bool activates = !request.refill().complete().empty();
  shard_.proposer().ProposeControl(
      std::move(control),
      [&shard = shard_, activates, done = std::move(done)](const Status& status) mutable {
        if (!status.ok()) return done(status);
        if (activates) shard.resharding().OnReleased();
        done(v1::RestoreState());
      });
}

void BackupRequests::Restore(const v1::RestoreRequest& request, Done<v1::RestoreState> done) {
  if (request.has_refill()) return Refill(request, std::move(done));
  if (Status allowed = CheckRestorable(request); !allowed.ok()) return done(std::move(allowed));
  steps_.Propose(request.step(),
                 [&shard = shard_, done = std::move(done)](const Status& status) mutable {
                   if (!status.ok()) return done(status);
                   done(*shard.state().restore());
                 });
}

}  // namespace etalon::storage
