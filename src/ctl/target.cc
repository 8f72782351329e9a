#include "ctl/target.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "common/address.h"
#include "common/check.h"

namespace etalon::ctl {
namespace {

template <class T>
std::vector<T*> PointersTo(std::vector<T>& items) {
  std::vector<T*> pointers;
  pointers.reserve(items.size());
  for (T& item : items) pointers.push_back(&item);
  return pointers;
}

}  // namespace

bool IsRouterAddress(const std::string& address) {
  const Result<HostPort> split = SplitHostPort(address);
  return split.ok() && split->port != 0 && split->host.find('/') == std::string::npos;
}

Target::Target(std::unique_ptr<Platform> platform, Duration timeout, std::shared_ptr<Login> login,
               bool login_follows_status)
    : platform_(std::move(platform)),
      timeout_(timeout),
      login_(std::move(login)),
      login_follows_status_(login_follows_status) {
  if (login_follows_status_) login_->SetUse(SecretUseFor(OperatorStatus()));
  SetAddressee(platform_ ? platform_->addressee() : Addressee());
}

Result<Target> Target::OpenRouters(const std::vector<std::string>& addresses, Duration timeout,
                                   std::shared_ptr<Login> login) {
  Target out(nullptr, timeout, std::move(login), /*login_follows_status=*/false);
  for (const std::string& address : addresses) {
    if (!IsRouterAddress(address)) {
      return InvalidArgument("--router must be HOST:PORT or [IPV6]:PORT, but it is '" + address +
                             "'");
    }
    out.routers_.push_back({{address, address}});
  }
  ETALON_RETURN_IF_ERROR(out.List());
  return out;
}

void Target::SetAddressee(const Addressee& addressee) {
  addressee_ = addressee;
  connections_ = std::make_shared<Connections>(addressee, timeout_,
                                               platform_ ? platform_->kubectl() : nullptr, login_);
}

Status Target::List() {
  if (listed_) return OkStatus();
  if (platform_) {
    ETALON_ASSIGN_OR_RETURN(Processes processes, platform_->ListProcesses());
    replicas_ = std::move(processes.replicas);
    routers_ = std::move(processes.routers);
  } else {
    ETALON_RETURN_IF_ERROR(ListThroughRouters());
  }
  listed_ = true;
  return OkStatus();
}

Status Target::ListThroughRouters() {
  ETALON_RETURN_IF_ERROR(connections_->Observe({}, PointersTo(routers_)));
  std::string all;
  for (const Router& router : routers_) all += (all.empty() ? "" : ", ") + router.address;
  const v1::RouterInfoResponse* newest = nullptr;
  for (const Router& router : routers_) {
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
  if (!addressee_.collection)
    SetAddressee({CollectionId(newest->collection()), DeploymentId(newest->deployment())});
  replicas_.clear();
  for (const v1::ShardRoute& shard : newest->shards()) {
    for (const v1::ReplicaHealth& replica : shard.replicas())
      replicas_.push_back({{replica.name(), replica.address()}, shard.name()});
  }
  return OkStatus();
}

Status Target::Refresh() {
  listed_ = false;
  if (!platform_) return OkStatus();
  ETALON_RETURN_IF_ERROR(platform_->Refresh());
  if (login_follows_status_) login_->SetUse(SecretUseFor(OperatorStatus()));
  const CollectionId now = platform_->addressee().collection;
  if (!addressee_.collection || !now || now == addressee_.collection) return OkStatus();
  return FailedPrecondition(Reason::kNone,
                            "the collection has been replaced by another one of the same name");
}

Status Target::Connect() {
  if (RouterTunnel* tunnel = connections_->tunnel()) return ConnectThroughTunnel(*tunnel);
  ETALON_RETURN_IF_ERROR(List());
  if (routers_.empty())
    return Unavailable(Reason::kNone,
                       "the collection has no router; check spec.router.replicas, and the "
                       "conditions in 'etalonctl status'");
  ETALON_RETURN_IF_ERROR(connections_->Observe({}, PointersTo(routers_)));
  return UpdateRouterCredentials();
}

Status Target::ConnectThroughTunnel(RouterTunnel& tunnel) {
  ETALON_RETURN_IF_ERROR(UpdateRouterCredentials());
  ETALON_ASSIGN_OR_RETURN(tunnel_address_, tunnel.Open());
  listed_ = false;
  routers_.assign(1, Router{{platform_->kubectl()->collection(), tunnel_address_}});
  auto info = router().Info(timeout_);
  if (IsSecurityFailure(info.status()) && login_->Recheck(router_credentials_)) {
    ETALON_RETURN_IF_ERROR(UpdateRouterCredentials());
    info = router().Info(timeout_);
  }
  if (IsSecurityFailure(info.status())) return info.status();
  if (info.ok()) routers_[0].info = *std::move(info);
  return OkStatus();
}

Status Target::UpdateRouterCredentials() {
  ETALON_ASSIGN_OR_RETURN(security::SharedCredentials credentials, login_->Current());
  if (credentials != router_credentials_) router_.reset();
  router_credentials_ = std::move(credentials);
  return OkStatus();
}

Status Target::ObserveAsAdmin(const std::vector<Replica*>& replicas,
                              const std::vector<Router*>& routers) {
  Status status = connections_->Observe(replicas, routers);
  if (status.code() != Code::kUnauthenticated) return status;
  ETALON_ASSIGN_OR_RETURN(const security::SharedCredentials credentials, login_->Current());
  if (!credentials) return status;
  // Storages know only the admin users, so they take any other for a wrong credential.
  if (routers.empty()) ETALON_RETURN_IF_ERROR(connections_->Observe({}, PointersTo(routers_)));
  if (std::ranges::none_of(routers_, [](const Router& r) { return r.info.has_value(); }))
    return status;
  return {Code::kPermissionDenied, Reason::kNone,
          "this command needs an admin user; the routers accept the Secret " + login_->name() +
              ", but the storages do not"};
}

Result<Platform*> Target::RequirePlatform(const std::string& command) const {
  if (platform_) return platform_.get();
  return InvalidArgument(
      command + " needs the manifest; pass --data DIR or --collection NAME instead of --router");
}

nlohmann::json Target::OperatorStatus() const {
  return platform_ ? platform_->OperatorStatus() : nlohmann::json::object();
}

Status Target::Observe() {
  ETALON_RETURN_IF_ERROR(List());
  return ObserveAsAdmin(PointersTo(replicas_), PointersTo(routers_));
}

Status Target::ObserveLeaders() {
  ETALON_RETURN_IF_ERROR(List());
  std::set<std::string> expected;
  for (const auto& shard : OperatorStatus().value("shards", nlohmann::json::array()))
    expected.insert(shard.value("leader", ""));
  std::vector<Replica*> ask;
  for (Replica& replica : replicas_) {
    if (expected.contains(replica.name)) ask.push_back(&replica);
  }
  ETALON_RETURN_IF_ERROR(ObserveAsAdmin(ask, {}));
  std::set<std::string> found;
  for (const Replica* replica : ask) {
    if (replica->info && replica->info->leader()) found.insert(replica->shard);
  }
  ask.clear();
  for (Replica& replica : replicas_) {
    if (!found.contains(replica.shard) && !expected.contains(replica.name)) ask.push_back(&replica);
  }
  return ObserveAsAdmin(ask, {});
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
  if (!router_ && !tunnel_address_.empty())
    router_ = std::make_unique<rpc::RouterClient>(tunnel_address_, addressee_, router_credentials_);
  if (!router_) {
    auto it = std::find_if(routers_.begin(), routers_.end(),
                           [](const Router& r) { return r.info.has_value(); });
    if (it == routers_.end()) it = routers_.begin();
    ETALON_CHECK(it != routers_.end(), "Connect must succeed before a router is used");
    router_index_ = it - routers_.begin();
    router_ = std::make_unique<rpc::RouterClient>(it->address, addressee_, router_credentials_);
  }
  return *router_;
}

bool Target::FailOver(const Status& failure) {
  const Reason reason = failure.reason();
  if (reason != Reason::kUnreachableReplicaset && reason != Reason::kRouterIsDisabled) return false;
  // A tunnel changes to another router by itself.
  if (!tunnel_address_.empty()) return false;
  router_index_ = (router_index_ + 1) % routers_.size();
  router_ = std::make_unique<rpc::RouterClient>(routers_[router_index_].address, addressee_,
                                                router_credentials_);
  return true;
}

Result<v1::BucketIdResponse> Target::BucketOf(const v1::Target& key) {
  return AskRouter(timeout_, [&](rpc::RouterClient& client, Duration timeout) {
    return client.BucketId(key, timeout);
  });
}

std::vector<std::string> Target::router_addresses() const {
  if (!tunnel_address_.empty()) return {tunnel_address_};
  std::vector<std::string> out;
  for (const Router& router : routers_) out.push_back(router.address);
  return out;
}

}  // namespace etalon::ctl
