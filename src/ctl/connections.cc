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

RouterTunnel::Probe InfoProbe(const Addressee& addressee, Duration timeout,
                              std::shared_ptr<Login> login) {
  return [addressee, timeout, login = std::move(login), used = security::SharedCredentials(),
          client = std::shared_ptr<rpc::RouterClient>()](const std::string& address) mutable {
    const Result<security::SharedCredentials> credentials = login->Current();
    if (!credentials.ok()) return true;
    if (!client || used != *credentials) {
      used = *credentials;
      client = std::make_shared<rpc::RouterClient>(address, addressee, used);
    }
    // A rejection also proves that the forward works.
    const Status status = client->Info(timeout).status();
    return status.ok() || IsSecurityFailure(status);
  };
}

// `failures` starts with those of `processes`. One process with outdated files must not make every
// command fail, so the result is OK if any of them has responded.
template <class T>
Status CommonFailure(const std::vector<T*>& processes, const std::vector<Status>& failures) {
  if (std::ranges::any_of(processes, [](const T* one) { return one->info.has_value(); }))
    return OkStatus();
  for (std::size_t i = 0; i < processes.size(); ++i)
    ETALON_RETURN_IF_ERROR(failures[i].Annotate(processes[i]->name));
  return OkStatus();
}

}  // namespace

Connections::Connections(Addressee addressee, Duration timeout, const Kubectl* kubectl,
                         std::shared_ptr<Login> login)
    : addressee_(std::move(addressee)), timeout_(timeout), login_(std::move(login)) {
  if (kubectl == nullptr) return;
  forwards_ = std::make_unique<ForwardPool>(*kubectl, kMaxForwards);
  tunnel_ = std::make_unique<RouterTunnel>(*kubectl, InfoProbe(addressee_, timeout_, login_));
}

Status Connections::Observe(const std::vector<Replica*>& replicas,
                            const std::vector<Router*>& routers) {
  ETALON_ASSIGN_OR_RETURN(security::SharedCredentials credentials, login_->Current());
  ETALON_ASSIGN_OR_RETURN(auto failures, ObserveOnce(replicas, routers, credentials));
  if (!std::ranges::all_of(failures, &Status::ok) && login_->Recheck(credentials)) {
    ETALON_ASSIGN_OR_RETURN(credentials, login_->Current());
    ETALON_ASSIGN_OR_RETURN(failures, ObserveOnce(replicas, routers, credentials));
  }
  return replicas.empty() ? CommonFailure(routers, failures) : CommonFailure(replicas, failures);
}

Result<std::vector<Status>> Connections::ObserveOnce(
    const std::vector<Replica*>& replicas, const std::vector<Router*>& routers,
    const security::SharedCredentials& credentials) {
  std::vector<Status> results(replicas.size() + routers.size());
  std::vector<Status> failures(results.size());
  std::atomic<std::size_t> next = 0;
  std::atomic<bool> denied = false;
  const auto work = [&] {
    for (std::size_t i = next++; i < results.size() && !denied; i = next++) {
      const bool storage = i < replicas.size();
      Router* router = storage ? nullptr : routers[i - replicas.size()];
      Process& process = storage ? static_cast<Process&>(*replicas[i]) : *router;
      Status response;
      results[i] = storage ? ObserveReplica(replicas[i], credentials, &response)
                           : ObserveRouter(router, credentials, &response);
      if (IsSecurityFailure(response)) {
        failures[i] = response;
      } else if (!response.ok() && forwards_) {
        forwards_->Discard(process.name, response);
      }
      process.error = failures[i].ok() ? results[i].message() : response.ToString();
      process.rejected = !failures[i].ok() && response.code() != Code::kUnavailable;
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
  return failures;
}

Result<std::shared_ptr<rpc::StorageClient>> Connections::Storage(const Replica& replica) {
  ETALON_ASSIGN_OR_RETURN(const security::SharedCredentials credentials, login_->Current());
  return Storage(replica, credentials);
}

Result<std::shared_ptr<rpc::StorageClient>> Connections::Storage(
    const Replica& replica, const security::SharedCredentials& credentials) {
  ETALON_ASSIGN_OR_RETURN(const std::shared_ptr<PortForward> forward, Forward(replica));
  const std::string address = forward ? forward->address() : replica.address;
  const std::lock_guard lock(mutex_);
  // A client must not keep dialing a local port that has been released.
  if (forward)
    std::erase_if(storages_, [](const auto& entry) { return entry.second.forward.expired(); });
  CachedClient& cached = storages_[replica.name.empty() ? address : replica.name];
  if (!cached.client || cached.address != address || cached.credentials != credentials) {
    cached = {address, credentials, forward,
              std::make_shared<rpc::StorageClient>(
                  address, Addressee{addressee_.collection, addressee_.deployment, replica.name},
                  credentials)};
  }
  using Owners = std::pair<std::shared_ptr<PortForward>, std::shared_ptr<rpc::StorageClient>>;
  return std::shared_ptr<rpc::StorageClient>(std::make_shared<Owners>(forward, cached.client),
                                             cached.client.get());
}

Status Connections::CallStorage(const Replica& replica,
                                const std::function<Status(rpc::StorageClient&)>& call) {
  for (bool first = true;; first = false) {
    ETALON_ASSIGN_OR_RETURN(const security::SharedCredentials credentials, login_->Current());
    ETALON_ASSIGN_OR_RETURN(const auto storage, Storage(replica, credentials));
    Status status = call(*storage);
    if (IsSecurityFailure(status)) {
      if (first && login_->Recheck(credentials)) continue;
    } else if (forwards_ && (status.reason() == Reason::kUnreachableReplicaset ||
                             status.code() == Code::kDeadlineExceeded)) {
      forwards_->Discard(replica.name, status);
    }
    return status;
  }
}

Result<std::shared_ptr<PortForward>> Connections::Forward(const Process& process) {
  if (!forwards_) return std::shared_ptr<PortForward>();
  if (!process.running)
    return Unavailable(Reason::kUnreachableReplicaset, "the pod is not running");
  return forwards_->Get(process.name);
}

Status Connections::ObserveReplica(Replica* replica, const security::SharedCredentials& credentials,
                                   Status* response) {
  replica->info.reset();
  ETALON_ASSIGN_OR_RETURN(const auto storage, Storage(*replica, credentials));
  auto info = storage->Info(timeout_);
  *response = info.status();
  if (info.ok()) replica->info = *std::move(info);
  return OkStatus();
}

Status Connections::ObserveRouter(Router* router, const security::SharedCredentials& credentials,
                                  Status* response) {
  router->info.reset();
  ETALON_ASSIGN_OR_RETURN(const auto forward, Forward(*router));
  rpc::RouterClient client(forward ? forward->address() : router->address, addressee_, credentials);
  auto info = client.Info(timeout_);
  *response = info.status();
  if (info.ok()) router->info = *std::move(info);
  return OkStatus();
}

}  // namespace etalon::ctl
