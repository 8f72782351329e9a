#include "backup/create/shard_survey.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <utility>

#include "backup/format/coverage.h"
#include "backup/retrier.h"

namespace etalon::backup {
namespace {

bool HasNoBuckets(const v1::ShardInfo& shard, const Result<SurveyedShard>& response) {
  if (response.ok()) {
    // The counts are encoded in no bytes exactly if all of them are zero.
    return response->buckets.empty() && response->leader.info.buckets().ByteSizeLong() == 0;
  }
  // A retired shard can stay for hours, for the readers of the change feed.
  if (shard.state() == v1::SHARD_DRAINING) return true;
  return shard.state() == v1::SHARD_CREATING && response.status().reason() == Reason::kUnformed;
}

// Whether a bucket that the shard does not serve now may be served soon.
bool HasUnsettledBuckets(const v1::InfoResponse& info) {
  const v1::BucketCounts& counts = info.buckets();
  return counts.sending() + counts.sent() + counts.receiving() + counts.quarantined() > 0 ||
         info.refill().has_partial();
}

struct ListedBucket {
  std::uint64_t first_place;
  BucketId bucket;
  std::uint32_t shard;  // An index into Survey::shards.
  bool dropped = false;
};

std::vector<ListedBucket> TakeBucketsInKeyOrder(std::vector<SurveyedShard>& shards,
                                                std::uint32_t bucket_count) {
  std::vector<ListedBucket> listed;
  for (std::uint32_t shard = 0; shard < shards.size(); ++shard) {
    for (const BucketId bucket : std::exchange(shards[shard].buckets, {})) {
      listed.push_back({FirstPlaceOf(bucket, bucket_count), bucket, shard});
    }
  }
  if (!std::ranges::is_sorted(listed, {}, &ListedBucket::first_place)) {
    std::ranges::stable_sort(listed, {}, &ListedBucket::first_place);
  }
  return listed;
}

}  // namespace

Survey ShardSurveyor::Run(Deadline deadline) {
  const auto stopped = [&] {
    return !runtime_.Interrupted().ok() || deadline.Passed(runtime_.Now());
  };
  ShardFinder::TopologyPtr topology;
  std::vector<Result<SurveyedShard>> responses;
  while (topology != finder_.topology()) {
    topology = finder_.topology();
    responses.assign(topology->shards_size(), Internal("the shard was not asked"));
    std::atomic<int> next = 0;
    runtime_.RunWorkers(workers_, [&] {
      for (int i = next++; i < topology->shards_size() && !stopped(); i = next++) {
        responses[i] = AskShard(topology->shards(i).uid());
      }
    });
    if (stopped()) return {};
  }

  Survey survey;
  survey.settled = true;
  std::vector<ComparisonGate::Shard> peers;
  std::vector<Status> unavailable;
  for (int i = 0; i < topology->shards_size(); ++i) {
    const v1::ShardInfo& shard = topology->shards(i);
    const bool empty = HasNoBuckets(shard, responses[i]);
    peers.push_back({shard.uid(), shard.name(), responses[i].ok(), empty});
    if (responses[i].ok()) {
      if (HasUnsettledBuckets(responses[i]->leader.info)) survey.settled = false;
      survey.shards.push_back(*std::move(responses[i]));
      continue;
    }
    (empty ? survey.failures : unavailable).push_back(responses[i].status());
    const Status failure = responses[i].status();
    const bool recoverable =
        failure.code() == Code::kFailedPrecondition && failure.reason() == Reason::kMissingMaster;
    if (!recoverable && failure.reason() != Reason::kUnformed) {
      survey.settled = false;
    } else if (!empty) {
      survey.lost_shard = shard.name();
      survey.recoverable = recoverable;
    }
  }
  gate_.Update(std::move(peers), runtime_.Now());
  DropOlderCopies(&survey);
  for (SurveyedShard& shard : survey.shards) {
    const v1::InfoResponse& info = shard.leader.info;
    if (info.buckets().quarantined() > 0) {
      survey.failures.insert(
          survey.failures.begin(),
          Unavailable(Reason::kQuarantined,
                      "no shard serves it, and " + info.shard_name() + " has quarantined buckets"));
    }
    if (shard.buckets.empty()) continue;
    if (auto waived = gate_.Admit(info.shard(), shard.compared); waived.ok()) {
      shard.uncompared_shards = *std::move(waived);
    } else {
      survey.failures.push_back(waived.status());
      if (waived.status().reason() != Reason::kMissingMaster) survey.settled = false;
      shard.buckets.clear();
    }
  }
  survey.failures.insert(survey.failures.end(), unavailable.begin(), unavailable.end());
  return survey;
}

Result<SurveyedShard> ShardSurveyor::AskShard(std::uint64_t uid) {
  ETALON_ASSIGN_OR_RETURN(Leader leader, finder_.FindLeader(uid));
  v1::ReadIndexRequest request;
  request.set_shard(uid);
  const SteadyTime requested = runtime_.Now();
  const auto index = storages_.ReadIndex(leader.replica, request, kControlTimeout);
  if (!index.ok()) return index.status().Annotate(leader.replica.name());
  SurveyedShard shard{std::move(leader), requested, LogIndex(index->index())};
  if (index->has_compared()) {
    shard.compared.emplace(index->compared().shards().begin(), index->compared().shards().end());
  }
  for (const v1::BucketRange& range : index->buckets()) {
    for (std::uint32_t number = range.first(); number <= range.last(); ++number) {
      shard.buckets.push_back({static_cast<std::uint8_t>(index->level()), number});
    }
  }
  return shard;
}

void ShardSurveyor::DropOlderCopies(Survey* survey) {
  std::vector<SurveyedShard>& shards = survey->shards;
  std::vector<ListedBucket> listed =
      TakeBucketsInKeyOrder(shards, finder_.topology()->bucket_count());
  std::vector<Status> errors(shards.size());
  // A shard that has failed is not asked again, because each attempt can take a timeout.
  const auto epoch_of = [&](const ListedBucket& copy) -> Result<Epoch> {
    ETALON_RETURN_IF_ERROR(errors[copy.shard]);
    Result<Epoch> epoch = EpochOf(shards[copy.shard], copy.bucket);
    errors[copy.shard] = epoch.status();
    return epoch;
  };
  Status undecided;
  for (auto a = listed.begin(); a != listed.end(); ++a) {
    const std::uint64_t end = a->first_place + PlacesIn(a->bucket);
    for (auto b = a + 1; b != listed.end() && b->first_place < end; ++b) {
      const Result<Epoch> of_a = epoch_of(*a);
      const Result<Epoch> of_b = epoch_of(*b);
      if (of_a.ok() && of_b.ok() && *of_a != *of_b) {
        (*of_a < *of_b ? a : b)->dropped = true;
        continue;
      }
      a->dropped = b->dropped = true;
      undecided = Unavailable(Reason::kNone, shards[a->shard].leader.info.shard_name() + " and " +
                                                 shards[b->shard].leader.info.shard_name() +
                                                 " both serve bucket " + ToString(b->bucket));
    }
    if (!a->dropped) shards[a->shard].buckets.push_back(a->bucket);
  }
  if (undecided.ok()) return;
  survey->failures.push_back(undecided);
  survey->settled = false;
}

Result<Epoch> ShardSurveyor::EpochOf(const SurveyedShard& shard, BucketId bucket) {
  ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
  v1::BucketsInfoRequest request;
  request.set_bucket(bucket.number);
  request.set_level(bucket.level);
  request.set_with_marks(true);
  ETALON_ASSIGN_OR_RETURN(const v1::BucketsInfoResponse response,
                          storages_.BucketsInfo(shard.leader.replica, request, kControlTimeout));
  // The history has the epoch even if the bucket has left meanwhile.
  Epoch epoch;
  for (const v1::BucketDetail& part : response.buckets()) {
    epoch = std::max(epoch, Epoch(part.marks().own()));
  }
  return epoch;
}

}  // namespace etalon::backup
