#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "ctl/commands.h"

namespace etalon::ctl {

namespace {

// The leader of the shard that has the bucket, which it must count as one. Of two that say so
// (after a loss of disks) the one that is not `but`.
Result<const Replica*> Find(Target& target, BucketId bucket, const std::string& but = "") {
  std::vector<std::string> shards = target.Shards();
  std::stable_partition(shards.begin(), shards.end(), [&](const auto& s) { return s != but; });
  for (const std::string& shard : shards) {
    auto leader = target.Leader(shard);
    if (!leader.ok()) continue;
    v1::BucketsInfoRequest request;
    request.set_bucket(bucket.number);
    request.set_level(bucket.level);
    const auto storage = target.storage(**leader);
    if (!storage.ok()) continue;
    auto answer = (*storage)->BucketsInfo(request, target.timeout());
    if (!answer.ok()) continue;
    for (const auto& b : answer->buckets()) {
      if (!b.has_row() || b.row().status() == v1::BUCKET_RECEIVING ||
          b.row().status() == v1::BUCKET_GARBAGE)
        continue;
      ETALON_RETURN_IF_ERROR(CheckWhole(bucket, shard, answer->level(), target.levels()));
      return *leader;
    }
  }
  return NotFound("no reachable shard has bucket " + BucketName(bucket, target.levels()),
                  Reason::kNoRouteToBucket);
}

}  // namespace

Status Scale(Target& target, Format format, std::uint32_t shard_num) {
  if (shard_num < 1 || shard_num > 1024)
    return InvalidArgument("the number of shards must be 1 to 1024");
  ETALON_ASSIGN_OR_RETURN(Platform* const platform, target.RequirePlatform("scale"));
  ETALON_ASSIGN_OR_RETURN(const std::string path, platform->SetShardNum(shard_num));
  PrintResult(format,
              fmt::format("Set shardNum to {} in {}. Follow the progress with 'status --watch'.",
                          shard_num, path),
              {{"manifest", path}, {"shardNum", shard_num}});
  return OkStatus();
}

Status PinBucket(Target& target, Format format, const std::string& name, bool unpin) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const BucketId bucket, target.Bucket(name));
  ETALON_ASSIGN_OR_RETURN(const Replica* home, Find(target, bucket));
  v1::PinRequest request;
  request.add_buckets(bucket.number);
  request.set_level(bucket.level);
  request.set_unpin(unpin);
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*home));
  ETALON_RETURN_IF_ERROR(unpin ? storage->Unpin(request, target.timeout())
                               : storage->Pin(request, target.timeout()));
  PrintResult(format,
              fmt::format("bucket {} is {} on {}", BucketName(bucket, target.levels()),
                          unpin ? "unpinned" : "pinned", home->shard),
              {{"bucket", bucket.number},
               {"level", bucket.level},
               {"shard", home->shard},
               {"pinned", !unpin}});
  return OkStatus();
}

Status MoveBucket(Target& target, Format format, const std::string& name, const std::string& to) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const BucketId bucket, target.Bucket(name));
  ETALON_ASSIGN_OR_RETURN(const Replica* home, Find(target, bucket, to));
  ETALON_ASSIGN_OR_RETURN(const std::uint64_t uid, target.Uid(to));
  v1::SendRequest request;
  request.set_bucket(bucket.number);
  request.set_level(bucket.level);
  request.set_target(uid);
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*home));
  ETALON_ASSIGN_OR_RETURN(const auto answer, storage->Send(request, target.timeout()));
  const std::string transfer = ToString(TransferId{
      ShardUid(answer.id().source()), Term(answer.id().term()), LogIndex(answer.id().index())});
  PrintResult(format,
              fmt::format("bucket {} is moving from {} to {} (transfer {})",
                          BucketName(bucket, target.levels()), home->shard, to, transfer),
              {{"bucket", bucket.number},
               {"level", bucket.level},
               {"from", home->shard},
               {"to", to},
               {"transfer", transfer}});
  return OkStatus();
}

Status SplitShard(Target& target, Format format, const std::string& source, const std::string& to,
                  const std::string& task) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const Replica* leader, target.Leader(source));
  ETALON_ASSIGN_OR_RETURN(const std::uint64_t uid, target.Uid(to));
  v1::SplitRequest request;
  request.set_task(task);
  request.set_target(uid);
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*leader));
  ETALON_ASSIGN_OR_RETURN(const auto answer, storage->Split(request, target.timeout()));
  const std::string state = v1::SplitState_Name(answer.state()).substr(6);
  PrintResult(format, fmt::format("split task {}: {}", answer.task(), state),
              {{"task", answer.task()}, {"state", state}});
  return OkStatus();
}

Status Switchover(Target& target, Format format, const std::string& shard, const std::string& to) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const Replica* leader, target.Leader(shard));
  v1::TransferLeaderRequest request;
  request.set_to(to);
  const std::string before = leader->name;
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*leader));
  ETALON_RETURN_IF_ERROR(storage->TransferLeader(request, target.timeout()));
  // The new leader serves once it has applied an entry of its term.
  auto now = target.Leader(shard);
  const auto end = std::chrono::steady_clock::now() + target.timeout();
  do {
    ETALON_RETURN_IF_ERROR(target.Observe());
    now = target.Leader(shard);
  } while (!now.ok() && std::chrono::steady_clock::now() < end);
  const std::string after = now.ok() ? (*now)->name : "";
  PrintResult(format,
              fmt::format("the leader of {} was {} and is now {}", shard, before,
                          after.empty() ? "unknown (election in progress)" : after),
              {{"shard", shard},
               {"before", before},
               {"leader", after.empty() ? nlohmann::json() : nlohmann::json(after)}});
  return OkStatus();
}

Status RecoverReplica(Target& target, Format format, const std::string& name, bool confirmed) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const Replica* replica, target.Find(name));
  if (!replica->info)
    return Unavailable(Reason::kUnreachableReplicaset,
                       name + " is unreachable; start it, or choose another replica");
  if (auto leader = target.Leader(replica->shard); leader.ok()) {
    return FailedPrecondition(Reason::kNone, replica->shard + " has a leader, " + (*leader)->name +
                                                 ", so recovery is not needed");
  }
  if (!confirmed) {
    return FailedPrecondition(Reason::kNone,
                              "recovery makes " + name + " the only member of " + replica->shard +
                                  ". Writes that have not reached it will be lost. If the other "
                                  "volumes cannot be restored, repeat with --yes-lose-data");
  }
  std::uint64_t term = 0;
  for (const Replica& r : target.replicas()) {
    if (r.info) term = std::max(term, r.info->term());
  }
  v1::RecoverRequest request;
  request.set_shard(replica->info->shard());
  request.set_member(replica->info->member());
  request.set_term_above(term + 1);
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*replica));
  ETALON_RETURN_IF_ERROR(storage->Recover(request, std::chrono::seconds(60)));
  PrintResult(
      format,
      fmt::format("{} is now the only member of {}, above term {}; the operator will add replicas",
                  name, replica->shard, term + 1),
      {{"shard", replica->shard}, {"replica", name}, {"termAbove", term + 1}});
  return OkStatus();
}

}  // namespace etalon::ctl
