#include "sim/scenarios/whole_user.h"

#include <algorithm>
#include <utility>

#include "proto/format.h"

namespace etalon::sim {

namespace {

constexpr char kMissing[] = "missing";
constexpr std::uint64_t kMostShards = 4;

Json Rebalancing(Random& random) {
  Json out = {{"maxSendingPerShard", 1 + random.Below(4)},
              {"maxReceivingPerShard", 1 + random.Below(8)},
              {"maxFreezeMilliseconds", 1 + random.Below(20)},
              {"mode", "Automatic"},
              {"shard", nullptr}};
  if (random.Chance(1, 4)) out["mode"] = "Disabled";
  if (random.Chance(1, 4)) {
    out["mode"] = "Manual";
    out["shard"] = "shard-" + std::to_string(random.Below(3));
  }
  return out;
}

}  // namespace

Json User::FirstSpec(Random& random, Weather weather) {
  const std::uint64_t shards = 1 + random.Below(3);
  const bool classic = random.Chance(1, 4);  // one bucket a shard: more shards double the modulus
  const bool single = weather == Weather::kRough && random.Chance(1, 3);
  Json spec = {
      {"version", "0.4.0"},
      {"shardNum", shards},
      {"bucketCount", classic ? shards : 12 + random.Below(49)},
      {"replicasPerShard", single ? 1 : 3},
      {"shardBy", {{"field", "id"}, {"type", "String"}, {"hash", "Crc32"}}},
      {"spaces",
       {{{"name", "rows"}}, {{"name", "other"}}, {{"name", "customers"}}, {{"name", "accounts"}}}},
      {"router", {{"replicas", 2}}}};
  if (random.Chance(1, 2)) spec["maxFormat"] = kFirstFormat;
  return spec;
}

User::User(KubeWorld& kube, Json spec, Weather weather) : kube_(kube), spec_(std::move(spec)) {
  kube_.SetMissingImages({kMissing});
  kube_.Make(kName, spec_);
  const auto scale = [this](Random& random) { Say({{"shardNum", 1 + random.Below(kMostShards)}}); };
  changes_ = {
      {"scale", scale},
      {"scale", scale},
      {"scale", scale},
      {"weigh",
       [this](Random& random) {
         Json shards = Json::array();
         for (int i = 0; i < 6; ++i) {
           if (!random.Chance(1, 3)) continue;
           constexpr const char* kPolicies[] = {"Balanced", "Balanced", "Balanced", "Locked",
                                                "Draining"};
           shards.push_back({{"name", "shard-" + std::to_string(i)},
                             {"weight", random.Below(4) * 100},
                             {"policy", kPolicies[random.Below(std::size(kPolicies))]}});
         }
         Say({{"shards", shards}});
       }},
      {"storage image",
       [this](Random& random) {
         Say({{"storage", {{"image", AnyImage(random)}}}});
       }},
      {"router image",
       [this](Random& random) {
         Say({{"router", {{"image", AnyImage(random)}}}});
       }},
      {"routers",
       [this](Random& random) {
         Say({{"router",
               {{"replicas", 2 + random.Below(2)},
                {"configUpdate", random.Chance(1, 2) ? "Live" : "Rolling"}}}});
       }},
      {"rebalancing",
       [this](Random& random) {
         constexpr const char* kStrategies[] = {"Automatic", "Split", "Weights"};
         Say({{"rebalancing", Rebalancing(random)},
              {"resharding", {{"strategy", kStrategies[random.Below(3)]}}}});
       }},
      {"leader zone",
       [this](Random& random) {
         constexpr const char* kZones[] = {"zone-a", "zone-b", "nowhere"};
         Say({{"zones", {{"leader", kZones[random.Below(3)]}}}});
       }},
      {"space",
       [this](Random&) {
         Json spaces = spec_["spaces"];
         spaces.push_back({{"name", "space-" + std::to_string(++spaces_)}});
         Say({{"spaces", spaces}});
       }},
      {"retention",
       [this](Random& random) {
         const auto any = [&random] { return random.Chance(1, 2) ? "Delete" : "Retain"; };
         Json retention = {{"whenScaled", any()}};
         retention["whenDeleted"] = any();
         Say({{"storage", {{"volumeRetention", retention}}}});
       }},
      {"pause",
       [this](Random&) {
         Say({{"paused", !spec_.value("paused", false)}});
       }},
  };
  if (holds_format_back()) {
    const auto lift = [this](Random&) { Say({{"maxFormat", nullptr}}); };
    changes_.insert(changes_.end(), 2, {"lift maxFormat", lift});
  }
  if (weather == Weather::kCalm) return;
  changes_.push_back({"replicas", [this](Random&) {
                        Say({{"replicasPerShard", replicas() == 3 ? 1 : 3}});
                      }});
}

void User::Say(const Json& patch) {
  spec_.merge_patch(patch);
  kube_.Change(kName, {{"spec", patch}});
}

std::string User::AnyImage(Random& random) {
  return random.Chance(1, 3) ? kMissing : "image-" + std::to_string(++images_);
}

void User::MakeUpHisMind(Random& random) {
  Json shards = Json::array();
  for (std::uint64_t i = 0; i < kMostShards; ++i) {
    if (random.Chance(1, 3))
      shards.push_back({{"name", "shard-" + std::to_string(i)}, {"weight", 200}});
  }
  // A collection is not made with more shards than buckets; later it may have them.
  const Json made =
      kube_.Object(kName).value(Json::json_pointer("/status/topologyVersion"), Json(0));
  if (!made.is_number() || made == 0) {
    Say({{"shardNum", std::min(spec_["shardNum"].get<int>(), spec_["bucketCount"].get<int>())}});
  }
  Say({{"shards", shards},
       {"paused", nullptr},
       {"maxFormat", nullptr},
       {"storage", {{"image", "image-" + std::to_string(++images_)}}},
       {"router", {{"image", "image-" + std::to_string(images_)}}},
       {"rebalancing", nullptr},
       {"resharding", nullptr},
       {"zones", nullptr}});
  // All of it: a restored server may know less.
  kube_.Change(kName, {{"spec", spec_}});
}

void Pin(Collection& collection, Random& random) {
  const auto& shards = collection.shards();
  if (shards.empty()) return;
  const int shard = shards[random.Below(shards.size())];
  const auto leader = collection.LeaderOf(shard);
  if (!leader) return;
  const bucket::StateMachine& state = *collection.LeaderState(shard);
  v1::AdminRequest request;
  request.mutable_pin()->set_level(state.level());
  request.mutable_pin()->set_unpin(random.Chance(1, 3));
  for (const auto& [bucket, row] : state.rows()) {
    if (random.Chance(1, 4)) request.mutable_pin()->add_buckets(bucket);
  }
  collection.Admin(*leader, request, [](const v1::AdminResponse&) {});
}

std::string Unpin(Collection& collection) {
  std::string left;
  for (int shard : collection.shards()) {
    const auto leader = collection.LeaderOf(shard);
    if (!leader) return "no leader among " + collection.StoragesOf(shard).front() + " and others";
    const bucket::StateMachine& state = *collection.LeaderState(shard);
    if (state.counts().pinned() == 0) continue;
    left = *leader + " has pinned buckets";
    v1::AdminRequest request;
    request.mutable_pin()->set_level(state.level());
    request.mutable_pin()->set_unpin(true);
    for (const auto& [bucket, row] : state.rows()) {
      if (row.status == bucket::RowStatus::kPinned) request.mutable_pin()->add_buckets(bucket);
    }
    collection.Admin(*leader, request, [](const v1::AdminResponse&) {});
  }
  return left;
}

}  // namespace etalon::sim
