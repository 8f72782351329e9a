#include "ctl/recovery/target_cluster.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "common/recovery_terms.h"
#include "env/posix/clock.h"
#include "proto/lost_majority.h"
#include "proto/wire.h"
#include "repair/survey.h"

namespace etalon::ctl {
namespace {

// Copies on other shards must not be judged by a history that may yet be discarded.
Status CheckSingleHistory(const Target& target, const Replica& leader) {
  const Term term(leader.info->term());
  for (const Replica& other : target.replicas()) {
    if (other.shard != leader.shard || !other.info || !other.info->formed()) continue;
    const Term theirs(other.info->term());
    if (RecoveryLiesBetween(theirs, term)) continue;
    if (RecoveryLiesBetween(term, theirs) || HasAlert(*other.info, AlertCode::kDiverged)) {
      return Unavailable(
          Reason::kMissingMaster,
          other.name + " has diverged from its leader; recover it or replace its volume first");
    }
  }
  return OkStatus();
}

// A new shard has empty volumes too.
bool HasBeenInService(const Target& target, const std::string& shard) {
  for (const auto& entry : target.OperatorStatus().value("shards", nlohmann::json::array())) {
    if (entry.value("name", "") == shard) return entry.value("state", "Creating") != "Creating";
  }
  return false;
}

// It is an IsLostShard failure only if all replicas respond, and show that no election can succeed.
Status WhyNoLeader(const Target& target, const std::string& shard) {
  Status unknown = Unavailable(Reason::kMissingMaster, "it has no leader; see 'etalonctl status'");
  std::vector<v1::InfoResponse> replicas;
  for (const Replica& replica : target.replicas()) {
    if (replica.shard != shard) continue;
    if (!replica.info) return unknown;
    replicas.push_back(*replica.info);
  }
  const auto isolated = [](const v1::InfoResponse& info) { return info.integrity().isolated(); };
  if (!replicas.empty() && std::ranges::all_of(replicas, isolated)) {
    return Unavailable(Reason::kUnformed,
                       "it is isolated. Salvage it, and run 'etalonctl abandon " + shard + "'");
  }
  if (HasLostMajority(replicas)) {
    return Unavailable(Reason::kUnformed,
                       "it has lost a majority of its volumes. Restore one, or run 'etalonctl "
                       "recover' on a surviving replica");
  }
  if (std::ranges::any_of(replicas, &v1::InfoResponse::formed)) return unknown;
  if (replicas.empty() || !HasBeenInService(target, shard)) return unknown;
  return Unavailable(
      Reason::kUnformed,
      "all of its volumes are empty. Restore one, or run 'etalonctl abandon " + shard + "'");
}

}  // namespace

Result<std::vector<ShardUid>> TargetCluster::ListShards() {
  if (outdated_) {
    ETALON_RETURN_IF_ERROR(target_.Refresh());
    // The leader that the operator has named may lead a history that a recovery has abandoned.
    ETALON_RETURN_IF_ERROR(target_.Observe());
    outdated_ = false;
  }
  std::vector<ShardUid> shards;
  for (const Replica& replica : target_.replicas()) {
    if (replica.info && replica.info->formed()) shards.emplace_back(replica.info->shard());
  }
  // The storages that respond may be on old volumes, and know nothing of a shard that is down.
  for (const auto& shard : target_.OperatorStatus().value("shards", nlohmann::json::array())) {
    const std::string state = shard.value("state", "");
    const ShardUid uid(FromHex(shard.value("uid", "")));
    if (uid && state != "Creating" && state != "Removed") shards.push_back(uid);
  }
  for (const Router& router : target_.routers()) {
    if (!router.info) continue;
    for (const v1::ShardRoute& shard : router.info->shards()) shards.emplace_back(shard.uid());
  }
  return shards;
}

v1::AdminResponse TargetCluster::CallLeader(ShardUid shard, const v1::AdminRequest& request) {
  v1::AdminResponse response;
  if (const Status status = Send(shard, request, &response); !status.ok()) {
    *response.mutable_status() = ToProto(status);
    outdated_ = true;
  }
  return response;
}

Status TargetCluster::Send(ShardUid shard, const v1::AdminRequest& request,
                           v1::AdminResponse* response) {
  const std::string name = target_.NameOf(shard.value());
  const Result<const Replica*> leader = target_.Leader(name);
  if (!leader.ok()) return WhyNoLeader(target_, name);
  ETALON_RETURN_IF_ERROR(CheckSingleHistory(target_, **leader));
  ETALON_ASSIGN_OR_RETURN(const auto storage, target_.storage(**leader));
  const Duration timeout = target_.timeout();
  if (request.has_release_quarantine())
    return storage->ReleaseQuarantine(request.release_quarantine(), timeout);
  if (request.has_restore()) return storage->Restore(request.restore(), timeout).status();
  if (request.has_info()) {
    ETALON_ASSIGN_OR_RETURN(*response->mutable_info(), storage->Info(timeout, request.info()));
    return OkStatus();
  }
  ETALON_ASSIGN_OR_RETURN(*response->mutable_buckets_info(),
                          storage->BucketsInfo(request.buckets_info(), timeout));
  return OkStatus();
}

SteadyTime TargetCluster::Now() { return PosixClock().Now(); }

void TargetCluster::Sleep(Duration duration) {
  std::this_thread::sleep_for(duration);
  outdated_ = true;
}

}  // namespace etalon::ctl
