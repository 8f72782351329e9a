#include "bench/scenarios/run.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "bench/limits/confinement.h"
#include "bench/limits/delayed_network.h"
#include "bench/load/fill.h"
#include "bench/load/fill_cache.h"
#include "bench/load/machine.h"
#include "bench/peers/peers.h"
#include "bench/scenarios/backup.h"
#include "bench/scenarios/backup_buckets.h"
#include "bench/scenarios/functions.h"
#include "bench/scenarios/large.h"
#include "bench/scenarios/operations.h"
#include "operator/platform/local/program_probe.h"

namespace etalon::bench {
namespace {

Result<std::unique_ptr<System>> Start(const std::string& system, const SystemSpec& spec,
                                      const std::string& bin_dir) {
  if (system == "vshard") return StartVshard(spec, 1);
  if (system == "vshard-15") return StartVshard(spec, 15);
  if (system == "redis") return StartRedis(spec);
  if (system == "valkey") return StartValkey(spec);
  if (system == "kvrocks") return StartKvrocks(spec);
  if (system == "etcd") return StartEtcd(spec);
  ETALON_ASSIGN_OR_RETURN(std::unique_ptr<System> ours, Collection::Start(bin_dir, spec));
  return ours;
}

Result<Json> MeasurePoints(const System& system, const CallsPlan& plan) {
  DriverOptions driver;
  ETALON_RETURN_IF_ERROR(system.Aim(&driver));
  if (!plan.points.empty()) {
    ETALON_RETURN_IF_ERROR(Fill(Workload(plan.points.front().workload), driver)
                               .Annotate("the keys cannot be written"));
  }
  Json out = Json::array();
  for (const CallsPoint& point : plan.points) {
    const WorkloadOptions& mix = point.workload;
    if (driver.connect && mix.txns + mix.updates + mix.scans > 0) continue;  // no peer does them
    ETALON_ASSIGN_OR_RETURN(const Report report, MeasureCalls(system, point));
    out.push_back(ToJson(report));
  }
  return Json{{"points", std::move(out)}};
}

Result<Json> Measure(const Scenario& s, const std::string& system, const std::string& bin_dir,
                     const std::string& baseline_bin_dir, const std::string& fill_cache,
                     Confinement& confinement) {
  if (const auto* large = std::get_if<LargePlan>(&s.plan)) {
    ETALON_ASSIGN_OR_RETURN(const auto running, Start(system, s.system, bin_dir));
    return MeasureLarge(*large, *running, dynamic_cast<Collection*>(running.get()), confinement);
  }
  confinement.SetDiskDelay(s.system.disk_delay);
  if (const auto* functions = std::get_if<FunctionsPlan>(&s.plan)) {
    ETALON_ASSIGN_OR_RETURN(const auto running, Start(system, s.system, bin_dir));
    return MeasureFunctions(*functions, *running);
  }
  const auto* calls = std::get_if<CallsPlan>(&s.plan);
  const auto* reshard = std::get_if<ReshardOptions>(&s.plan);
  // A copy's cached pages would escape a memory limit.
  if (reshard != nullptr && !fill_cache.empty() && system.starts_with(kOurSystem) &&
      s.system.memory_bytes == 0) {
    ETALON_ASSIGN_OR_RETURN(const auto copy,
                            StartFromFillCache(fill_cache, bin_dir, s.system, *reshard));
    ETALON_ASSIGN_OR_RETURN(const ReshardReport report, ReshardFilled(*copy, *reshard));
    return ToJson(report);
  }
  if (calls != nullptr || reshard != nullptr) {
    ETALON_ASSIGN_OR_RETURN(const auto running, Start(system, s.system, bin_dir));
    if (calls != nullptr) return MeasurePoints(*running, *calls);
    ETALON_ASSIGN_OR_RETURN(const ReshardReport report, Reshard(*running, *reshard));
    return ToJson(report);
  }
  if (!system.starts_with(kOurSystem))
    return NotFound("a peer is measured with calls, reshard, large and functions alone");
  if (const auto* discovery = std::get_if<DiscoveryPlan>(&s.plan)) {
    return MeasureDiscovery(*discovery, s.system, bin_dir);
  }
  if (const auto* operations = std::get_if<OperationsPlan>(&s.plan)) {
    return MeasureOperations(*operations, s.system, bin_dir);
  }
  if (const auto* backup = std::get_if<BackupPlan>(&s.plan)) {
    return MeasureBackup(*backup, s.system, bin_dir, baseline_bin_dir);
  }
  if (const auto* buckets = std::get_if<BackupBucketsPlan>(&s.plan)) {
    return MeasureBackupBuckets(*buckets, s.system, bin_dir);
  }
  ETALON_ASSIGN_OR_RETURN(const auto collection, Collection::Start(bin_dir, s.system));
  if (const auto* recovery = std::get_if<RecoveryPlan>(&s.plan)) {
    return MeasureRecovery(*collection, recovery->reshard);
  }
  return MeasureReplacement(*collection, std::get<ReplacementPlan>(s.plan).data);
}

// Earlier versions have no spec.rebalancing.pace, and move at full speed.
bool HasPace(const std::string& bin_dir) {
  const std::filesystem::path scratch =
      std::filesystem::temp_directory_path() / fmt::format("etalon-version-{}", getpid());
  controller::ProgramProbe storage(bin_dir + "/etalon-storage", scratch);
  const std::string& version = storage.Version(SteadyTime());
  return version != controller::kFirstVersion && version != "0.2.0";
}

}  // namespace

Result<Json> RunScenario(const Scenario& scenario, const std::string& system,
                         const Programs& programs, const std::string& fill_cache) {
  const std::vector<std::string>& peers = scenario.peers;
  if (system != kOurSystem && std::find(peers.begin(), peers.end(), system) == peers.end()) {
    return NotFound(system + " is not among the scenario's peers");
  }
  const std::string& bin_dir =
      system == kBaselineSystem ? programs.baseline_bin_dir : programs.bin_dir;
  if (bin_dir.empty()) return NotFound("no baseline was given: see --baseline");
  const std::uint64_t memory = scenario.system.memory_bytes;
  const bool slow = scenario.system.disk_delay != Duration::zero();
  const double cores = scenario.system.cpu_cores;
  ETALON_ASSIGN_OR_RETURN(
      const auto confinement,
      Confinement::Create({memory, slow ? programs.slow_disk_library : "", cores}));
  std::unique_ptr<DelayedNetwork> network;
  if (scenario.system.round_trip != Duration::zero()) {
    ETALON_ASSIGN_OR_RETURN(network, DelayedNetwork::Enter(scenario.system.round_trip));
  }
  Scenario confined = scenario;
  confined.system.secure = system == kSecureSystem;
  if (system == kBaselineSystem && !HasPace(bin_dir)) confined.system.pace.clear();
  if (memory != 0 || slow || cores != 0) confined.system.launcher = confinement->launcher();
  Json machine = DescribeMachine();
  ETALON_ASSIGN_OR_RETURN(Json result, Measure(confined, system, bin_dir, programs.baseline_bin_dir,
                                               fill_cache, *confinement));
  if (memory != 0) result["oomKills"] = confinement->OomKills();
  if (confinement->OomKills() > 0) result["violations"]["a storage was OOM-killed"] = 1;
  return Json{{"scenario", scenario.name},
              {"kind", scenario.kind},
              {"system", system},
              {"machine", std::move(machine)},
              {"result", std::move(result)}};
}

}  // namespace etalon::bench
