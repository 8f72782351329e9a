#include "ctl/connections.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <thread>
#include <utility>

#include "rpc/client/router_client.h"

namespace etalon::ctl {
namespace {

// Each port-forward is a kubectl process.
constexpr std::size_t kMaxForwards = 64;
constexpr std::size_t kMaxForwardedRequests = 16;
constexpr std::size_t kMaxDirectRequests = 1024;

RouterTunnel::Probe InfoProbe(const Addressee& addressee, Duration timeout) {
  return [addressee, timeout,
          client = std::shared_ptr<rpc::RouterClient>()](const std::string& address) mutable {
    if (!client) client = std::make_shared<rpc::RouterClient>(address, addressee);
    return client->Info(timeout).ok();
  };
}

}  // namespace

Connections::Connections(Addressee addressee, Duration timeout, const Kubectl* kubectl)
    : addressee_(std::move(addressee)), timeout_(timeout) {
  if (kubectl == nullptr) return;
  forwards_ = std::make_unique<ForwardPool>(*kubectl, kMaxForwards);
  tunnel_ = std::make_unique<RouterTunnel>(*kubectl, InfoProbe(addressee_, timeout_));
}

Status Connections::Observe(const std::vector<Replica*>& replicas,
                            const std::vector<Router*>& routers) {
  std::vector<Status> results(replicas.size() + routers.size());
  std::atomic<std::size_t> next = 0;
  std::atomic<bool> denied = false;
  const auto work = [&] {
    for (std::size_t i = next++; i < results.size() && !denied; i = next++) {
      const bool storage = i < replicas.size();
      Router* router = storage ? nullptr : routers[i - replicas.size()];
      results[i] = storage ? ObserveReplica(replicas[i]) : ObserveRouter(router);
      (storage ? replicas[i]->error : router->error) = results[i].message();
      if (results[i].code() == Code::kPermissionDenied) denied = true;
    }
  };
  std::vector<std::thread> threads(
      std::min(results.size(), forwards_ ? kMaxForwardedRequests : kMaxDirectRequests));
  for (std::thread& thread : threads) thread = std::thread(work);
  for (std::thread& thread : threads) thread.join();
  for (const Status& result : results) {
    if (result.code() == Code::kPermissionDenied) return result;
  }
  return OkStatus();
}

Result<std::shared_ptr<rpc::StorageClient>> Connections::Storage(const Replica& replica) {
  ETALON_ASSIGN_OR_RETURN(const std::shared_ptr<PortForward> forward, Forward(replica));
  const std::string address = forward ? forward->address() : replica.address;
  const std::lock_guard lock(mutex_);
  // A client must not keep dialing a local port that has been released.
  if (forward)
    std::erase_if(storages_, [](const auto& entry) { return entry.second.forward.expired(); });
  CachedClient& cached = storages_[replica.name];
  if (!cached.client || cached.address != address) {
    cached = {address, forward,
              std::make_shared<rpc::StorageClient>(
                  address, Addressee{addressee_.collection, addressee_.deployment, replica.name})};
  }
  using Owners = std::pair<std::shared_ptr<PortForward>, std::shared_ptr<rpc::StorageClient>>;
  return std::shared_ptr<rpc::StorageClient>(std::make_shared<Owners>(forward, cached.client),
                                             cached.client.get());
}

Result<std::shared_ptr<PortForward>> Connections::Forward(const Process& process) {
  if (!forwards_) return std::shared_ptr<PortForward>();
  if (!process.running)
    return Unavailable(Reason::kUnreachableReplicaset, "the pod is not running");
  return forwards_->Get(process.name);
}

Status Connections::ObserveReplica(Replica* replica) {
  replica->info.reset();
  ETALON_ASSIGN_OR_RETURN(const auto storage, Storage(*replica));
  if (auto info = storage->Info(timeout_); info.ok()) {
    replica->info = *std::move(info);
  } else if (forwards_) {
    forwards_->Discard(replica->name, info.status());
  }
  return OkStatus();
}

Status Connections::ObserveRouter(Router* router) {
  router->info.reset();
  ETALON_ASSIGN_OR_RETURN(const auto forward, Forward(*router));
  rpc::RouterClient client(forward ? forward->address() : router->address, addressee_);
  if (auto info = client.Info(timeout_); info.ok()) {
    router->info = *std::move(info);
  } else if (forwards_) {
    forwards_->Discard(router->name, info.status());
  }
  return OkStatus();
}

}  // namespace etalon::ctl
