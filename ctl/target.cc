#include "ctl/target.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>

#include "common/address.h"
#include "common/check.h"
#include "env/posix/deployment.h"

namespace etalon::ctl {
namespace {

Status CheckRouterAddress(const std::string& address) {
  const Result<HostPort> split = SplitHostPort(address);
  if (split.ok() && split->port != 0 && split->host.find('/') == std::string::npos)
    return OkStatus();
  return InvalidArgument("--router must be HOST:PORT or [IPV6]:PORT, but it is '" + address + "'");
}

DeploymentId DeploymentOfTarget(const std::string& data_dir) {
  if (const auto given = DeploymentFromEnvironment()) return *given;
  // Without the operator's own records, the directory merely holds an endpoints.json.
  std::error_code error;
  if (!std::filesystem::exists(data_dir + "/collection.json", error)) return {};
  return DeploymentNamed(DeploymentNameOfDirectory(data_dir));
}

}  // namespace

nlohmann::json OperatorStatus(const std::string& data_dir) {
  if (data_dir.empty()) return nlohmann::json::object();
  std::ifstream in(data_dir + "/status.json");
  auto json = in ? nlohmann::json::parse(in, nullptr, false) : nlohmann::json();
  return json.is_object() ? json : nlohmann::json::object();
}

Result<Target> Target::Open(const std::string& data_dir, Duration timeout) {
  std::ifstream in(data_dir + "/endpoints.json");
  if (!in) {
    const auto errors = OperatorStatus(data_dir).value("manifestErrors", nlohmann::json::array());
    if (!errors.empty()) {
      return NotFound("the collection has not started, because the manifest is invalid: " +
                      errors[0].get<std::string>());
    }
    return NotFound(
        data_dir +
        "/endpoints.json does not exist; pass --router HOST:PORT or --data DIR, or start a "
        "collection with 'etalon-operator --platform local --manifest FILE --data DIR'");
  }
  const auto json = nlohmann::json::parse(in, nullptr, false);
  if (!json.is_object())
    return DataLoss(data_dir +
                    "/endpoints.json is corrupt; restart the operator to write it again");
  Target out;
  out.data_dir_ = data_dir;
  out.addressee_ = {CollectionId(FromHex(json.value("collectionID", ""))),
                    DeploymentOfTarget(data_dir)};
  out.timeout_ = timeout;
  for (const auto& s : json.value("storages", nlohmann::json::array())) {
    out.replicas_.push_back(
        {s.value("name", ""), s.value("shard", ""), s.value("address", ""), std::nullopt});
  }
  for (const auto& r : json.value("routers", nlohmann::json::array())) {
    out.routers_.push_back({r.value("name", ""), r.value("address", ""), std::nullopt});
  }
  return out;
}

Result<Target> Target::OpenRouters(const std::vector<std::string>& addresses, Duration timeout) {
  Target out;
  out.timeout_ = timeout;
  std::string all;
  for (const std::string& address : addresses) {
    ETALON_RETURN_IF_ERROR(CheckRouterAddress(address));
    out.routers_.push_back({address, address, std::nullopt});
    all += (all.empty() ? "" : ", ") + address;
  }
  out.ObserveRouters();
  const v1::RouterInfoResponse* newest = nullptr;
  for (const Router& router : out.routers_) {
    if (!router.info || router.info->topology_version() == 0) continue;
    if (newest != nullptr && newest->collection() != router.info->collection())
      return InvalidArgument("the routers at " + all + " belong to different collections");
    if (newest == nullptr || router.info->topology_version() > newest->topology_version())
      newest = &*router.info;
  }
  if (newest == nullptr) {
    return Unavailable(Reason::kUnreachableReplicaset,
                       "no router is ready at " + all + "; check the address and the port-forward");
  }
  out.addressee_ = {CollectionId(newest->collection()), DeploymentId(newest->deployment())};
  for (const v1::ShardRoute& shard : newest->shards()) {
    for (const v1::ReplicaHealth& replica : shard.replicas())
      out.replicas_.push_back({replica.name(), shard.name(), replica.address(), std::nullopt});
  }
  return out;
}

Status Target::Connect() {
  if (routers_.empty())
    return Unavailable(Reason::kNone, "the collection has no router; check spec.router.replicas");
  ObserveRouters();
  return OkStatus();
}

Status Target::RequireDataDir(const std::string& command) const {
  if (!data_dir_.empty()) return OkStatus();
  return InvalidArgument(command + " needs the manifest; pass --data DIR instead of --router");
}

rpc::StorageClient& Target::storage(const Replica& replica) {
  auto& client = storages_[replica.address];
  if (!client) {
    client = std::make_unique<rpc::StorageClient>(
        replica.address, Addressee{addressee_.collection, addressee_.deployment, replica.name});
  }
  return *client;
}

void Target::Observe() {
  std::vector<std::thread> threads;
  for (Replica& replica : replicas_) {
    rpc::StorageClient& client = storage(replica);
    threads.emplace_back([this, &client, &replica] {
      if (auto info = client.Info(timeout_); info.ok()) replica.info = *std::move(info);
    });
  }
  ObserveRouters();
  for (auto& thread : threads) thread.join();
}

void Target::ObserveRouters() {
  std::vector<std::thread> threads;
  threads.reserve(routers_.size());
  for (Router& router : routers_) {
    threads.emplace_back([this, &router] {
      rpc::RouterClient client(router.address, addressee_);
      if (auto info = client.Info(timeout_); info.ok()) router.info = *std::move(info);
    });
  }
  for (auto& thread : threads) thread.join();
}

std::vector<std::string> Target::Shards() const {
  std::set<std::string> names;
  for (const Replica& replica : replicas_) names.insert(replica.shard);
  return {names.begin(), names.end()};
}

Result<const Replica*> Target::Leader(const std::string& shard) const {
  const Replica* best = nullptr;
  bool known = false;
  for (const Replica& replica : replicas_) {
    if (replica.shard != shard) continue;
    known = true;
    if (!replica.info || !replica.info->leader()) continue;
    if (best == nullptr || replica.info->term() > best->info->term()) best = &replica;
  }
  if (!known) return Uid(shard).status();
  if (best == nullptr) {
    return Unavailable(
        Reason::kMissingMaster,
        shard + " has no leader; run 'etalonctl status' to see which replicas are reachable");
  }
  return best;
}

Result<const Replica*> Target::Find(const std::string& name) const {
  for (const Replica& replica : replicas_) {
    if (replica.name == name) return &replica;
  }
  std::string names;
  for (const Replica& replica : replicas_) names += (names.empty() ? "" : ", ") + replica.name;
  return NotFound("replica '" + name + "' does not exist; the replicas are " + names);
}

Result<std::uint64_t> Target::Uid(const std::string& shard) const {
  for (const Replica& replica : replicas_) {
    if (replica.shard == shard && replica.info && replica.info->shard() != 0)
      return replica.info->shard();
  }
  std::string names;
  for (const auto& name : Shards()) names += (names.empty() ? "" : ", ") + name;
  return NotFound("shard '" + shard + "' does not exist or is unreachable; the shards are " + names,
                  Reason::kNoSuchReplicaset);
}

std::string Target::NameOf(std::uint64_t uid) const {
  if (uid == 0) return "-";
  for (const Replica& replica : replicas_) {
    if (replica.info && replica.info->shard() == uid) return replica.shard;
  }
  return ToHex(uid);
}

Levels Target::levels() const {
  Levels out;
  for (const Replica& replica : replicas_) {
    if (!replica.info || !replica.info->formed()) continue;
    const auto level = static_cast<std::uint8_t>(replica.info->level());
    out.highest = std::max(out.highest, level);
    out.bucket_count = static_cast<std::uint32_t>(replica.info->modulus() >> level);
  }
  if (out.bucket_count != 0) return out;
  // Through a port-forward, only a router is reachable.
  for (const Router& router : routers_) {
    if (!router.info || router.info->bucket_count() == 0) continue;
    out.bucket_count = router.info->bucket_count();
    while ((std::uint64_t{out.bucket_count} << out.highest) < router.info->modulus()) ++out.highest;
  }
  return out;
}

Result<BucketId> Target::Bucket(const std::string& text) const {
  const Levels all = levels();
  if (all.bucket_count == 0) {
    return Unavailable(
        Reason::kUnreachableReplicaset,
        "the bucket count is unknown, because no storage is reachable; check 'etalonctl status'");
  }
  return ParseBucket(text, all);
}

std::uint64_t Target::Parts(const v1::InfoResponse& info) const {
  return std::uint64_t{1} << (levels().highest - info.level());
}

rpc::RouterClient& Target::router() {
  if (!router_) {
    auto it = std::find_if(routers_.begin(), routers_.end(),
                           [](const Router& r) { return r.info.has_value(); });
    if (it == routers_.end()) it = routers_.begin();
    ETALON_CHECK(it != routers_.end(), "Connect must succeed before a router is used");
    router_ = std::make_unique<rpc::RouterClient>(it->address, addressee_);
  }
  return *router_;
}

std::vector<std::string> Target::router_addresses() const {
  std::vector<std::string> out;
  for (const Router& router : routers_) out.push_back(router.address);
  return out;
}

}  // namespace etalon::ctl
