// A whole collection on Kubernetes: the real operators (two, of which one holds the Lease), an API
// server, storages and routers in pods, clients. The user changes his mind all the time while
// everything fails. When that ends, everything becomes quiet within a bound of time: as the newest
// spec asks for it, and then nobody writes to the API server any more.
//
// In calm seeds only what serves nobody fails, and pods one at a time: then no call may.

#include <optional>

#include "proto/format.h"
#include "sim/checkers/invariants.h"
#include "sim/operator/quorum_watch.h"
#include "sim/operator/ready_watch.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/whole_faults.h"
#include "sim/scenarios/whole_neighbours.h"
#include "sim/scenarios/whole_user.h"
#include "sim/workloads/accounts.h"
#include "sim/workloads/chains.h"
#include "sim/workloads/ledgers.h"
#include "sim/workloads/maps.h"

namespace etalon::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kReadyWithin = minutes(15);
constexpr Duration kRest = minutes(3);
// A call to a faulty API server can take this long.
constexpr Duration kOperatorLag = seconds(45);
constexpr char kFunctionsMap[] = "ledger-functions";

KubeWorldOptions OptionsOf(SimWorld& world, Weather weather) {
  KubeWorldOptions options;
  if (weather == Weather::kRough) options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  // Pods die more often here than anywhere.
  options.kubelets.first_backoff = seconds(1);
  options.kubelets.last_backoff = seconds(10);
  return options;
}

class Whole {
 public:
  Whole(SimWorld& world, Weather weather, Json spec, bool functions)
      : world_(world),
        weather_(weather),
        kube_(world, OptionsOf(world, weather)),
        collection_(kube_, spec["bucketCount"].get<std::uint32_t>()),
        user_(kube_, std::move(spec), weather),
        run_(collection_),
        faults_(kube_, collection_, run_, weather),
        neighbours_(kube_, collection_, weather),
        chaos_(collection_, seconds(4), Chaos::Repair::kOperator) {
    run_.Add(chains_);
    run_.Add(accounts_);
    run_.Add(maps_);
    if (functions) AddFunctions();
    run_.Add([this] { return WhoLeads(); });
    run_.Add([this] { return quorums_.Check(); });
    run_.Add([this] { return readiness_.Check(); });
    run_.Add([this] { return neighbours_.Check(); });
  }

  Outcome Play() {
    if (Begin() && Live() && ComeToRest() && run_.Conclude() && LookAtTheEnd()) (void)StayQuiet();
    return run_.Result(std::string(weather_ == Weather::kCalm ? ", calm, " : ", rough, ") +
                       std::to_string(user_.shards()) + " shards in the end");
  }

 private:
  void AddFunctions() {
    const v1::FunctionModule module = Ledgers::Functions(1).modules(0);
    const Json map = {{"apiVersion", "v1"},
                      {"kind", "ConfigMap"},
                      {"metadata", {{"name", kFunctionsMap}, {"namespace", KubeWorld::kNamespace}}},
                      {"data", {{module.name() + ".lua", module.source()}}}};
    (void)kube_.server.Create(kube::kConfigMaps, map);
    run_.Add(ledgers_.emplace(collection_,
                              Ledgers::Options{.customers = 3, .clients = 2, .pause = seconds(2)}));
  }

  bool Begin() {
    kube_.StartOperator(0);
    if (world_.random().Chance(1, 2)) kube_.StartOperator(1);
    if (!from_the_start_ && !UntilReady(minutes(5))) return false;
    if (weather_ == Weather::kRough) {
      RoughNetwork(world_);
      chaos_.Start();
    }
    chains_.Start();
    accounts_.Start();
    maps_.Start();
    if (ledgers_) ledgers_->Start();
    return true;
  }

  bool Live() {
    std::vector<KubeFaults::Fault> faults = faults_.faults();
    faults.insert(faults.end(), neighbours_.faults().begin(), neighbours_.faults().end());
    const SteadyTime end = world_.now() + seconds(30 + world_.random().Below(90));
    while (world_.now() < end) {
      Random random = world_.ActRandom();
      const std::size_t changes = user_.changes().size();
      // Pins are made by hand, on the storages.
      const std::size_t which = random.Below(changes + faults.size() + 1);
      if (which < changes) {
        const User::Change& change = user_.changes()[which];
        if (world_.Act(change.kind)) change.make(random);
      } else if (which == changes) {
        if (world_.Act("pins")) Pin(collection_, random);
      } else {
        const KubeFaults::Fault& fault = faults[which - changes - 1];
        if (world_.Act(fault.kind)) fault.strike(random);
      }
      const Duration most = random.Chance(1, 4) ? seconds(15) : seconds(3);
      if (!run_.For(random.Between(Duration::zero(), most))) return false;
    }
    return true;
  }

  bool ComeToRest() {
    maps_.Stop();  // each call reads all that the ones before have written
    chaos_.Stop();
    faults_.End();
    neighbours_.End();
    world_.net().HealAll();
    world_.net().options() = NetworkOptions{};
    user_.MakeUpHisMind(world_.random());
    if (!TakePinsOff()) return false;
    bool soon = false;
    if (!run_.Until([this] { return kube_.IsReady(User::kName); }, minutes(2), &soon)) return false;
    if (!soon) {
      if (ledgers_) ledgers_->Stop();
      chains_.Stop();                    // what takes long costs little with few clients
      if (!TakePinsOff()) return false;  // those of a shard that had no pod the first time
    }
    // Clients that could do nothing so far get their turn.
    return UntilReady(kReadyWithin) && run_.For(seconds(10));
  }

  bool TakePinsOff() {
    std::string pins;
    const auto unpinned = Every(world_, seconds(1), [&] {
      pins = Unpin(collection_);
      return pins.empty();
    });
    bool reached = false;
    if (!run_.Until(unpinned, minutes(5), &reached)) return false;
    return reached || run_.Fail("pins cannot be taken off: " + pins + "; " +
                                kube_.Condition(User::kName, "Ready"));
  }

  bool UntilReady(Duration limit) {
    bool reached = false;
    if (!run_.Until([this] { return kube_.IsReady(User::kName); }, limit, &reached)) return false;
    return reached || run_.Fail("not ready after " +
                                std::to_string(std::chrono::floor<minutes>(limit).count()) +
                                " minutes: " + kube_.Condition(User::kName, "Ready"));
  }

  // As the spec asks for it. Pods of shards that are gone may still be on their way out.
  bool LookAtTheEnd() {
    std::string why;
    bool reached = false;
    const auto as_asked = Every(world_, milliseconds(100), [&] {
      why = "there are " + std::to_string(collection_.shards().size()) + " shards instead of " +
            std::to_string(user_.shards());
      if (collection_.shards().size() != user_.shards()) return false;
      for (int shard : collection_.shards()) {
        why = "shard " + std::to_string(shard) + " is not whole";
        if (collection_.NodesOf(shard).size() != user_.replicas() || !IsWhole(collection_, shard))
          return false;
        why = "shard " + std::to_string(shard) + " is not in the highest format";
        const bucket::StateMachine* state = collection_.LeaderState(shard);
        if (state == nullptr || state->version() != kMaxFormat) return false;
      }
      why = neighbours_.Unrepaired();
      return why.empty() && AtEtalon(collection_, &why);
    });
    if (!run_.Until(as_asked, minutes(1), &reached)) return false;
    return reached || run_.Fail("ready, but not as asked for: " + why);
  }

  bool StayQuiet() {
    kube_.server.ForgetWrites();
    if (!run_.For(kRest)) return false;
    if (const std::string written = kube_.Written(); !written.empty())
      return run_.Fail("written at rest: " + written);
    return kube_.IsReady(User::kName) ||
           run_.Fail("not ready any more: " + kube_.Condition(User::kName, "Ready"));
  }

  std::string WhoLeads() const {
    const auto leads = [this](std::size_t i) {
      return kube_.HasOperator(i) && kube_.candidate(i).leads();
    };
    return leads(0) && leads(1) && !faults_.restored() ? "two operators hold the Lease" : "";
  }

  // Keys may collide only if the collection is certain to be in format 2 before the first write.
  Collection& ChooseKeys() {
    collection_.SetCollidingKeys(!from_the_start_ && !user_.holds_format_back());
    return collection_;
  }

  Chains::Options ForChains() const {
    Chains::Options options{.keys = 8, .pause = seconds(1), .value_bytes = 60};
    if (weather_ == Weather::kCalm) {
      options.timeout = seconds(10);
      options.nothing_fails = true;
    }
    return options;
  }

  SimWorld& world_;
  const Weather weather_;
  KubeWorld kube_;
  KubeCollection collection_;
  User user_;
  const bool from_the_start_ = weather_ == Weather::kRough && world_.random().Chance(1, 4);
  Chains chains_{ChooseKeys(), ForChains()};
  Accounts accounts_{collection_, {.customers = 3, .clients = 1, .pause = seconds(1)}};
  Maps maps_{collection_, {.pause = seconds(2)}};
  std::optional<Ledgers> ledgers_;
  QuorumWatch quorums_{kube_, collection_, kOperatorLag};
  ReadyWatch readiness_{kube_, collection_, kOperatorLag};
  CheckedRun run_;
  KubeFaults faults_;
  Neighbours neighbours_;
  Chaos chaos_;
};

}  // namespace

Outcome RunWhole(SimWorld& world) {
  const Weather weather = world.random().Chance(1, 3) ? Weather::kCalm : Weather::kRough;
  Json spec = User::FirstSpec(world.random(), weather);
  const bool functions = world.seed() % 4 == 1;
  if (functions) {
    spec.erase("maxFormat");
    spec["functionsConfigMapRef"]["name"] = kFunctionsMap;
  }
  return Whole(world, weather, std::move(spec), functions).Play();
}

}  // namespace etalon::sim
