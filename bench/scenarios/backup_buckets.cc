#include "bench/scenarios/backup_buckets.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "bench/load/collection.h"
#include "bench/load/fill.h"
#include "bench/load/usage.h"
#include "bench/peers/peer_process.h"

namespace etalon::bench {
namespace {

Result<std::unique_ptr<Collection>> StartWithRecords(const std::string& bin_dir,
                                                     const SystemSpec& spec,
                                                     const WorkloadOptions& data) {
  ETALON_ASSIGN_OR_RETURN(auto collection, Collection::Start(bin_dir, spec));
  DriverOptions driver;
  ETALON_RETURN_IF_ERROR(collection->Aim(&driver));
  ETALON_RETURN_IF_ERROR(Fill(Workload(data), driver));
  AwaitIdleStorages(collection->Processes(), std::chrono::seconds(1));
  return collection;
}

// Each run writes to a new path, so a backup reuses nothing.
Status TimeEtalonctl(const std::string& bin_dir, const Collection& collection,
                     std::vector<std::string> words, std::vector<double>* seconds) {
  PeerProcesses scratch;
  const std::string program = std::filesystem::absolute(bin_dir + "/etalonctl");
  words.insert(words.begin(), {program, "--data", collection.dir()});
  words.push_back(scratch.DirOf("output"));
  const auto begin = std::chrono::steady_clock::now();
  ETALON_RETURN_IF_ERROR(scratch.Run("etalonctl", std::move(words), std::chrono::hours(1)));
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  seconds->push_back(took.count());
  return OkStatus();
}

double MedianOfRepeats(std::vector<double> seconds) {
  std::ranges::sort(seconds);
  return (seconds[(seconds.size() - 1) / 2] + seconds[seconds.size() / 2]) / 2;
}

}  // namespace

Result<Json> MeasureBackupBuckets(const BackupBucketsPlan& plan, const SystemSpec& spec,
                                  const std::string& bin_dir) {
  SystemSpec finer = spec;
  finer.buckets = plan.many_buckets;
  finer.base_port = (spec.base_port == 0 ? Collection::kDefaultBasePort : spec.base_port) + 50;
  ETALON_ASSIGN_OR_RETURN(const auto few, StartWithRecords(bin_dir, spec, plan.data));
  ETALON_ASSIGN_OR_RETURN(const auto many, StartWithRecords(bin_dir, finer, plan.data));
  Json out = {
      {"records", plan.data.keys}, {"fewBuckets", spec.buckets}, {"manyBuckets", finer.buckets}};
  using Words = std::vector<std::string>;
  for (const Words& command : {Words{"backup", "create"}, Words{"export"}}) {
    std::vector<double> with_few;
    std::vector<double> with_many;
    // The collections take turns, so that a slow period of the machine affects both.
    for (int i = 0; i < plan.repeats; ++i) {
      ETALON_RETURN_IF_ERROR(TimeEtalonctl(bin_dir, *few, command, &with_few));
      ETALON_RETURN_IF_ERROR(TimeEtalonctl(bin_dir, *many, command, &with_many));
    }
    out[command[0] + "FewSeconds"] = MedianOfRepeats(with_few);
    out[command[0] + "ManySeconds"] = MedianOfRepeats(with_many);
    out[command[0] + "TimeRatio"] = MedianOfRepeats(with_many) / MedianOfRepeats(with_few);
  }
  return out;
}

}  // namespace etalon::bench
