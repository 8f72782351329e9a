// What an operator costs that looks after many collections: memory, CPU at rest, and the time from
// a changed pod to the end of the round that it leads to.
//
//   collections_bench [COLLECTIONS]
//
// One collection of ten pods comes up in a simulated cluster, with real storages and a real router.
// Then there are 1,000 of it, each in a namespace of its own, in a simulated API server; pods
// answer what the real ones have answered. All runs on one thread, and time is the time that this
// thread works: waits take none, and other programs do no harm.
#include <fmt/format.h>
#include <gperftools/malloc_extension_c.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/check.h"
#include "sim/operator/bench_support.h"
#include "sim/operator/kube_world.h"

namespace etalon {
namespace {

using sim::Answers;
using sim::EndOf;
using sim::Json;
using sim::Mebibytes;
using sim::WorkTime;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Milliseconds = std::chrono::duration<double, std::milli>;

constexpr int kChanges = 200;

class RecordedPort final : public controller::AdminPort {
 public:
  RecordedPort(Executor& executor, const Answers& answers)
      : executor_(executor), answers_(answers) {}

  void AskStorage(const std::string& address, const Addressee&, v1::AdminRequest request, Duration,
                  UniqueFunction<void(Result<v1::AdminResponse>)> done) override {
    v1::AdminResponse out;
    if (request.has_info()) {
      *out.mutable_info() = answers_.storages.at(EndOf(address));
    } else {
      ETALON_CHECK(request.has_rebalancer_state(), "at rest nothing is changed");
      *out.mutable_rebalancer_state() = answers_.rebalancers.at(EndOf(address));
    }
    executor_.Post([done = std::move(done), out = std::move(out)]() mutable { done(out); });
  }
  void AskRouter(const std::string& address, const Addressee&, const std::string&, Duration,
                 UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) override {
    executor_.Post([this, done = std::move(done), end = EndOf(address)]() mutable {
      done(answers_.routers.at(end));
    });
  }
  void PushTopology(const std::string&, const Addressee&, v1::Topology, Duration,
                    UniqueFunction<void(Status)>) override {
    ETALON_CHECK(false, "at rest nothing is changed");
  }

 private:
  Executor& executor_;
  const Answers& answers_;
};

// ---- the one collection

void Replace(std::string* text, const std::string& what, const std::string& with) {
  for (std::size_t at = 0; (at = text->find(what, at)) != std::string::npos; at += with.size())
    text->replace(at, what.size(), with);
}

// So many of the one, each with its own namespace and addresses.
sim::Store Many(int collections, Answers* answers) {
  sim::SimWorld world(1);
  sim::KubeWorld kube(world);
  kube.StartOperator();
  kube.Make("orders", {{"version", "0.4.0"},
                       {"shardNum", 3},
                       {"bucketCount", 3000},
                       {"replicasPerShard", 3},
                       {"router", {{"replicas", 1}}},
                       {"shardBy", {{"field", "id"}, {"type", "Int64"}, {"hash", "Murmur3"}}},
                       {"spaces", {{{"name", "orders"}}}}});
  ETALON_CHECK(kube.UntilReady("orders", minutes(5)), "the collection comes up");
  kube.world.RunFor(seconds(30));
  ETALON_CHECK(kube.Pods().size() == 10, "it has ten pods");
  Record(kube, answers);
  sim::Store store(sim::ApiServerOptions().history);
  for (const sim::Kind& kind : sim::AllKinds()) {
    if (kind.resource.kind == kube::kEvents.kind) continue;
    for (const auto& [key, object] : kube.server.All(kind.resource)) {
      const std::string text = object->dump();
      for (int i = 0; i < (key.ns.empty() ? 1 : collections); ++i) {
        const std::string ns = key.ns.empty() ? "" : fmt::format("shop-{:03}", i);
        std::string mine = text;
        Replace(&mine, "shop", ns);
        Replace(&mine, "10.100.0.", fmt::format("10.{}.{}.", 1 + i / 250, i % 250));
        store.Put(kind, {ns, key.name}, Json::parse(mine));
      }
    }
  }
  return store;
}

// ---- the operator

struct Operator {
  Operator(WorkTime& time, sim::ApiServer& server, const Answers& answers)
      : port(time, answers),
        transport(server, "operator", time, time, Random(1)),
        client(transport, time, time, Random(2), Unlimited()),
        controller(
            client, time, time, Random(3), log, port,
            [&time] {
              return std::chrono::duration_cast<std::chrono::microseconds>(
                  time.Now().time_since_epoch());
            },
            controller::ControllerOptions{}) {
    transport.faults().least_latency = transport.faults().most_latency = Duration::zero();
    controller.Start();
  }

  static kube::ClientOptions Unlimited() {
    kube::ClientOptions out;
    out.calls_per_second = out.burst = 1'000'000;
    return out;
  }

  NullLogger log;
  RecordedPort port;
  sim::ApiTransport transport;
  kube::Client client;
  controller::Controller controller;
};

std::size_t Allocated() {
  std::size_t out = 0;
  ETALON_CHECK(MallocExtension_GetNumericProperty("generic.current_allocated_bytes", &out) != 0,
               "the program is linked with tcmalloc");
  return out;
}

// The router's container ends, or runs again.
void ChangeRouter(sim::ApiServer& server, const kube::ObjectKey& pod, bool runs) {
  Json statuses = (*server.Find(kube::kPods, pod))["status"]["containerStatuses"];
  for (Json& status : statuses) {
    if (status["name"] != controller::kRouterContainer) continue;
    status["state"] = runs ? Json{{"running", {{"startedAt", "2026-01-01T00:00:00Z"}}}}
                           : Json{{"terminated", {{"exitCode", 1}}}};
  }
  (void)server.Patch(kube::kPods, pod, {{"status", {{"containerStatuses", statuses}}}}, "status");
}

void MeasureChanges(WorkTime& time, sim::ApiServer& server, const controller::Controller& op) {
  std::vector<kube::ObjectKey> routers;
  for (const auto& [key, pod] : server.All(kube::kPods)) {
    if (key.name.find("-router") != std::string::npos) routers.push_back(key);
  }
  std::map<std::string, const controller::Report*> reports;
  for (const auto& collection : op.Collections()) reports[collection.ns] = collection.report;
  Random random(4);
  std::vector<Duration> times;
  for (int i = 0; i < kChanges; ++i) {
    const kube::ObjectKey& pod = routers[random.Below(routers.size())];
    const controller::Report& report = *reports.at(pod.ns);
    for (const bool runs : {false, true}) {
      time.RunFor(random.Between(milliseconds(100), milliseconds(300)));
      const SteadyTime begin = time.Now();
      ChangeRouter(server, pod, runs);
      ETALON_CHECK(
          time.RunUntil([&] { return report.ready_routers == (runs ? 1 : 0); }, minutes(1)),
          "the change is seen");
      times.push_back(time.Now() - begin);
    }
  }
  std::sort(times.begin(), times.end());
  fmt::print("changed pod to end of round: p50 {:.2f} ms, p99 {:.2f} ms, longest {:.2f} ms\n",
             Milliseconds(times[times.size() / 2]).count(),
             Milliseconds(times[times.size() * 99 / 100]).count(),
             Milliseconds(times.back()).count());
}

// Memory is measured by a copy.
template <class T>
void TellSize(const char* kind, const kube::Informer<T>& informer) {
  std::size_t objects = 0;
  for (const auto& [group, members] : informer.groups()) objects += members.size();
  const std::size_t before = Allocated();
  const auto copy = informer.groups();
  const std::size_t bytes = Allocated() - before;
  fmt::print("{}: {} objects, {} bytes each\n", kind, objects,
             bytes / std::max<std::size_t>(objects, 1));
}

void CheckReady(const controller::Controller& op) {
  for (const auto& collection : op.Collections()) {
    const controller::Condition* ready = collection.report->Find("Ready");
    if (ready != nullptr && ready->status == controller::ConditionStatus::kTrue) continue;
    fmt::print("{}/{} is not ready: {}\n", collection.ns, collection.name,
               ready == nullptr ? "no report" : ready->message);
    std::exit(1);
  }
}

int Main(int collections) {
  Answers answers;
  WorkTime time;
  sim::ApiServer server(time, time, Random(5));
  server.Restore(Many(collections, &answers), sim::ApiServer::Revisions::kGoOn);
  {
    // Digests of objects cover their namespace: the first operator puts them right.
    Operator first(time, server, answers);
    time.RunFor(minutes(2));
    CheckReady(first.controller);
  }
  server.ForgetWrites();

  const Duration started = WorkTime::Worked();
  auto op = std::make_unique<Operator>(time, server, answers);
  time.RunFor(seconds(30));
  fmt::print("{} collections, {} pods\nstart: {:.2f} s of CPU, {} writes\n", collections,
             server.All(kube::kPods).size(),
             std::chrono::duration<double>(WorkTime::Worked() - started).count(),
             server.writes().size());
  time.RunFor(minutes(1));
  server.ForgetWrites();
  const Duration before = WorkTime::Worked();
  time.RunFor(minutes(1));
  fmt::print("at rest: {:.2f} s of CPU a minute, {} writes\n",
             std::chrono::duration<double>(WorkTime::Worked() - before).count(),
             server.writes().size());
  CheckReady(op->controller);
  MeasureChanges(time, server, op->controller);
  time.RunFor(minutes(1));
  const controller::Cluster& cluster = op->controller.cluster();
  TellSize("collections", cluster.collections);
  TellSize("pods", cluster.pods);
  TellSize("statefulsets", cluster.sets);
  TellSize("deployments", cluster.deployments);
  TellSize("configmaps", cluster.records);
  TellSize("claims", cluster.claims);
  TellSize("services", cluster.services);
  TellSize("accounts", cluster.accounts);
  TellSize("budgets", cluster.budgets);
  // The API server and its objects stay: what goes was the operator's.
  const std::size_t with = Allocated();
  op.reset();
  fmt::print("memory at rest: {:.1f} MiB\n", Mebibytes(with - Allocated()));
  return 0;
}

}  // namespace
}  // namespace etalon

int main(int argc, char** argv) { return etalon::Main(argc > 1 ? std::atoi(argv[1]) : 1000); }
