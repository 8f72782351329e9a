// The collection that a command is about: found through its platform or its routers, asked through
// gRPC.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "common/status.h"
#include "ctl/bucket.h"
#include "ctl/connections.h"
#include "ctl/login.h"
#include "ctl/platform.h"
#include "ctl/processes.h"
#include "rpc/client/router_client.h"
#include "rpc/client/storage_client.h"

namespace etalon::ctl {

// Whether it is HOST:PORT or [IPV6]:PORT.
bool IsRouterAddress(const std::string& address);

class Target {
 public:
  // With `login_follows_status`, the collection's condition Secure decides whether `login` uses
  // its Secret.
  Target(std::unique_ptr<Platform> platform, Duration timeout, std::shared_ptr<Login> login,
         bool login_follows_status);

  // Finds the storages through the routers at `addresses` (HOST:PORT). Has no platform.
  static Result<Target> OpenRouters(const std::vector<std::string>& addresses, Duration timeout,
                                    std::shared_ptr<Login> login = std::make_shared<Login>());

  // Fills replicas() and routers(), unless they are current.
  Status List();
  // Asks every process, at the same time. One that does not respond is not a failure, but it is
  // one if the storages reject the user.
  Status Observe();
  // Asks only as many replicas as it takes to find the leaders.
  Status ObserveLeaders();
  // Asks only the routers, because a client may be unable to reach the storages. On Kubernetes it
  // asks one, through a tunnel that survives its replacement. UNAVAILABLE if there is none.
  Status Connect();
  // Makes the next observation list the processes again, which invalidates pointers to them.
  // FAILED_PRECONDITION if another collection has taken this one's place.
  Status Refresh();
  // INVALID_ARGUMENT if there is no platform, which `command` needs.
  Result<Platform*> RequirePlatform(const std::string& command) const;
  // See Platform; an empty object without one.
  nlohmann::json OperatorStatus() const;

  std::string data_dir() const { return platform_ ? platform_->data_dir() : ""; }
  // Every call names it, so that none reaches another collection or a copy of this one.
  const Addressee& addressee() const { return addressee_; }
  const std::vector<Replica>& replicas() const { return replicas_; }
  const std::vector<Router>& routers() const { return routers_; }
  std::vector<std::string> Shards() const;
  // The leader of a shard as observed; UNAVAILABLE/MISSING_MASTER.
  Result<const Replica*> Leader(const std::string& shard) const;
  Result<const Replica*> Find(const std::string& replica) const;
  // UID of a shard; NOT_FOUND with the names there are.
  Result<std::uint64_t> Uid(const std::string& shard) const;
  std::string NameOf(std::uint64_t uid) const;  // the UID in hex if unknown

  // Of all shards as observed.
  Levels levels() const;
  Result<BucketId> Bucket(const std::string& text) const;  // as ParseBucket
  // How many buckets of the highest level one of this shard's is: counts of shards compare at one
  // level only.
  std::uint64_t Parts(const v1::InfoResponse& info) const;

  Result<std::shared_ptr<rpc::StorageClient>> storage(const Replica& replica) {
    return connections_->Storage(replica);
  }
  rpc::RouterClient& router();  // after Connect: the first one that responds, else the first
  // Runs `ask(router, time_left)`, which must be safe to repeat. If that router has stopped or is
  // stopping, it asks each of the others once.
  template <class Ask>
  auto AskRouter(Duration timeout, const Ask& ask) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    for (std::size_t asked = 1;; ++asked) {
      auto answer = ask(router(), timeout);
      timeout = deadline - std::chrono::steady_clock::now();
      if (asked >= routers_.size() || timeout <= Duration::zero() || !FailOver(answer.status()))
        return answer;
    }
  }
  // The bucket of a sharding key, according to the routers.
  Result<v1::BucketIdResponse> BucketOf(const v1::Target& key);
  std::vector<std::string> router_addresses() const;
  Duration timeout() const { return timeout_; }
  Login& login() const { return *login_; }
  const std::shared_ptr<Login>& shared_login() const { return login_; }
  // Unlike this object, they can be used by several threads.
  const std::shared_ptr<Connections>& connections() const { return connections_; }
  // After Connect: what the routers were asked with.
  const security::SharedCredentials& router_credentials() const { return router_credentials_; }

 private:
  void SetAddressee(const Addressee& addressee);
  Status ListThroughRouters();
  Status ConnectThroughTunnel(RouterTunnel& tunnel);
  // As Connections::Observe, but tells a user who is not an admin from a wrong credential.
  Status ObserveAsAdmin(const std::vector<Replica*>& replicas, const std::vector<Router*>& routers);
  // Makes router() the next one and returns true, if that may avoid `failure`.
  bool FailOver(const Status& failure);
  // Makes router() use the login's current credentials.
  Status UpdateRouterCredentials();

  std::unique_ptr<Platform> platform_;  // null with --router
  Duration timeout_;
  std::shared_ptr<Login> login_;
  bool login_follows_status_;
  Addressee addressee_;
  std::shared_ptr<Connections> connections_;
  bool listed_ = false;
  std::vector<Replica> replicas_;
  std::vector<Router> routers_;
  std::string tunnel_address_;
  security::SharedCredentials router_credentials_;
  std::unique_ptr<rpc::RouterClient> router_;
  std::size_t router_index_ = 0;  // Where router_ was in routers_.
};

}  // namespace etalon::ctl
