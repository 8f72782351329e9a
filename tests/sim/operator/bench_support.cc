#include "sim/operator/bench_support.h"

#include <cstdint>

#include "common/check.h"

namespace etalon::sim {

using std::chrono::minutes;
using std::chrono::seconds;

void Record(KubeWorld& kube, Answers* answers) {
  const CollectionId collection = kube.processes().begin()->second.collection;
  std::map<std::string, std::string> pods;  // by address
  const Env env = kube.world.AddNode("recorder");
  kube.world.net().SetReliable("recorder");
  std::uint64_t changes = 0;
  SimAdminPort port(
      env,
      [&](const std::string& address) {
        return SimAdminPort::Peer{pods.at(address), collection};
      },
      &changes);
  kube.world.SetReceiver(
      "recorder", [&](const NodeName&, Lane, const std::string& bytes) { port.OnMessage(bytes); });
  std::size_t open = 0;
  for (const auto& [key, pod] : kube.server.All(kube::kPods)) {
    const std::string address = (*pod)["status"]["podIP"].get<std::string>() + ":7100";
    pods[address] = key.name;
    ++open;
    if (kube.router(key.name) != nullptr) {
      port.AskRouter(address, {}, "", seconds(1), [&, address](Result<v1::RouterInfoResponse> r) {
        answers->routers[EndOf(address)] = *r;
        --open;
      });
      continue;
    }
    ++open;
    v1::AdminRequest info;
    info.mutable_info();
    port.AskStorage(address, {}, info, seconds(1), [&, address](Result<v1::AdminResponse> r) {
      answers->storages[EndOf(address)] = r->info();
      --open;
    });
    v1::AdminRequest rebalancer;
    rebalancer.mutable_rebalancer_state();
    port.AskStorage(address, {}, rebalancer, seconds(1), [&, address](Result<v1::AdminResponse> r) {
      answers->rebalancers[EndOf(address)] = r->rebalancer_state();
      --open;
    });
  }
  ETALON_CHECK(kube.world.RunUntil([&] { return open == 0; }, minutes(1)), "every pod answers");
  kube.world.RunFor(seconds(2));  // time-outs that nobody needs any more
}

}  // namespace etalon::sim
