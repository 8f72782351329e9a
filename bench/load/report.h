// Calls for a while: what is asked for, what came of it, as a table for people and JSON for
// programs.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "bench/load/driver.h"
#include "bench/load/json.h"
#include "bench/load/system.h"
#include "bench/load/usage.h"

namespace etalon::bench {

// One kind of load.
struct CallsPoint {
  WorkloadOptions workload;
  DriverOptions driver;
  std::string label = {};  // Ends the name, to tell otherwise equal loads apart.

  // "put, 64 outstanding", the same for every system.
  std::string Name() const;
  // All that was asked for.
  std::string Describe() const;
};

struct Report {
  CallsPoint point;
  std::optional<Transport> transport;  // The one that was used. Empty for a peer.
  Measured measured;
  // Of every process of the system and of the bench itself, when what is measured began and ended.
  std::map<std::string, Usage> before, after;
};

// The keys are there already.
Result<Report> MeasureCalls(const System& system, const CallsPoint& point,
                            Ledger* ledger = nullptr);

std::string ToTable(const Report& report);
Json ToJson(const Report& report);

}  // namespace etalon::bench
