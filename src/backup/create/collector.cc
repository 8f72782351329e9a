#include "backup/create/collector.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "backup/retrier.h"
#include "proto/format.h"

namespace etalon::backup {
namespace {

// A round in which a replica has failed ends after this long, so that the replica is tried again.
constexpr Duration kRetryReplicasAfter = std::chrono::seconds(30);
// These limit the copies that are lost when a replica fails before it has confirmed them.
constexpr std::size_t kMaxUnconfirmed = 64;
constexpr Duration kConfirmAfter = std::chrono::seconds(1);
// A single survey can miss a bucket that moves between two of its requests, or that a refill is
// about to serve.
constexpr Duration kLostAfter = std::chrono::seconds(5);

std::string RemedyForLoss(const Survey& survey) {
  if (survey.lost_shard.empty()) {
    return ". It is lost: run `etalonctl refill`, or `etalonctl repair` for the other options";
  }
  if (survey.recoverable) {
    return ". A majority of the volumes of " + survey.lost_shard +
           " are lost: restore one, or run `etalonctl recover` on a surviving replica";
  }
  return ". All volumes of " + survey.lost_shard +
         " are empty: restore one, or run `etalonctl abandon " + survey.lost_shard + "`";
}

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

// Returns 0 if the backup is not packed. Below data format 6, the collection can still be rolled
// back to a version that cannot read packed backups.
std::uint32_t ChooseRunWidth(const Survey& survey, std::uint32_t bucket_count,
                             const CreateOptions& options) {
  std::uint64_t bytes = 0;
  bool in_force = true;
  for (const SurveyedShard& shard : survey.shards) {
    bytes += shard.leader.info.store_bytes();
    in_force = in_force && shard.leader.info.state_version() >= kPackedBackupFormat;
  }
  const bool packed = options.format == 0 ? in_force : options.format > kFirstBackupFormat;
  return packed ? RunWidth(bucket_count, bytes, options.min_runs) : 0;
}

}  // namespace

Collector::Collector(Storages& storages, ShardFinder& finder, BucketCopier& copier,
                     Runtime& runtime, const CreateOptions& options)
    : finder_(finder),
      copier_(copier),
      runtime_(runtime),
      options_(options),
      gate_(options.allow_partial, options.patience),
      surveyor_(storages, finder, gate_, runtime, options.workers),
      index_(finder.topology()->bucket_count()) {}

Result<Index> Collector::Run(Deadline deadline) {
  Retrier retrier(runtime_, options_.patience);
  Retrier loss_retrier(runtime_, std::min(options_.patience, kLostAfter));
  Status stall;  // Why the previous round copied nothing.
  for (bool retry = true; retry;) {
    const std::uint64_t before = index_.buckets();
    RunRound(deadline);
    const bool progressed = index_.buckets() > before;
    if (!progressed && !stall.ok() && deadline.Passed(runtime_.Now())) {
      return gate_.WithAdvice(DeadlineExceeded("the deadline has passed: " + stall.message()));
    }
    ETALON_RETURN_IF_ERROR(copier_.fatal());
    ETALON_RETURN_IF_ERROR(index_failure_);
    if (index_.coverage().complete()) return std::move(index_);
    const bool lost = !remedy_.empty();
    if (!lost) loss_retrier.Reset();
    if (progressed) {
      retrier.Reset();
      stall = OkStatus();
      continue;
    }
    if (failure_.ok()) {
      failure_ = Unavailable(
          Reason::kNoRouteToBucket,
          lost ? "no shard serves it" : "no shard serves it: it is moving, quarantined or lost");
    }
    const std::string missing = std::to_string(index_.coverage().FirstMissing().value_or(0));
    stall = Status(failure_.code(), failure_.reason(),
                   "cannot read bucket " + missing + ": " + failure_.message() + remedy_);
    ETALON_ASSIGN_OR_RETURN(
        retry, gate_.AwaitRetry(stall, lost ? loss_retrier : retrier, runtime_.Now(), lost));
  }
  if (index_.buckets() == 0)
    return Unavailable(stall.reason(), "no bucket is available: " + stall.message());
  gaps_.level = index_.coverage().level();
  gaps_.missing = index_.coverage().Missing();
  return std::move(index_);
}

void Collector::RunRound(Deadline deadline) {
  failure_ = OkStatus();
  round_end_ = Deadline::Never();
  shards_.clear();
  stripes_.clear();
  Survey survey = surveyor_.Run(deadline);
  for (const Status& failure : survey.failures) NoteFailure(failure);
  if (!run_width_ && !survey.shards.empty()) {
    run_width_ = ChooseRunWidth(survey, index_.bucket_count(), options_);
  }
  std::vector<ShardRun> runs;
  for (SurveyedShard& shard : survey.shards) PlanShard(std::move(shard), &runs);
  const bool idle = runs.empty() && std::ranges::all_of(shards_, [](const ShardWork& work) {
                      return work.runs.empty();
                    });
  remedy_ = idle && survey.settled ? RemedyForLoss(survey) : "";
  std::vector<Stripe> joined =
      JoinRuns(std::move(runs), index_.bucket_count(), run_width_.value_or(0));
  std::ranges::reverse(joined);
  for (Stripe& stripe : joined) {
    if (stripe.size() == 1) {
      shards_[stripe[0].shard].runs.push_back(stripe[0].run);
    } else {
      stripes_.push_back(std::move(stripe));
    }
  }
  runtime_.RunWorkers(options_.workers, [this] {
    for (Stripe task = NextTask(); !task.empty(); task = NextTask()) {
      task.size() == 1 ? CopyRun(task[0]) : CopyStripe(task);
    }
  });
  for (ShardWork& work : shards_) {
    for (std::size_t i = 0; i < work.sources.size() && copier_.fatal().ok(); ++i) Confirm(work, i);
  }
}

void Collector::PlanShard(SurveyedShard shard, std::vector<ShardRun>* runs) {
  std::erase_if(shard.buckets, [this](BucketId id) { return !index_.coverage().Accepts(id); });
  ShardWork& work = shards_.emplace_back(ShardWork{std::move(shard)});
  // A storage of version 0.2.0 reads one bucket at a time.
  const bool reads_runs = work.shard.leader.info.max_format() >= kPackedBackupFormat;
  work.runs = JoinBuckets(std::exchange(work.shard.buckets, {}), index_.bucket_count(),
                          reads_runs ? run_width_.value_or(0) : 0);
  if (reads_runs && packed()) {
    for (const BucketRun run : std::exchange(work.runs, {}))
      runs->push_back({run, shards_.size() - 1});
  }
  std::ranges::reverse(work.runs);
  if (!options_.from_leaders) {
    for (v1::ReplicaInfo& follower : HealthyFollowers(*finder_.topology(), work.shard.leader)) {
      work.sources.push_back({std::move(follower)});
    }
  }
  work.sources.push_back({.replica = work.shard.leader.replica, .has_read_index = true});
}

// Shards take turns, so that all of them share the load.
Stripe Collector::NextTask() {
  if (!copier_.fatal().ok()) return {};
  const std::scoped_lock lock(mutex_);
  if (!index_failure_.ok() || round_end_.Passed(runtime_.Now())) return {};
  for (std::size_t tried = 0; tried < shards_.size(); ++tried) {
    next_shard_ = (next_shard_ + 1) % shards_.size();
    ShardWork& work = shards_[next_shard_];
    if (work.runs.empty() || work.failed_sources == work.sources.size()) continue;
    const ShardRun task{work.runs.back(), next_shard_};
    work.runs.pop_back();
    return {task};
  }
  if (stripes_.empty()) return {};
  Stripe stripe = std::move(stripes_.back());
  stripes_.pop_back();
  return stripe;
}

void Collector::CopyRun(const ShardRun& task) {
  ShardWork& work = shards_[task.shard];
  std::unique_lock lock(mutex_);
  while (work.failed_sources < work.sources.size()) {
    const std::size_t number = work.failed_sources;
    Source& source = work.sources[number];
    lock.unlock();
    const Deadline confirm_by = Deadline::After(runtime_.Now(), kConfirmAfter);
    Result<BucketCopy> copy = copier_.Copy(
        {source.replica, ShardUid(work.shard.leader.info.shard()), work.shard.read_index}, task.run,
        packed());
    lock.lock();
    if (copy.ok()) {
      source.unconfirmed.push_back(*std::move(copy));
      source.confirm_by = std::min(source.confirm_by, confirm_by);
      const bool due = work.runs.empty() || source.unconfirmed.size() >= kMaxUnconfirmed ||
                       source.confirm_by.Passed(runtime_.Now());
      lock.unlock();
      if (due) Confirm(work, number);
      return;
    }
    if (ConcernsOnlyTheBucket(copy.status())) return NoteFailure(copy.status());
    FailSource(work, number, copy.status());
  }
}

void Collector::CopyStripe(const Stripe& stripe) {
  const Result<BucketCopy> copy = CopyAndConfirm(stripe);
  const std::scoped_lock lock(mutex_);
  if (!copy.ok()) {
    for (const ShardRun& one : stripe) shards_[one.shard].runs.push_back(one.run);
    return;
  }
  if (index_failure_.ok()) index_failure_ = index_.Add(*copy);
  for (const ShardRun& one : stripe) {
    gaps_.uncompared_shards.merge(shards_[one.shard].shard.uncompared_shards);
  }
  copier_.SetFraction(index_.coverage().fraction());
}

Result<BucketCopy> Collector::CopyAndConfirm(const Stripe& stripe) {
  std::map<std::size_t, Source*> chosen;
  std::map<std::size_t, BucketCopier::Source> sources;
  std::unique_lock lock(mutex_);
  for (const ShardRun& one : stripe) {
    ShardWork& work = shards_[one.shard];
    if (work.failed_sources == work.sources.size()) {
      return Unavailable(Reason::kNone, "every replica of a shard has failed");
    }
    Source& source = work.sources[work.failed_sources];
    if (!chosen.emplace(one.shard, &source).second) continue;
    sources[one.shard] = {source.replica, ShardUid(work.shard.leader.info.shard()),
                          work.shard.read_index};
  }
  lock.unlock();
  ETALON_ASSIGN_OR_RETURN(BucketCopy copy,
                          copier_.CopyStripe(sources, stripe, index_.bucket_count()));
  lock.lock();
  for (const auto& [shard, source] : chosen) {
    const bool has_read_index = source->has_read_index;
    lock.unlock();
    ETALON_RETURN_IF_ERROR(CheckNoRollback(shards_[shard].shard, source->replica, has_read_index));
    lock.lock();
    source->has_read_index = true;
  }
  return copy;
}

void Collector::Confirm(ShardWork& work, std::size_t source) {
  Source& from = work.sources[source];
  std::unique_lock lock(mutex_);
  const std::vector<BucketCopy> copies = std::exchange(from.unconfirmed, {});
  if (copies.empty()) return;
  from.confirm_by = Deadline::Never();
  const bool has_read_index = from.has_read_index;
  lock.unlock();
  const Status checked = CheckNoRollback(work.shard, from.replica, has_read_index);
  lock.lock();
  if (!checked.ok()) {
    for (const BucketCopy& copy : copies) work.runs.push_back({copy.bucket, copy.count});
    return FailSource(work, source, checked);
  }
  from.has_read_index = true;
  for (const BucketCopy& copy : copies) {
    if (index_failure_.ok()) index_failure_ = index_.Add(copy);
  }
  gaps_.uncompared_shards.merge(work.shard.uncompared_shards);
  copier_.SetFraction(index_.coverage().fraction());
}

// A replica can pass the read index with other entries than the leader's: after a restart on an
// older volume, or after a forced recovery, which raises the term.
Status Collector::CheckNoRollback(const SurveyedShard& shard, const v1::ReplicaInfo& replica,
                                  bool has_read_index) {
  ETALON_ASSIGN_OR_RETURN(const v1::InfoResponse info, finder_.Ask(replica));
  if (std::chrono::milliseconds(info.uptime_millis()) < runtime_.Now() - shard.requested) {
    return Unavailable(Reason::kNone, replica.name() + " has restarted");
  }
  if (!has_read_index && info.term() != shard.leader.info.term()) {
    return Unavailable(Reason::kNone, replica.name() + " is in a new term");
  }
  if (std::ranges::count(finder_.topology()->removed_shards(), info.shard()) > 0) {
    return Unavailable(Reason::kNoSuchReplicaset, info.shard_name() + " was removed");
  }
  return OkStatus();
}

void Collector::FailSource(ShardWork& work, std::size_t source, const Status& failure) {
  work.failed_sources = std::max(work.failed_sources, source + 1);
  round_end_ = std::min(round_end_, Deadline::After(runtime_.Now(), kRetryReplicasAfter));
  // The failure of one replica does not matter while another one may succeed.
  if (source + 1 == work.sources.size()) NoteFailure(failure);
}

// A shard that has left the topology explains nothing, and neither does a bucket that has moved.
void Collector::NoteFailure(const Status& failure) {
  if (failure.reason() == Reason::kNoSuchReplicaset || IsPermanent(failure_)) return;
  if (failure_.ok() || !ConcernsOnlyTheBucket(failure)) failure_ = failure;
}

}  // namespace etalon::backup
