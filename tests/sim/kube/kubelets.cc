#include "sim/kube/kubelets.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace etalon::sim {

using std::chrono::seconds;

namespace {

// Of a machine that is not heard of any more: until it counts as lost, and from then until its pods
// are told to go.
constexpr Duration kNodeSilence = seconds(40);
constexpr Duration kToleration = seconds(300);

constexpr const char* kZone = "topology.kubernetes.io/zone";
constexpr const char* kHost = "kubernetes.io/hostname";

bool TakesPods(const Json& node) {
  for (const Json& condition : At(node, {"status", "conditions"})) {
    if (TextAt(condition, {"type"}) == "Ready" && TextAt(condition, {"status"}) != "True") {
      return false;
    }
  }
  return At(node, {"spec", "unschedulable"}) != true;
}

// Whether its anti-affinity keeps it from the nodes of its siblings. The terms are not read: they
// are taken to mean the pods of the same controller.
bool WantsOwnNode(const Json& pod) {
  const Json& terms = At(pod, {"spec", "affinity", "podAntiAffinity",
                               "requiredDuringSchedulingIgnoredDuringExecution"});
  return std::any_of(terms.begin(), terms.end(),
                     [](const Json& term) { return TextAt(term, {"topologyKey"}) == kHost; });
}

}  // namespace

Kubelets::Kubelets(ApiServer& server, const Clock& clock, Executor& executor,
                   KubeletOptions options, PodHooks hooks)
    : Reconciler(server, clock, executor, kube::kPods),
      options_(std::move(options)),
      hooks_(std::move(hooks)) {
  for (const NodeOptions& node : options_.nodes) {
    (void)server.Create(
        kube::kNodes,
        {{"apiVersion", "v1"},
         {"kind", "Node"},
         {"metadata", {{"name", node.name}, {"labels", {{kHost, node.name}, {kZone, node.zone}}}}},
         {"status", {{"conditions", Json::array({{{"type", "Ready"}, {"status", "True"}}})}}}});
  }
}

// What runs may be unknown to the server now: it was restored.
void Kubelets::OnStart() {
  LookAtAll();
  for (const auto& [key, sandbox] : sandboxes_) Look(key);
}

void Kubelets::OnChange(const Change& change) {
  const std::string_view plural = change.kind->resource.plural;
  if (plural == "pods") Look(change.key);
  // There may be room now.
  if (plural == "nodes" || (plural == "pods" && !change.after)) {
    for (const ObjectKey& key : std::exchange(waiting_, {})) Look(key);
  }
}

void Kubelets::Sync(const ObjectKey& key) {
  const ObjectPtr pod = server().Find(kube::kPods, key);
  auto it = sandboxes_.find(key);
  if (it != sandboxes_.end() && (!pod || TextAt(*pod, {"metadata", "uid"}) != it->second.uid)) {
    Kill(it->second);  // if it was removed without asking
    for (const std::string& place : it->second.places) --pods_at_[place];
    sandboxes_.erase(it);
    it = sandboxes_.end();
  }
  if (!pod) return;
  if (IsFailed(*pod) || TextAt(*pod, {"status", "phase"}) == "Succeeded") {
    if (IsDeleting(*pod)) (void)server().Delete(kube::kPods, key, {{"gracePeriodSeconds", 0}});
    return;
  }
  if (it == sandboxes_.end()) {
    if (TextAt(*pod, {"spec", "nodeName"}).empty() && Schedule(key, *pod).empty()) return;
    Admit(key, server().Find(kube::kPods, key));
    return Look(key);
  }
  it->second.pod = pod;
  if (const auto lost = lost_nodes_.find(TextAt(*pod, {"spec", "nodeName"}));
      lost != lost_nodes_.end())
    return SyncLost(key, it->second, later().now() - lost->second);
  if (IsDeleting(*pod)) return Stop(key, it->second);
  Report(key, it->second);
}

std::string Kubelets::Schedule(const ObjectKey& key, const Json& pod) {
  const Objects& nodes = server().All(kube::kNodes);
  std::optional<std::pair<std::array<int, 3>, std::string>> best;
  for (const auto& [node, object] : nodes) {
    const auto [zone, own, all] = PlacesOf(pod, node.name);
    const std::pair choice(std::array{pods_at_[zone], pods_at_[own], pods_at_[all]}, node.name);
    if (!TakesPods(*object) || (pods_at_[own] > 0 && WantsOwnNode(pod))) continue;
    if (!best || choice < *best) best = choice;
  }
  if (!best) {
    waiting_.insert(key);
    const std::string why = fmt::format("0/{} nodes are available.", nodes.size());
    Patch(kube::kPods, key,
          {{"status",
            {{"phase", "Pending"},
             {"conditions", Json::array({{{"type", "PodScheduled"},
                                          {"status", "False"},
                                          {"reason", "Unschedulable"},
                                          {"message", why}}})}}}},
          "status");
    return {};
  }
  Patch(kube::kPods, key, {{"spec", {{"nodeName", best->second}}}});
  return best->second;
}

std::array<std::string, 3> Kubelets::PlacesOf(const Json& pod, const std::string& node) const {
  const std::string owner = TextAt(pod, {"metadata", "namespace"}) + "/" +
                            TextAt(ControllerOf(pod), {"name"});  // it keeps its name, not its UID
  const ObjectPtr object = server().Find(kube::kNodes, {"", node});
  const std::string zone = object ? TextAt(*object, {"metadata", "labels", kZone}) : "";
  return {"zone " + zone + " " + owner, "node " + node + " " + owner, "node " + node};
}

void Kubelets::Admit(const ObjectKey& key, const ObjectPtr& pod) {
  Sandbox& sandbox = sandboxes_[key];
  sandbox.pod = pod;
  sandbox.places = PlacesOf(*pod, TextAt(*pod, {"spec", "nodeName"}));
  for (const std::string& place : sandbox.places) ++pods_at_[place];
  sandbox.uid = TextAt(*pod, {"metadata", "uid"});
  ++next_ip_;
  sandbox.ip = options_.ipv6 ? fmt::format("fd00::{:x}", next_ip_)
                             : fmt::format("10.{}.{}.{}", 100 + next_ip_ / 62500,
                                           next_ip_ / 250 % 250, next_ip_ % 250 + 1);
  for (const char* const list : {"initContainers", "containers"}) {
    const bool is_init = std::string_view(list) == "initContainers";
    for (const Json& container : At(*pod, {"spec", list})) {
      if (is_init && TextAt(container, {"restartPolicy"}) != "Always") continue;
      sandbox.containers.push_back({TextAt(container, {"name"}), TextAt(container, {"image"}),
                                    is_init, container.contains("readinessProbe")});
      later().In(options_.start, [this, key, uid = sandbox.uid,
                                  name = TextAt(container, {"name"})] { Run(key, uid, name); });
    }
  }
}

void Kubelets::Run(const ObjectKey& key, const std::string& uid, const std::string& name) {
  Container* const container = Find(key, uid, name);
  if (container == nullptr || container->runs() || sandboxes_[key].stopping) return;
  if (lost_nodes_.contains(TextAt(*sandboxes_[key].pod, {"spec", "nodeName"}))) return;
  Look(key);
  if (const std::string why = WhyNotMounted(*sandboxes_[key].pod);
      container->starts == 0 && !why.empty()) {
    server().Warn(*sandboxes_[key].pod, "FailedMount", why);
    later().In(seconds(2), [this, key, uid, name] { Run(key, uid, name); });
    return;
  }
  if (missing_images_.contains(container->image)) {
    container->state = {
        {"waiting",
         {{"reason", "ImagePullBackOff"},
          {"message", fmt::format("Back-off pulling image \"{}\"", container->image)}}}};
    later().In(options_.first_backoff, [this, key, uid, name] { Run(key, uid, name); });
    return;
  }
  ++container->starts;
  container->started = later().now();
  container->ready = !container->is_probed;
  container->state = {{"running", {{"startedAt", server().TimeText(later().now())}}}};
  if (container->is_probed && options_.ready) {
    later().In(*options_.ready, [this, key, uid, name, starts = container->starts] {
      const Container* const now = Find(key, uid, name);
      if (now != nullptr && now->starts == starts) SetReady(key, name, true);
    });
  }
  // The server may not know the address yet, or may have forgotten it.
  Json pod = *sandboxes_[key].pod;
  pod["status"]["podIP"] = sandboxes_[key].ip;
  hooks_.on_pod_started(pod, name);
}

std::string Kubelets::WhyNotMounted(const Json& pod) const {
  for (const Json& volume : At(pod, {"spec", "volumes"})) {
    const ObjectKey map{TextAt(pod, {"metadata", "namespace"}),
                        TextAt(volume, {"configMap", "name"})};
    if (!map.name.empty() && At(volume, {"configMap", "optional"}) != true &&
        !server().Find(kube::kConfigMaps, map)) {
      return fmt::format("configmap \"{}\" not found", map.name);
    }
  }
  return {};
}

void Kubelets::Evict(const ObjectKey& key) {
  const auto it = sandboxes_.find(key);
  if (it == sandboxes_.end()) return;
  Kill(it->second);
  it->second.stopping = true;
  Report(key, it->second);
  Patch(kube::kPods, key, {{"status", {{"phase", "Failed"}, {"reason", "Evicted"}}}}, "status");
  for (const std::string& place : it->second.places) --pods_at_[place];
  sandboxes_.erase(it);
}

void Kubelets::EndContainer(const ObjectKey& key, const std::string& name, int exit_code,
                            const std::string& message) {
  Container* const container = Find(key, "", name);
  if (container == nullptr || !container->runs()) return;
  End(*container, exit_code, message);
  Look(key);
  Sandbox& sandbox = sandboxes_[key];
  if (!sandbox.stopping) {
    // Whoever ran for long begins anew.
    if (later().now() - container->started > 2 * options_.last_backoff) container->backoff = {};
    const Duration wait = container->backoff;
    if (wait > Duration(0)) {
      container->state = {
          {"waiting",
           {{"reason", "CrashLoopBackOff"},
            {"message", fmt::format("back-off {}s restarting failed container={} pod={}",
                                    std::chrono::floor<seconds>(wait).count(), name, key.name)}}}};
    }
    container->backoff = std::clamp(2 * wait, options_.first_backoff, options_.last_backoff);
    later().In(wait, [this, key, uid = sandbox.uid, name] { Run(key, uid, name); });
  }
  hooks_.on_pod_stopped(*sandbox.pod, name);
}

void Kubelets::SetReady(const ObjectKey& key, const std::string& name, bool ready) {
  Container* const container = Find(key, "", name);
  if (container == nullptr || !container->runs()) return;
  container->ready = ready;
  Look(key);
}

void Kubelets::End(Container& container, int exit_code, const std::string& message) {
  container.ready = false;
  container.state = {{"terminated",
                      {{"exitCode", exit_code},
                       {"reason", exit_code == 0            ? "Completed"
                                  : message == kOutOfMemory ? "OOMKilled"
                                                            : "Error"},
                       {"message", message},
                       {"startedAt", container.state["running"]["startedAt"]},
                       {"finishedAt", server().TimeText(later().now())}}}};
  container.last_state = container.state;
}

void Kubelets::Stop(const ObjectKey& key, Sandbox& sandbox) {
  if (!std::exchange(sandbox.stopping, true)) {
    const seconds grace(At(*sandbox.pod, {"metadata", "deletionGracePeriodSeconds"}).get<int>());
    later().In(std::min<Duration>(options_.stop, grace), [this, key, uid = sandbox.uid] {
      const auto it = sandboxes_.find(key);
      if (it == sandboxes_.end() || it->second.uid != uid) return;
      Kill(it->second);
      Look(key);
    });
    for (const Container& container : sandbox.containers) {
      if (container.runs()) hooks_.on_pod_stopping(*sandbox.pod, container.name);
    }
  }
  const auto works = [](const Container& c) { return c.runs() && !c.is_init; };
  if (std::any_of(sandbox.containers.begin(), sandbox.containers.end(), works)) return;
  Kill(sandbox);  // sidecars
  (void)server().Delete(kube::kPods, key,
                        {{"gracePeriodSeconds", 0}, {"preconditions", {{"uid", sandbox.uid}}}});
}

void Kubelets::Kill(Sandbox& sandbox) {
  for (Container& container : sandbox.containers) {
    if (!container.runs()) continue;
    End(container, 137, "");
    hooks_.on_pod_stopped(*sandbox.pod, container.name);
  }
}

void Kubelets::Report(const ObjectKey& key, Sandbox& sandbox) {
  Json statuses = {{"containerStatuses", Json::array()}, {"initContainerStatuses", Json::array()}};
  bool started = true;
  bool ready = true;
  for (const Container& container : sandbox.containers) {
    statuses[container.is_init ? "initContainerStatuses" : "containerStatuses"].push_back(
        {{"name", container.name},
         {"image", container.image},
         {"ready", container.ready},
         {"started", container.runs()},
         {"restartCount", std::max(0, container.starts - 1)},
         {"state", container.state},
         {"lastState", container.last_state}});
    started = started && container.starts > 0;
    ready = ready && container.ready;
  }
  Json status = std::move(statuses);
  status["phase"] = started ? "Running" : "Pending";
  status["podIP"] = sandbox.ip;
  status["podIPs"] = Json::array({{{"ip", sandbox.ip}}});
  status["conditions"] = ConditionsOf(sandbox, ready);
  Patch(kube::kPods, key, {{"status", std::move(status)}}, "status");
}

Json Kubelets::ConditionsOf(Sandbox& sandbox, bool ready) {
  if (ready != sandbox.ready || sandbox.ready_since.empty()) {
    sandbox.ready = ready;
    sandbox.ready_since = server().TimeText(later().now());
  }
  const char* const is_ready = ready ? "True" : "False";
  return {{{"type", "PodScheduled"}, {"status", "True"}},
          {{"type", "ContainersReady"},
           {"status", is_ready},
           {"lastTransitionTime", sandbox.ready_since}},
          {{"type", "Ready"}, {"status", is_ready}, {"lastTransitionTime", sandbox.ready_since}}};
}

void Kubelets::StopNode(const std::string& node) {
  for (auto& [key, sandbox] : sandboxes_) {
    if (TextAt(*sandbox.pod, {"spec", "nodeName"}) == node) Kill(sandbox);
  }
  StopKubelet(node);
}

void Kubelets::StopKubelet(const std::string& node) {
  if (!lost_nodes_.emplace(node, later().now()).second) return;
  for (auto& [key, sandbox] : sandboxes_) {
    if (TextAt(*sandbox.pod, {"spec", "nodeName"}) != node) continue;
    for (const Duration after : {kNodeSilence, kNodeSilence + kToleration})
      later().In(after, [this, key = key] { Look(key); });
  }
  later().In(kNodeSilence, [this, node] { TellNode(node); });
}

void Kubelets::StartNode(const std::string& node) {
  if (lost_nodes_.erase(node) == 0) return;
  TellNode(node);
  for (auto& [key, sandbox] : sandboxes_) {
    if (TextAt(*sandbox.pod, {"spec", "nodeName"}) != node) continue;
    Look(key);
    for (const Container& container : sandbox.containers) {
      later().In(options_.start, [this, key = key, uid = sandbox.uid, name = container.name] {
        Run(key, uid, name);
      });
    }
  }
}

void Kubelets::SyncLost(const ObjectKey& key, Sandbox& sandbox, Duration silent) {
  if (silent < kNodeSilence) return;
  Patch(kube::kPods, key, {{"status", {{"conditions", ConditionsOf(sandbox, false)}}}}, "status");
  if (silent >= kNodeSilence + kToleration && !IsDeleting(*sandbox.pod))
    (void)server().Delete(kube::kPods, key);
}

void Kubelets::TellNode(const std::string& node) {
  if (!server().up()) return later().In(seconds(1), [this, node] { TellNode(node); });
  const auto lost = lost_nodes_.find(node);
  const bool heard = lost == lost_nodes_.end() || later().now() - lost->second < kNodeSilence;
  const Json ready = {{"type", "Ready"},
                      {"status", heard ? "True" : "Unknown"},
                      {"lastTransitionTime", server().TimeText(later().now())}};
  Patch(kube::kNodes, {"", node}, {{"status", {{"conditions", Json::array({ready})}}}}, "status");
}

Kubelets::Container* Kubelets::Find(const ObjectKey& key, const std::string& uid,
                                    const std::string& name) {
  const auto it = sandboxes_.find(key);
  if (it == sandboxes_.end() || (!uid.empty() && it->second.uid != uid)) return nullptr;
  auto& containers = it->second.containers;
  const auto found = std::find_if(containers.begin(), containers.end(),
                                  [&](const Container& other) { return other.name == name; });
  return found == containers.end() ? nullptr : &*found;
}

}  // namespace etalon::sim
