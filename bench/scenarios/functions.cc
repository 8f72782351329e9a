#include "bench/scenarios/functions.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "bench/load/fill.h"
#include "bench/load/report.h"

namespace etalon::bench {

Result<Json> MeasureFunctions(const FunctionsPlan& plan, System& system) {
  DriverOptions driver;
  ETALON_RETURN_IF_ERROR(system.Aim(&driver));
  if (driver.bypass_client) return InvalidArgument("these programs have no stored functions");
  ETALON_RETURN_IF_ERROR(
      Fill(Workload(plan.points.back().workload), driver).Annotate("cannot create the counters"));
  Json out = Json::object();
  std::uint64_t acknowledged = 0;
  std::uint64_t failed = 0;
  for (const CallsPoint& point : plan.points) {
    ETALON_ASSIGN_OR_RETURN(const Report report, MeasureCalls(system, point));
    out["points"].push_back(ToJson(report));
    acknowledged += report.measured.warm_up_calls + report.measured.calls();
    failed += report.measured.warm_up_failures + report.measured.failures();
  }
  ETALON_ASSIGN_OR_RETURN(const std::uint64_t sum, system.SumCounters());
  out["acknowledgedIncrements"] = acknowledged;
  out["counterSum"] = sum;
  out["miscountedIncrements"] = std::max(sum, acknowledged) - std::min(sum, acknowledged);
  out["failedCalls"] = failed;
  if (failed > 0) out["violations"]["calls failed"] = 1;
  if (sum != acknowledged) out["violations"]["the counters differ from the acknowledged calls"] = 1;
  return out;
}

}  // namespace etalon::bench
