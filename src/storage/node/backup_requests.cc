#include "storage/node/backup_requests.h"

#include <string>
#include <utility>

#include "engine/store/keys.h"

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
  origin.set_format(StatedFormat(state.version()));
  origin.set_latest_expiry_micros(UnixMicros(state.LatestExpiry()));
  reads_.Start(request,
               {shard_.store().NewSnapshot(), shard_.checkpoint_index(),
                store::BucketRange(bucket, state.bucket_count()), std::move(origin)},
               std::move(done));
}

Status BackupRequests::CheckRestorable(const v1::RestoreRequest& request) const {
  ETALON_RETURN_IF_ERROR(CheckShard(request.shard()));
  // Only such a shard is certain to be in a format whose members all know the log entry.
  if (!shard_.state().restore()) {
    return FailedPrecondition(Reason::kNonEmpty,
                              "this collection was not created with spec.restoreFrom");
  }
  if (!shard_.is_leader()) return shard_.NotLeader();
  ETALON_RETURN_IF_ERROR(shard_.WritesAllowed());
  if (shard_.WritePressure() > kMaxRestorePressure) {
    return ResourceExhausted("the store or a follower is behind. Back off and retry");
  }
  return OkStatus();
}

void BackupRequests::Restore(const v1::RestoreRequest& request, Done<v1::RestoreState> done) {
  if (Status allowed = CheckRestorable(request); !allowed.ok()) return done(std::move(allowed));
  steps_.Propose(request.step(),
                 [&shard = shard_, done = std::move(done)](const Status& status) mutable {
                   if (!status.ok()) return done(status);
                   done(*shard.state().restore());
                 });
}

}  // namespace etalon::storage
