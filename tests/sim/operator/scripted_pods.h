// Storages and routers of one collection that hold no data and never fail, so that thousands of
// them fit in one process. They support a bootstrap and new declarations; any other change ends the
// process.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "env/clock.h"
#include "env/executor.h"
#include "operator/node/admin_port.h"
#include "sim/kube/kubelets.h"

namespace etalon::sim {

// Responses of real programs. The scripted ones differ from them only in identity and state.
struct ResponseTemplates {
  v1::InfoResponse storage;
  v1::RebalancerStateResponse rebalancer;
  v1::RouterInfoResponse router;
};

// Requests in flight, responses and callbacks are charged to the operator (operator_meter.h).
class ScriptedPods final : public controller::AdminPort {
 public:
  ScriptedPods(const Clock& clock, Executor& executor, ResponseTemplates templates);

  // For the kubelets, which must not outlive this.
  PodHooks Hooks();
  // The lowest topology version that any shard has applied.
  std::uint64_t OldestTopology() const;

  void AskStorage(const std::string& address, const Addressee& addressee, v1::AdminRequest request,
                  Duration timeout, UniqueFunction<void(Result<v1::AdminResponse>)> done) override;
  void AskRouter(const std::string& address, const Addressee& addressee, const std::string& zone,
                 Duration timeout,
                 UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) override;
  void PushTopology(const std::string& address, const Addressee& addressee, v1::Topology topology,
                    Duration timeout, UniqueFunction<void(Status)> done) override;

 private:
  struct Storage {
    ShardUid shard;
    std::uint64_t member = 0;
    bool initialized = false;
    std::uint64_t addresses = 0;  // version
  };
  struct Shard {
    std::vector<v1::MemberInfo> members;  // The first leads once a majority is initialized.
    std::size_t initialized = 0;
    std::uint32_t format = 0;
    std::uint64_t buckets = 0;
    std::uint64_t topology = 0;  // version
    std::uint64_t settings = 0;  // version
  };

  void OnStarted(const Json& pod, const std::string& container);
  void Apply(Storage& storage, const v1::AdminRequest& request);
  void Bootstrap(Storage& storage, const v1::FormRequest& form);
  // Routers and the rebalancer report on every shard of the topology.
  void DescribeShards(const v1::Topology& topology);
  v1::AdminResponse Respond(const Addressee& addressee, const v1::AdminRequest& request) const;
  v1::InfoResponse InfoOf(const std::string& name, const Storage& storage) const;

  const Clock& clock_;
  Executor& executor_;
  ResponseTemplates templates_;
  CollectionId collection_;
  std::map<std::string, Storage> storages_;
  std::map<ShardUid, Shard> shards_;
  std::map<std::string, std::uint64_t> routers_;  // their topology versions
};

}  // namespace etalon::sim
