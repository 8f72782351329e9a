#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <thread>

#include "bench/load/fill.h"
#include "bench/load/report.h"
#include "bench/load/usage.h"
#include "bench/peers/peer_process.h"
#include "bench/scenarios/run.h"
#include "operator/platform/local/files.h"
#include "operator/platform/local/ports.h"
#include "rpc/client/router_client.h"

namespace etalon::bench {
namespace {

using SteadyClock = std::chrono::steady_clock;
using std::chrono::milliseconds;
using std::chrono::seconds;

Result<std::string> NewestTopology(const std::string& dir) {
  ETALON_ASSIGN_OR_RETURN(const auto versions, controller::ListMiddles(dir, "topology-", ".json"));
  if (versions.empty()) return NotFound("the operator has made no topology");
  const auto newest = std::max_element(
      versions.begin(), versions.end(),
      [](const std::string& a, const std::string& b) { return std::stoull(a) < std::stoull(b); });
  return dir + "/topology-" + *newest + ".json";
}

bool KnowsAll(const v1::RouterInfoResponse& info, std::uint32_t buckets) {
  return info.modulus() >= buckets && info.available_rw() == info.modulus();
}

// Cores that the busiest process takes while nobody calls.
double BusiestAtRest(const Collection& collection) {
  constexpr double kSeconds = 5;
  const auto pids = collection.Processes();
  const auto before = ReadUsages(pids);
  std::this_thread::sleep_for(std::chrono::duration<double>(kSeconds));
  const auto after = ReadUsages(pids);
  double most = 0;
  for (const auto& [name, pid] : pids) {
    const auto begin = before.find(name), end = after.find(name);
    if (begin == before.end() || end == after.end()) continue;
    most = std::max(most, (end->second.cpu_seconds - begin->second.cpu_seconds) / kSeconds);
  }
  return most;
}

Status AddCalls(const Collection& collection, Json* out) {
  CallsPoint point;
  point.workload.keys = 10'000;
  point.driver.warm_up = milliseconds(500);
  point.driver.duration = seconds(2);
  DriverOptions driver;
  ETALON_RETURN_IF_ERROR(collection.Aim(&driver));
  ETALON_RETURN_IF_ERROR(Fill(Workload(point.workload), driver));
  ETALON_ASSIGN_OR_RETURN(const Report report, MeasureCalls(collection, point));
  const Json measured = ToJson(report);
  double micros = 0;
  for (const auto& [process, cost] : measured["processes"].items())
    if (process != "etalon-bench") micros += cost["cpuMicrosPerCall"].get<double>();
  (*out)["putsPerSecond"] = measured["all"]["callsPerSecond"];
  (*out)["cpuMicrosPerPut"] = micros;
  (*out)["errors"] = measured["errors"];
  return OkStatus();
}

Result<Json> Discover(const SystemSpec& spec, const std::string& bin_dir) {
  ETALON_ASSIGN_OR_RETURN(const auto collection, Collection::Start(bin_dir, spec));
  ETALON_ASSIGN_OR_RETURN(const std::string topology, NewestTopology(collection->dir()));
  ETALON_ASSIGN_OR_RETURN(const std::uint16_t port, controller::ChoosePort(33300, {}));
  const std::string address = "127.0.0.1:" + std::to_string(port);
  PeerProcesses processes;
  const auto begin = SteadyClock::now();
  ETALON_RETURN_IF_ERROR(processes.Start("fresh", {bin_dir + "/etalon-router", "--name", "fresh",
                                                   "--topology", topology, "--listen", address}));
  // A client that was refused waits before it connects again, so each try has its own.
  std::unique_ptr<rpc::RouterClient> router;
  for (bool done = false; !done;) {
    if (SteadyClock::now() - begin > seconds(300)) {
      return DeadlineExceeded("the fresh router does not learn all buckets");
    }
    auto client = router ? std::move(router) : std::make_unique<rpc::RouterClient>(address);
    const auto info = client->Info(seconds(1));
    if (info.ok()) router = std::move(client);
    done = info.ok() && KnowsAll(*info, spec.buckets);
    if (!done) std::this_thread::sleep_for(milliseconds(1));
  }
  const double took = std::chrono::duration<double>(SteadyClock::now() - begin).count();
  std::uint64_t storage_bytes = 0;
  ETALON_ASSIGN_OR_RETURN(const Endpoints endpoints, collection->endpoints());
  for (const Endpoints::Process& storage : endpoints.storages) {
    if (const auto usage = ReadUsage(storage.pid)) storage_bytes += usage->resident_bytes;
  }
  const auto usage = ReadUsage(processes.pids().at("fresh"));
  Json out = {{"buckets", spec.buckets},
              {"seconds", took},
              {"routerBytes", usage ? usage->resident_bytes : 0},
              {"storageBytes", storage_bytes},
              {"idlePercent", 100 * BusiestAtRest(*collection)}};
  ETALON_RETURN_IF_ERROR(AddCalls(*collection, &out));
  return out;
}

}  // namespace

Result<Json> MeasureDiscovery(const DiscoveryPlan& plan, const SystemSpec& spec,
                              const std::string& bin_dir) {
  Json points = Json::array();
  for (const std::uint32_t buckets : plan.buckets) {
    SystemSpec one = spec;
    one.buckets = buckets;
    ETALON_ASSIGN_OR_RETURN(Json point, Discover(one, bin_dir));
    points.push_back(std::move(point));
  }
  Json out = {{"points", points}};
  if (points.size() < 2) return out;
  // What one more bucket costs: programs of the same size, more buckets.
  const auto slope = [&](const char* field) {
    const Json &first = points.front(), &last = points.back();
    return (last[field].get<double>() - first[field].get<double>()) /
           (last["buckets"].get<double>() - first["buckets"].get<double>());
  };
  out["routerBytesPerBucket"] = slope("routerBytes");
  out["storageBytesPerBucket"] = slope("storageBytes");
  return out;
}

}  // namespace etalon::bench
