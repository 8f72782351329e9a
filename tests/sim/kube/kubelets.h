// The nodes of a simulated cluster: they take the pods that come into being, run their containers,
// tell how they are, restart what ends and stop what is deleted. What a container does is decided
// outside: by the hooks, and by EndContainer and SetReady.
//
// Plain init containers take no time and have no status; those that restart (sidecars) are
// containers like the others, but end after them. Containers with a readiness probe are ready when
// the test says so, or after a time; others as soon as they run.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/kube/reconciler.h"

namespace etalon::sim {

struct NodeOptions {
  std::string name;
  std::string zone;
};

struct KubeletOptions {
  std::vector<NodeOptions> nodes = {
      {"node-0", "zone-a"}, {"node-1", "zone-b"}, {"node-2", "zone-c"}};
  Duration start = std::chrono::seconds(1);  // from the node to the first container
  // From then until a readiness probe succeeds; nothing: only SetReady makes it.
  std::optional<Duration> ready = std::chrono::milliseconds(500);
  Duration stop = std::chrono::milliseconds(500);  // unless the pod has less, or is faster
  Duration first_backoff = std::chrono::seconds(10);
  Duration last_backoff = std::chrono::seconds(300);
  bool ipv6 = false;  // the family of the pods' addresses
};

// Called with the pod as it is, and the name of a container.
struct PodHooks {
  using Hook = std::function<void(const Json& pod, const std::string& container)>;
  Hook on_pod_started = [](const Json&, const std::string&) {};   // it runs; each time that it does
  Hook on_pod_stopping = [](const Json&, const std::string&) {};  // it is asked to end (SIGTERM)
  Hook on_pod_stopped = [](const Json&, const std::string&) {};   // it does not run any more
};

// As the message of EndContainer, it makes the reason OOMKilled.
inline constexpr const char* kOutOfMemory = "out of memory";

class Kubelets final : public Reconciler {
 public:
  Kubelets(ApiServer& server, const Clock& clock, Executor& executor, KubeletOptions options,
           PodHooks hooks);

  // The container ends by itself, and runs again: at once the first time, then after a backoff. In
  // a pod that is being deleted it does not. Nothing happens if it does not run.
  void EndContainer(const ObjectKey& pod, const std::string& container, int exit_code,
                    const std::string& message);
  // As under node pressure: its containers are killed, and it stays in the phase Failed.
  void Evict(const ObjectKey& pod);
  // What its readiness probe finds.
  void SetReady(const ObjectKey& pod, const std::string& container, bool ready);
  // The machine stops with all that runs on it, and tells nobody. The cluster takes it for lost
  // after a while, and its pods later still.
  void StopNode(const std::string& node);
  // The same for the cluster, but the containers keep running.
  void StopKubelet(const std::string& node);
  void StartNode(const std::string& node);  // what it had runs again
  // These cannot be pulled.
  void SetMissingImages(std::set<std::string> images) { missing_images_ = std::move(images); }

 private:
  struct Container {
    std::string name;
    std::string image;
    bool is_init;
    bool is_probed;
    bool ready = false;
    int starts = 0;
    SteadyTime started{};
    Duration backoff{};
    Json state = {{"waiting", {{"reason", "ContainerCreating"}}}};
    Json last_state = Json::object();

    bool runs() const { return state.contains("running"); }
  };
  struct Sandbox {
    ObjectPtr pod;  // as it was last seen
    std::string uid;
    std::array<std::string, 3> places;
    std::string ip;
    std::string ready_since;
    bool ready = false;
    bool stopping = false;
    std::vector<Container> containers;
  };

  void OnStart() override;
  void OnChange(const Change& change) override;
  void Sync(const ObjectKey& key) override;
  // The node that it goes to; empty if it fits on none.
  std::string Schedule(const ObjectKey& key, const Json& pod);
  void Admit(const ObjectKey& key, const ObjectPtr& pod);
  // What the scheduler counts pods by, the most important first: the zone and the node, each for
  // the pods of one controller, and the node for all.
  std::array<std::string, 3> PlacesOf(const Json& pod, const std::string& node) const;
  void Run(const ObjectKey& key, const std::string& uid, const std::string& container);
  void End(Container& container, int exit_code, const std::string& message);
  void Stop(const ObjectKey& key, Sandbox& sandbox);
  void Kill(Sandbox& sandbox);
  void Report(const ObjectKey& key, Sandbox& sandbox);
  Json ConditionsOf(Sandbox& sandbox, bool ready);
  // What the cluster does with a pod of a machine that has been silent for so long.
  void SyncLost(const ObjectKey& key, Sandbox& sandbox, Duration silent);
  void TellNode(const std::string& node);
  // Why a volume of the pod cannot be mounted. Empty if all can.
  std::string WhyNotMounted(const Json& pod) const;
  // Null if the pod is another one by now. An empty UID: whichever it is.
  Container* Find(const ObjectKey& key, const std::string& uid, const std::string& container);

  const KubeletOptions options_;
  const PodHooks hooks_;
  std::set<std::string> missing_images_;
  std::map<ObjectKey, Sandbox> sandboxes_;
  std::map<std::string, SteadyTime> lost_nodes_;  // since when
  std::map<std::string, int> pods_at_;            // see PlacesOf
  std::set<ObjectKey> waiting_;                   // for a node
  unsigned next_ip_ = 0;
};

}  // namespace etalon::sim
