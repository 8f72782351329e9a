// etalonctl purge (docs/internals/purge.md).
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "ctl/commands.h"

namespace etalon::ctl {
namespace {

constexpr Duration kFirstPurgePause = std::chrono::milliseconds(50);
constexpr Duration kLongestPurgePause = std::chrono::seconds(2);
constexpr Duration kReportPurgeEvery = std::chrono::seconds(10);

// The result of asking every replica once.
struct PurgeRound {
  std::vector<std::string> done;
  std::map<std::string, std::string> pending;  // What each of the others is doing.
  bool progressed = false;
};

// One of the two passes over the collection. The first asks only the leaders.
class PurgePass {
 public:
  PurgePass(Target& target, std::optional<std::uint64_t> routing_value, bool state_only)
      : target_(target) {
    Begin();
    request_.set_state_only(state_only);
    if (routing_value) request_.set_routing_value(*routing_value);
  }

  // Fails only if asking again cannot help.
  Result<PurgeRound> Poll() {
    // Replicas come and go while a purge runs.
    ETALON_RETURN_IF_ERROR(target_.Refresh());
    ETALON_RETURN_IF_ERROR(target_.Observe());
    if (target_.replicas().empty()) {
      return Unavailable(Reason::kNone, "the collection has no replicas to purge");
    }
    PurgeRound round;
    for (const Replica& replica : target_.replicas()) {
      ETALON_RETURN_IF_ERROR(PollReplica(replica, &round));
    }
    // An unreachable replica does not keep the others from starting the second pass.
    if (request_.state_only() && std::ranges::all_of(target_.Shards(), [&](const auto& shard) {
          return settled_.contains(shard);
        })) {
      round.pending.clear();
      RepeatIfBucketsMoved(&round);
    }
    return round;
  }

 private:
  void Begin() {
    std::random_device random;
    request_.set_purge(std::uint64_t{random()} << 32U | random());
    indexes_.clear();
    settled_.clear();
    buckets_.clear();
  }

  // A transfer can take a stored result to a shard that has already finished.
  void RepeatIfBucketsMoved(PurgeRound* round) {
    bool moved = false;
    for (const std::string& shard : target_.Shards()) {
      const Result<std::string> buckets = BucketsOf(shard);
      if (!buckets.ok()) {
        round->pending[shard] = "cannot list its buckets: " + buckets.status().message();
      } else if (*buckets != buckets_[shard]) {
        round->pending[shard] = "is waiting for its buckets to stop moving";
        moved = true;
      }
    }
    if (moved) Begin();
  }

  // The states and epochs of the shard's buckets that the purge concerns, for comparison.
  Result<std::string> BucketsOf(const std::string& shard) {
    ETALON_ASSIGN_OR_RETURN(const Replica* leader, target_.Leader(shard));
    const std::uint64_t count = leader->info->modulus() >> leader->info->level();
    std::string rows;
    v1::BucketsInfoRequest request;
    request.set_linearizable(true);
    for (std::uint64_t next = 0; next < leader->info->modulus();) {
      request.set_history_from(static_cast<std::uint32_t>(next));
      Result<v1::BucketsInfoResponse> page = v1::BucketsInfoResponse();
      ETALON_RETURN_IF_ERROR(target_.connections()->CallStorage(*leader, [&](auto& storage) {
        page = storage.BucketsInfo(request, target_.timeout());
        return page.status();
      }));
      for (const v1::BucketDetail& detail : page->buckets()) {
        const v1::Row& row = detail.row();
        const bool gone = row.status() == v1::BUCKET_NONE || row.status() == v1::BUCKET_SENT ||
                          row.status() == v1::BUCKET_GARBAGE;
        const bool concerned = !request_.has_routing_value() ||
                               row.bucket() % count == request_.routing_value() % count;
        if (concerned && !gone) rows += row.SerializeAsString();
      }
      // A version that does not page this way cannot purge either, and says so when it is asked.
      if (page->next_bucket() <= next) break;
      next = page->next_bucket();
    }
    return rows;
  }

  Status PollReplica(const Replica& replica, PurgeRound* round) {
    if (!replica.info) {
      round->pending[replica.name] =
          replica.error.empty() ? "is unreachable" : "is unreachable: " + replica.error;
      return OkStatus();
    }
    const Result<const Replica*> leader = target_.Leader(replica.shard);
    const bool leads = leader.ok() && *leader == &replica;
    if (request_.state_only() && (settled_.contains(replica.shard) || (leader.ok() && !leads))) {
      return OkStatus();
    }
    if (leads) {
      for (const v1::MemberInfo& member : replica.info->members()) {
        if (!target_.Find(member.name()).ok()) round->pending[member.name()] = "is unreachable";
      }
    }
    const Result<v1::PurgeResponse> response = Ask(replica);
    if (!response.ok()) return NoteFailure(replica, response.status(), round);
    round->progressed |= seen_.emplace(replica.name, response->waiting_for()).second;
    if (response->done()) {
      round->done.push_back(replica.name);
      settled_.insert(replica.shard);
    } else {
      round->pending[replica.name] = "is waiting for " + response->waiting_for();
    }
    return OkStatus();
  }

  static Status NoteFailure(const Replica& replica, const Status& failure, PurgeRound* round) {
    if (failure.code() == Code::kUnimplemented) {
      return FailedPrecondition(Reason::kNone, replica.name + " runs version " +
                                                   replica.info->version() +
                                                   ", which cannot purge; upgrade it first");
    }
    if (IsSecurityFailure(failure) || failure.code() == Code::kPermissionDenied) return failure;
    round->pending[replica.name] = "cannot purge now: " + failure.message();
    return OkStatus();
  }

  Result<v1::PurgeResponse> Ask(const Replica& replica) {
    v1::PurgeRequest request = request_;
    request.set_shard(replica.info->shard());
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t index, IndexOf(replica.shard));
    request.set_min_index(index);
    if (request_.state_only() && !buckets_.contains(replica.shard)) {
      ETALON_ASSIGN_OR_RETURN(std::string buckets, BucketsOf(replica.shard));
      buckets_[replica.shard] = std::move(buckets);
    }
    Result<v1::PurgeResponse> response = v1::PurgeResponse();
    ETALON_RETURN_IF_ERROR(target_.connections()->CallStorage(replica, [&](auto& storage) {
      response = storage.Purge(request, target_.timeout());
      return response.status();
    }));
    return response;
  }

  // An index that covers every delete that the shard had acknowledged when the pass began.
  Result<std::uint64_t> IndexOf(const std::string& shard) {
    if (const auto known = indexes_.find(shard); known != indexes_.end()) return known->second;
    ETALON_ASSIGN_OR_RETURN(const Replica* leader, target_.Leader(shard));
    v1::ReadIndexRequest request;
    request.set_shard(leader->info->shard());
    ETALON_RETURN_IF_ERROR(target_.connections()->CallStorage(*leader, [&](auto& storage) {
      const auto response = storage.ReadIndex(request, target_.timeout());
      if (response.ok()) indexes_[shard] = response->index();
      return response.status();
    }));
    return indexes_.at(shard);
  }

  Target& target_;
  v1::PurgeRequest request_;
  std::map<std::string, std::uint64_t> indexes_;        // By shard.
  std::map<std::string, std::string> buckets_;          // Of each shard before it was first asked.
  std::set<std::string> settled_;                       // Shards in which a replica has finished.
  std::set<std::pair<std::string, std::string>> seen_;  // What each replica has waited for.
};

std::string DescribePending(const PurgeRound& round) {
  std::string text;
  for (const auto& [name, state] : round.pending) {
    text += fmt::format("{}{} {}", text.empty() ? "" : "; ", name, state);
  }
  return text;
}

// Returns the last round, which has pending replicas if nothing has progressed for `wait`.
Result<PurgeRound> RunPurgePass(PurgePass pass, Duration wait, int rounds_to_agree) {
  using Clock = std::chrono::steady_clock;
  Clock::time_point progressed_at = Clock::now();
  Clock::time_point reported_at = progressed_at;
  int agreeing = 0;
  for (Duration pause = kFirstPurgePause;; pause = std::min(pause * 3 / 2, kLongestPurgePause)) {
    ETALON_ASSIGN_OR_RETURN(PurgeRound round, pass.Poll());
    agreeing = round.pending.empty() ? agreeing + 1 : 0;
    if (agreeing == rounds_to_agree) return round;
    if (agreeing != 0) continue;
    const Clock::time_point now = Clock::now();
    if (round.progressed) progressed_at = now;
    if (now - progressed_at >= wait) return round;
    if (now - reported_at >= kReportPurgeEvery) {
      reported_at = now;
      fmt::print(stderr, "etalonctl: {}\n", DescribePending(round));
    }
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace

Status Purge(Target& target, Format format, const std::optional<v1::Target>& key, Duration wait) {
  std::optional<std::uint64_t> routing_value;
  if (key) {
    if (key->has_bucket()) return InvalidArgument("purge needs a sharding key, not a bucket");
    ETALON_RETURN_IF_ERROR(target.Connect());
    ETALON_ASSIGN_OR_RETURN(const auto place, target.BucketOf(*key));
    routing_value = place.routing_value();
  }
  ETALON_ASSIGN_OR_RETURN(PurgeRound round,
                          RunPurgePass({target, routing_value, /*state_only=*/true}, wait, 1));
  if (round.pending.empty()) {
    // A replica that has finished may then receive a snapshot from one that has not.
    ETALON_ASSIGN_OR_RETURN(round,
                            RunPurgePass({target, routing_value, /*state_only=*/false}, wait, 2));
  } else {
    round.done.clear();
  }
  const nlohmann::json result = {{"purged", round.done}, {"pending", round.pending}};
  if (round.pending.empty()) {
    PrintResult(format, "Purged the files of " + Count(round.done.size(), "replica"), result);
    return OkStatus();
  }
  if (format == Format::kJson) PrintJson(result);
  return Unavailable(Reason::kNone,
                     "the purge is incomplete, and is safe to repeat: " + DescribePending(round));
}

}  // namespace etalon::ctl
