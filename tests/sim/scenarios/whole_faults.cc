#include "sim/scenarios/whole_faults.h"

#include <algorithm>
#include <utility>

#include "sim/checkers/invariants.h"

namespace etalon::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr const char* kMachines[] = {"node-0", "node-1", "node-2"};

}  // namespace

KubeFaults::KubeFaults(KubeWorld& kube, Collection& collection, CheckedRun& run, Weather weather)
    : kube_(kube), collection_(collection), run_(run), weather_(weather) {
  const auto add = [this](std::string_view kind, void (KubeFaults::*strike)(Random&)) {
    faults_.push_back({kind, [this, strike](Random& random) { (this->*strike)(random); }});
  };
  for (int i = 0; i < 3; ++i) add("operator killed", &KubeFaults::KillOperator);
  add("operator cut off", &KubeFaults::CutOperatorOff);
  add("API server rough", &KubeFaults::RoughWay);
  add("API server away", &KubeFaults::StopServer);
  add("objects touched", &KubeFaults::Touch);
  add("pod ended", &KubeFaults::EndPod);
  faults_.push_back({"history forgotten", [this](Random&) { kube_.server.ForgetHistory(); }});
  if (weather_ == Weather::kCalm) return;
  add("pod ended", &KubeFaults::EndPod);
  add("node lost", &KubeFaults::StopNode);
  add("API server restored", &KubeFaults::Restore);
  faults_.push_back({"API server saved", [this](Random&) { MakeBackup(); }});
}

void KubeFaults::End() {
  if (!kube_.server.up()) kube_.server.Start();
  kube_.SetFaults({});
  for (const std::string& node : stopped_nodes_) kube_.StartNode(node);
  for (std::size_t i = 0; i < KubeWorld::kOperators; ++i)
    kube_.SetLine(i, ApiTransport::Line::kOpen);
  if (!kube_.HasOperator(0)) kube_.StartOperator(0);
}

// Around its next write, or right now: whatever it was doing, another one goes on.
void KubeFaults::KillOperator(Random& random) {
  const std::size_t number = random.Below(KubeWorld::kOperators);
  const std::size_t writes = kube_.server.writes().size();
  if (random.Chance(3, 4)) {
    (void)run_.Until([&] { return kube_.server.writes().size() > writes; }, seconds(3), nullptr);
    (void)run_.For(random.Between(Duration::zero(), milliseconds(8)));
  }
  if (kube_.HasOperator(number)) kube_.KillOperator(number);
  const Duration away =
      random.Chance(1, 2) ? Duration::zero() : random.Between(milliseconds(10), seconds(20));
  kube_.world.After(away, [this, number] {
    if (!kube_.HasOperator(number)) kube_.StartOperator(number);
  });
}

// Long enough for another one to take the Lease while this one goes on.
void KubeFaults::CutOperatorOff(Random& random) {
  const std::size_t number = random.Below(KubeWorld::kOperators);
  kube_.SetLine(number, ApiTransport::Line::kDead);
  kube_.world.After(random.Between(seconds(1), seconds(40)),
                    [this, number] { kube_.SetLine(number, ApiTransport::Line::kOpen); });
}

// Slow, refusing, forgetful; watches lag, stand still, break, tell things twice.
void KubeFaults::RoughWay(Random& random) {
  const auto rate = [&random] {
    return static_cast<std::uint32_t>(random.Chance(1, 2) ? random.Below(200) : 0);
  };
  Faults faults;
  if (random.Chance(1, 2)) faults.most_latency = random.Between(milliseconds(5), seconds(3));
  for (std::uint32_t* one :
       {&faults.refused, &faults.lost_requests, &faults.lost_answers, &faults.throttled,
        &faults.errors, &faults.cut, &faults.silent, &faults.delayed, &faults.doubled})
    *one = rate();
  faults.gone = random.Chance(1, 2) ? Faults::Gone::kStatus : Faults::Gone::kEvent;
  kube_.SetFaults(faults);
  kube_.world.After(random.Between(seconds(1), seconds(30)), [this] { kube_.SetFaults({}); });
}

void KubeFaults::StopServer(Random& random) {
  if (!kube_.server.up()) return;
  kube_.server.Stop();
  kube_.world.After(random.Between(milliseconds(100), seconds(60)), [this] {
    if (!kube_.server.up()) kube_.server.Start();
  });
}

void KubeFaults::MakeBackup() {
  if (kube_.server.up()) backup_ = kube_.server.Backup();
}

std::map<ObjectKey, std::string> KubeFaults::Volumes(const Store& store) const {
  std::map<ObjectKey, std::string> out;
  for (const auto& [key, claim] : store.All(KindOf(kube::kClaims)))
    out[key] = TextAt(*claim, {"metadata", "uid"});
  return out;
}

// Records, templates and the user's wishes go back in time; pods of which the server does not know
// any more are ended, and others come back. What the operator may do: take the shards as they
// answer, declare a topology above every version that anybody names, and lead everything to the
// spec as it now stands. What it must not do, and what is checked all the while: serve a bucket
// twice, or lose one, because a record is missing.
//
// Volumes are not in the backup. One that came since would be made anew, blank: no operator can
// help that, so then nothing is restored here.
void KubeFaults::Restore(Random& random) {
  if (!backup_ || !kube_.server.up() || Volumes(*backup_) != Volumes(kube_.server.store())) return;
  const bool goes_on = random.Chance(1, 2);
  restored_ = true;
  kube_.server.Restore(*std::exchange(backup_, std::nullopt),
                       goes_on ? ApiServer::Revisions::kGoOn : ApiServer::Revisions::kGoBack);
  if (goes_on) return;
  // Whoever watches would hear nothing: those who restore like this start everything again.
  for (std::size_t i = 0; i < KubeWorld::kOperators; ++i) {
    if (!kube_.HasOperator(i)) continue;
    kube_.KillOperator(i);
    kube_.StartOperator(i);
  }
}

// Somebody else writes to what the operator writes to.
void KubeFaults::Touch(Random& random) {
  if (!kube_.server.up()) return;
  const std::string note = std::to_string(random.Below(1000));
  for (const kube::Resource& resource :
       {kube::kCollections, kube::kStatefulSets, kube::kDeployments, kube::kServices, kube::kPods,
        kube::kClaims, kube::kLeases}) {
    const Objects objects = kube_.server.All(resource);  // a copy: they change on the way
    for (const auto& [key, object] : objects) {
      if (random.Chance(1, 2))
        (void)kube_.server.Patch(resource, key,
                                 {{"metadata", {{"annotations", {{"note", note}}}}}});
    }
  }
}

bool KubeFaults::AllWhole() const {
  const auto& shards = collection_.shards();
  return std::all_of(shards.begin(), shards.end(),
                     [this](int shard) { return IsWhole(collection_, shard); });
}

std::optional<ObjectKey> KubeFaults::AnyPod(Random& random) const {
  const std::vector<std::string> pods = kube_.Pods();
  if (pods.empty()) return std::nullopt;
  return ObjectKey{KubeWorld::kNamespace, pods[random.Below(pods.size())]};
}

// Evicted, and made anew wherever there is room; or its process dies.
void KubeFaults::EndPod(Random& random) {
  const auto pod = AnyPod(random);
  if (!pod || (weather_ == Weather::kCalm && (!AllWhole() || collection_.routers().size() < 2)))
    return;
  if (random.Chance(1, 2) && kube_.server.up()) {
    (void)kube_.server.Delete(kube::kPods, *pod);
  } else {
    kube_.Crash(pod->name, CrashKind::kProcess);
  }
}

void KubeFaults::StopNode(Random& random) {
  const std::string node = kMachines[random.Below(std::size(kMachines))];
  kube_.StopNode(node);
  stopped_nodes_.push_back(node);
  const Duration away = random.Chance(1, 6) ? random.Between(seconds(60), seconds(400))
                                            : random.Between(seconds(1), seconds(60));
  kube_.world.After(away, [this, node] { kube_.StartNode(node); });
}

}  // namespace etalon::sim
