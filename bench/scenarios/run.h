// Runs scenarios: each starts what it measures, and ends it.
#pragma once

#include <string>

#include "bench/load/collection.h"
#include "bench/load/json.h"
#include "bench/scenarios/scenario.h"

namespace etalon::bench {

struct Programs {
  std::string bin_dir;
  std::string baseline_bin_dir;  // Empty if there is no baseline.
  std::string slow_disk_library;
};

// `system` is one of kSystems. NOT_FOUND when it is not installed or not a peer in this scenario.
// Requirements that did not hold are listed in the result under "violations".
// If `fill_cache` names a directory, Etalon starts a `reshard` scenario with StartFromFillCache.
Result<Json> RunScenario(const Scenario& scenario, const std::string& system,
                         const Programs& programs, const std::string& fill_cache);

// How long a fresh router takes until it knows the owner of each bucket, and what each process
// holds in memory then.
Result<Json> MeasureDiscovery(const DiscoveryPlan& plan, const SystemSpec& spec,
                              const std::string& bin_dir);
// SIGKILL of a storage while buckets leave it: until it serves, until all is balanced.
Result<Json> MeasureRecovery(Collection& collection, const ReshardOptions& options);
// The disk of a follower is gone: until another one is a voter that is level with its leader.
Result<Json> MeasureReplacement(Collection& collection, const ReshardOptions& options);

}  // namespace etalon::bench
