// A collection in a simulated world as clients, checkers and faults see it, whoever keeps it: a
// fixed set of shards (sim/cluster), or the operator on a simulated Kubernetes (sim/operator).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/router.pb.h"
#include "storage/node/node.h"

namespace etalon::sim {

storage::NodeOptions SmallStorage();  // with small files, on a small disk

class Collection {
 public:
  using AdminDone = std::function<void(const v1::AdminResponse&)>;
  using ClientDone = std::function<void(const v1::ClientResponse&)>;
  // True if it was expected that this process ends so.
  using Expected = std::function<bool(const NodeName&, const Status&)>;

  virtual ~Collection() = default;
  virtual SimWorld& world() = 0;
  virtual std::uint32_t bucket_count() const = 0;

  // ---- nodes; asked after each event, so nothing is computed here. Good until the next event ----
  // Shards that exist, by small numbers that are never given to another one.
  virtual const std::vector<int>& shards() const = 0;
  // The storages of a shard, up or down.
  virtual const std::vector<NodeName>& StoragesOf(int shard) const = 0;
  // The same ones, in the same order; null: it is down.
  virtual const std::vector<storage::Node*>& NodesOf(int shard) const = 0;
  virtual std::size_t replicas() const = 0;  // that each shard is to have
  // Those that clients may ask, up or down.
  virtual const std::vector<NodeName>& routers() const = 0;
  // Ends a process, or its machine. It is back after Restart, or by itself where something looks
  // after it; Restart does nothing then.
  virtual void Crash(const NodeName& name, CrashKind kind) = 0;
  virtual void Restart(const NodeName& name) = 0;
  // Statuses that ended processes by themselves, without those that were expected.
  virtual const std::vector<std::string>& fatal() const = 0;
  virtual void OnFatal(Expected expected) = 0;

  // ---- requests ----
  // `done` gets the answer, or nothing when it is lost.
  virtual void Admin(const NodeName& to, const v1::AdminRequest& request, AdminDone done) = 0;
  // Answered once, by silence too: UNAVAILABLE/OUTCOME_UNKNOWN.
  virtual void Client(const NodeName& router, v1::ClientRequest request, ClientDone done) = 0;

  // Whether workloads that are created from now on draw sharding keys with equal hashes. Only a
  // collection that is wholly in format 2 keeps their records apart.
  bool colliding_keys() const { return colliding_keys_; }
  void SetCollidingKeys(bool colliding) { colliding_keys_ = colliding; }

  // ---- what follows from these ----
  std::vector<NodeName> storages() const;
  int ShardOf(const NodeName& storage) const;  // -1: none
  bool IsUp(const NodeName& name) { return world().IsUp(name); }
  storage::Node* storage(const NodeName& name) const;  // null: it is down
  // The leader that has applied an entry of its term, of the highest term if there are two;
  // nullopt: none.
  std::optional<NodeName> LeaderOf(int shard) const;
  // The state of LeaderOf(shard); null: none.
  const bucket::StateMachine* LeaderState(int shard) const;
  NodeName AnyRouter();  // empty: there is none
  // nullopt: no answer came before `limit`.
  std::optional<v1::ClientResponse> AskRouter(const NodeName& router, v1::ClientRequest request,
                                              Duration limit);
  // A call as clients make it that know several routers: one that cannot be asked, or goes away
  // meanwhile, is left for another one with the same request, until the call's time is up.
  void Call(v1::ClientRequest request, ClientDone done);

 private:
  std::optional<std::size_t> LeadingReplica(int shard) const;
  void Try(const v1::ClientRequest& request, SteadyTime end, const ClientDone& done);

  bool colliding_keys_ = false;
};

}  // namespace etalon::sim
