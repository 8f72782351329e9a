// Keeps the certificates and users of one collection, on any platform. In each pass it reads
// Secrets, asks the processes what they have loaded, runs ReconcileSecurity, and writes the result.
//
// A platform does this much:
//   1. It constructs a keeper with its SecretStore and the shared GrpcAdminPort, and passes it to
//      Node::SetSecurity. The node supplies the spec, the processes and the expected replicas. It
//      also holds back starts until their Secret is stored, and puts the Secure condition and the
//      expiry of certificates into its Report. The keeper gives the port its credentials.
//   2. In Observe, it sets Process::secured of every storage and router. A collection in which no
//      storage lacks the directory counts as new, and requires TLS from the start.
//   3. While mounted() is true, it starts processes with the Secret of secret_names.h as their
//      ETALON_SECURITY_DIR, and otherwise without. A process that differs is Process::outdated.
//      mounted() does not follow spec.security at once, in either direction.
//   4. In `on_change`, it takes note of mounted() and calls Node::Wake.
//
// For a collection that has no security, the keeper reads one Secret once, to clean up after an
// earlier operator, and ignores a failure.
//
// Threads: everything on the executor.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/logger.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/task_scope.h"
#include "operator/node/security_driver.h"
#include "operator/security/process_dialer.h"
#include "operator/security/reconcile.h"
#include "operator/security/secret_cache.h"

namespace etalon::controller {

struct KeeperOptions {
  std::string kubernetes_namespace = {};  // Empty on the local platform.
  // The `address` file of the users' Secrets. Empty lists the address of each router.
  std::string address = {};
  // Their `service-address` file, which stays valid when all routers are replaced. Empty omits it.
  std::string service_address = {};
  // Names in the routers' certificate beside the server name, such as those of their Service.
  std::vector<std::string> router_dns_names = {};
  Duration while_waiting = std::chrono::milliseconds(500);  // Between passes.
  Duration at_rest = std::chrono::seconds(3);
  Duration reread = std::chrono::seconds(60);  // Until a change to one of our Secrets is noticed.
  Duration reread_supplied = std::chrono::seconds(10);
  Duration ask_timeout = std::chrono::seconds(2);
};

class SecurityKeeper final : public SecurityDriver {
 public:
  using UnixSeconds = std::function<std::int64_t()>;

  // The references outlive the keeper. `on_change` runs as a task of its own when the status has
  // changed, and must not destroy the keeper.
  SecurityKeeper(const Clock& clock, Executor& executor, Logger& log, SecretStore& store,
                 SecurityPort& port, UnixSeconds wall, KeeperOptions options,
                 std::function<void()> on_change);
  ~SecurityKeeper() override;
  SecurityKeeper(const SecurityKeeper&) = delete;
  SecurityKeeper& operator=(const SecurityKeeper&) = delete;

  // False until the Secrets have been read. The node takes no action before that.
  bool mounted() const { return status_ != nullptr && status_->mounted; }

  std::shared_ptr<const SecurityStatus> Observe(const CollectionSpec& spec,
                                                const Observed& seen) override;
  void Expect(ReplicasByShard replicas) override;

 private:
  // What the node has told the keeper.
  struct Input {
    SecurityWish wish;
    bool processes_known = false;
    bool routers_changing = false;
    std::map<std::string, DialedProcess> processes;

    bool operator==(const Input&) const = default;
  };

  Input InputOf(const CollectionSpec& spec, const Observed& seen) const;
  SecurityFacts Facts() const;
  void PassAt(SteadyTime when);
  void Arm();
  // The steps of a pass. Passes do not overlap.
  void Read();
  void Decide();
  // `more` says that the writes did not all fit into this pass.
  void EndPass(const SecurityWish& wish, SecurityDecision decision, bool more);
  void Publish(const SecurityWish& wish, SecurityDecision decision);
  void GoIdle();

  const Clock& clock_;
  Executor& executor_;
  Logger& log_;
  const UnixSeconds wall_;
  const KeeperOptions options_;
  const std::function<void()> on_change_;
  SecretCache cache_;
  ProcessDialer dialer_;
  LeafCache leaves_;

  Input input_;
  std::optional<ReplicasByShard> replicas_;
  bool idle_ = true;  // The collection has no security, and no pass is needed.
  std::shared_ptr<const SecurityStatus> status_;  // Null while idle or reading for the first time.
  SecurityWish status_wish_;                      // What `status_` is about.

  bool in_pass_ = false;
  bool wrote_ = false;  // The last pass has changed a Secret.
  Duration retry_{};
  SteadyTime retry_at_;
  SteadyTime next_pass_ = SteadyTime::max();
  Executor::TimerId timer_ = 0;
  TaskScope tasks_;
};

}  // namespace etalon::controller
