#include "backup/collector.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string>
#include <utility>

#include "backup/retrier.h"

namespace etalon::backup {
namespace {

// A round in which a replica has failed ends after this long, so that the replica is tried again.
constexpr Duration kRetryReplicasAfter = std::chrono::seconds(30);

// Whether the replica works, and only this bucket cannot be read there now.
bool ConcernsOnlyTheBucket(const Status& failure) {
  switch (failure.reason()) {
    case Reason::kWrongBucket:
    case Reason::kBucketOutOfRange:
    case Reason::kTransferIsInProgress:
    case Reason::kQuarantined:
      return true;
    default:
      return false;
  }
}

std::vector<v1::ReplicaInfo> HealthyFollowers(const v1::Topology& topology, const Leader& leader) {
  std::vector<v1::ReplicaInfo> followers;
  const auto shard = std::ranges::find(topology.shards(), leader.info.shard(), &v1::ShardInfo::uid);
  if (shard == topology.shards().end()) return followers;
  for (const v1::MemberProgress& member : leader.info.progress()) {
    if (!member.recent() || member.learner() || member.member() == leader.info.member()) continue;
    const auto found = std::ranges::find(shard->replicas(), member.name(), &v1::ReplicaInfo::name);
    if (found != shard->replicas().end()) followers.push_back(*found);
  }
  return followers;
}

}  // namespace

Collector::Collector(Storages& storages, ShardFinder& finder, BucketCopier& copier,
                     Runtime& runtime, const CreateOptions& options)
    : storages_(storages),
      finder_(finder),
      copier_(copier),
      runtime_(runtime),
      options_(options),
      index_(finder.topology()->bucket_count()) {}

Result<Index> Collector::Run() {
  Retrier retrier(runtime_, options_.patience);
  for (;;) {
    const std::uint64_t before = index_.buckets();
    PlanRound();
    runtime_.RunWorkers(options_.workers, [this] {
      while (const std::optional<Task> task = NextTask()) RunTask(*task);
    });
    ETALON_RETURN_IF_ERROR(copier_.fatal());
    ETALON_RETURN_IF_ERROR(index_failure_);
    if (index_.coverage().complete()) return std::move(index_);
    if (index_.buckets() > before) {
      retrier.Reset();
      continue;
    }
    if (failure_.ok()) {
      failure_ = Unavailable(Reason::kNoRouteToBucket,
                             "no shard serves it: it is moving, quarantined or lost");
    }
    const std::string missing = std::to_string(index_.coverage().FirstMissing().value_or(0));
    ETALON_RETURN_IF_ERROR(retrier.Pause(failure_.Annotate("cannot read bucket " + missing)));
  }
}

void Collector::PlanRound() {
  failure_ = OkStatus();
  round_end_ = Deadline::Never();
  shards_.clear();
  const ShardFinder::TopologyPtr topology = finder_.topology();
  std::atomic<int> next = 0;
  runtime_.RunWorkers(options_.workers, [&] {
    for (int i = next++; i < topology->shards_size() && copier_.fatal().ok(); i = next++) {
      Result<ShardWork> work = PlanShard(topology->shards(i).uid());
      const std::scoped_lock lock(mutex_);
      if (work.ok()) {
        shards_.push_back(*std::move(work));
      } else {
        NoteFailure(work.status());
      }
    }
  });
}

Result<Collector::ShardWork> Collector::PlanShard(std::uint64_t uid) {
  ETALON_ASSIGN_OR_RETURN(const Leader leader, finder_.FindLeader(uid));
  v1::ReadIndexRequest request;
  request.set_shard(uid);
  const auto index = storages_.ReadIndex(leader.replica, request, kControlTimeout);
  if (!index.ok()) return index.status().Annotate(leader.replica.name());

  std::vector<v1::ReplicaInfo> replicas;
  if (!options_.from_leaders) replicas = HealthyFollowers(*finder_.topology(), leader);
  replicas.push_back(leader.replica);
  ShardWork work;
  for (v1::ReplicaInfo& replica : replicas) {
    work.sources.push_back({std::move(replica), ShardUid(uid), LogIndex(index->index())});
  }
  for (const v1::BucketRange& range : index->buckets()) {
    for (std::uint32_t number = range.first(); number <= range.last(); ++number) {
      work.buckets.push_back({static_cast<std::uint8_t>(index->level()), number});
    }
  }
  std::ranges::reverse(work.buckets);
  return work;
}

// Shards take turns, so that all of them share the load.
std::optional<Collector::Task> Collector::NextTask() {
  if (!copier_.fatal().ok()) return std::nullopt;
  const std::scoped_lock lock(mutex_);
  if (!index_failure_.ok() || round_end_.Passed(runtime_.Now())) return std::nullopt;
  for (std::size_t tried = 0; tried < shards_.size(); ++tried) {
    next_shard_ = (next_shard_ + 1) % shards_.size();
    ShardWork& work = shards_[next_shard_];
    while (!work.buckets.empty() && work.failed_sources < work.sources.size()) {
      const BucketId bucket = work.buckets.back();
      work.buckets.pop_back();
      if (index_.coverage().Accepts(bucket)) return Task{next_shard_, bucket};
    }
  }
  return std::nullopt;
}

void Collector::RunTask(const Task& task) {
  ShardWork& work = shards_[task.shard];
  std::unique_lock lock(mutex_);
  while (work.failed_sources < work.sources.size()) {
    const std::size_t source = work.failed_sources;
    lock.unlock();
    const Result<BucketCopy> copy = copier_.Copy(work.sources[source], task.bucket);
    lock.lock();
    if (copy.ok()) {
      // Another worker may have copied it meanwhile from its previous or next owner.
      if (index_failure_.ok() && index_.coverage().Accepts(task.bucket)) {
        index_failure_ = index_.Add(*copy);
      }
      return copier_.SetFraction(index_.coverage().fraction());
    }
    if (ConcernsOnlyTheBucket(copy.status())) return NoteFailure(copy.status());
    work.failed_sources = std::max(work.failed_sources, source + 1);
    round_end_ = std::min(round_end_, Deadline::After(runtime_.Now(), kRetryReplicasAfter));
    // The failure of one replica does not matter while another one may succeed.
    if (source + 1 == work.sources.size()) NoteFailure(copy.status());
  }
}

// A shard that has left the topology explains nothing, and neither does a bucket that has moved.
void Collector::NoteFailure(const Status& failure) {
  if (failure.reason() == Reason::kNoSuchReplicaset || IsPermanent(failure_)) return;
  if (failure_.ok() || !ConcernsOnlyTheBucket(failure)) failure_ = failure;
}

}  // namespace etalon::backup
