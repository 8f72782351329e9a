#include "operator/plan/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/plan/planner.h"
#include "operator/plan/problems.h"

namespace etalon::controller {

PlanOutput Plan(const CollectionSpec& spec, const Observed& observed, SteadyTime now) {
  return Planner(spec, observed, now).Run();
}

Planner::Planner(const CollectionSpec& spec, const Observed& observed, SteadyTime now)
    : spec_(spec),
      seen_(observed),
      now_(now),
      view_(spec, observed),
      format_(PlanFormat(spec, observed, view_)),
      restore_(PlanRestore(spec, observed, view_, format_, now)),
      functions_(PlanFunctions(spec, observed, view_, format_, restore_)) {}

PlanOutput Planner::Run() {
  const auto need = [this](bool known, const std::string& why, std::string_view what) {
    if (!known)
      refused_.push_back(fmt::format(
          "{} cannot be read ({}); changes are suspended until it is readable", what, why));
  };
  need(seen_.topologies.known(), seen_.topologies.why(), "the list of topologies");
  need(seen_.settings.known(), seen_.settings.why(), "the list of settings");
  need(seen_.forms.known(), seen_.forms.why(), "the record of shard bootstraps");
  need(seen_.doomed.known(), seen_.doomed.why(), "the record of deletions");
  need(seen_.storages.known(), seen_.storages.why(), "the list of storages");
  need(seen_.routers.known(), seen_.routers.why(), "the list of routers");
  if (!seen_.collection) refused_.push_back("the collection's ID is not known yet");
  const SecurityStatus* security = seen_.security.get();
  if (security != nullptr && !security->blocker.empty()) refused_.push_back(security->blocker);
  const v1::Topology* topology = view_.topology() != nullptr ? view_.topology() : view_.adopted();
  if (topology != nullptr && refused_.empty()) {
    if (topology->bucket_count() != spec_.bucket_count ||
        topology->shard_by().field() != spec_.shard_by_field ||
        topology->shard_by().type() != spec_.key_type ||
        topology->shard_by().hash() != spec_.hash || topology->collection_name() != spec_.name) {
      refused_.push_back(fmt::format(
          "name, bucketCount and shardBy are fixed at creation, and the manifest differs from the "
          "existing collection ({}, {} buckets, {} {} by {}): {}",
          topology->collection_name(), topology->bucket_count(),
          v1::KeyType_Name(topology->shard_by().type()), topology->shard_by().field(),
          v1::HashFunction_Name(topology->shard_by().hash()),
          view_.topology() != nullptr ? "revert the change"
                                      : "recreate the ShardedCollection with these values"));
    }
  }
  if (refused_.empty()) {
    if (!spec_.paused) actions_ = format_.actions;
    if (!format_.rejection.empty()) refused_.push_back(format_.rejection);
    if (format_.wait) waits_.push_back(*format_.wait);
  }
  if (view_.topology() == nullptr && refused_.empty()) {
    if (spec_.adopt && spec_.adopt != seen_.collection) {
      if (!spec_.paused) Do(Adopt{spec_.adopt});
      refused_.push_back(fmt::format("collection {} is being adopted", ToHex(spec_.adopt.value())));
    } else if (!view_.foreign().empty()) {
      for (const std::string& sentence : view_.foreign()) refused_.push_back(sentence);
      refused_.push_back(
          "volumes of another collection are never modified; to adopt them, set the annotation "
          "etalon.dev/adopt: <collection ID>");
    }
  }
  if (view_.unrecorded() != nullptr && refused_.empty()) {
    // It may name shards of which nothing else is on record.
    if (!spec_.paused) Do(CreateTopology{*view_.unrecorded()});
    refused_.push_back(
        fmt::format("the operator's records are older than the collection, possibly restored from "
                    "a backup; recovering topology {} first",
                    view_.unrecorded()->version()));
  }
  for (const std::string& sentence : view_.foreign()) {
    WaitFor("foreign " + sentence, sentence, "",
            "restore the correct volume; this one will not be modified");
  }
  if (refused_.empty()) {
    ChooseVictims();
    SurveySplits();
    if (!spec_.paused) {
      StartStorages();
      StopStrays();
      PlanTopology();
      PlanSettings();
      PlanRouters();
      PlanForms();
      SpreadAddresses();
      SpreadTopology();
      SpreadSettings();
      PlanDeclarations();
      PlanMembers();
      PlanSplits();
      RetireVictims();
      DeleteRemoved();
      RollStorages();
      PlanLeaderZones();
      if (functions_.action) Do(*functions_.action);
      if (functions_.wait) waits_.push_back(*functions_.wait);
      actions_.insert(actions_.end(), restore_.actions.begin(), restore_.actions.end());
      if (restore_.wait) waits_.push_back(*restore_.wait);
      wake_at_ = std::min(wake_at_, restore_.wake_at);
      if (security != nullptr && security->users_pending) {
        WaitFor("user secrets", "waiting for the users' Secrets to be up to date", "",
                "see the Secure condition");
      }
    }
  }
  problems_ = FindProblems(spec_, seen_, view_);
  if (restore_.problem) problems_.push_back(*restore_.problem);
  // Nothing else tells the operator when a pending problem has lasted too long, or has ended.
  if (std::any_of(problems_.begin(), problems_.end(),
                  [](const Problem& p) { return p.severity == Problem::kPending; })) {
    wake_at_ = std::min(wake_at_, now_ + std::chrono::seconds(1));
  }
  PlanOutput out;
  if (refused_.empty() && security != nullptr && (spec_.security || security->mounted)) {
    ReplicasByShard& replicas = out.replicas.emplace();
    for (const ShardView& shard : view_.shards()) {
      for (const ReplicaView& replica : shard.replicas) replicas[shard.name].insert(replica.name);
    }
  }
  MakeReport();
  out.actions = std::move(actions_);
  out.wake_at = wake_at_;
  out.report = std::move(report_);
  return out;
}

void Planner::WaitFor(std::string key, std::string what, std::string left, std::string next) {
  if (!wait_keys_.insert(key).second) return;
  waits_.push_back({std::move(key), std::move(what), std::move(left), std::move(next), now_});
}

std::uint32_t Planner::WantedRouters() const {
  const bool scaled_by_others =
      spec_.routers_autoscaled && seen_.fleet && seen_.fleet->version != 0;
  return scaled_by_others ? seen_.fleet->replicas : spec_.routers;
}

bool Planner::Rebalances() const {
  return spec_.rebalancing.mode != RebalancingMode::kDisabled && view_.settings() != nullptr &&
         view_.settings()->rebalancer() != 0;
}

}  // namespace etalon::controller
