// A scenario is a file of few lines that says what is measured; bench/README.md has its fields.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "bench/load/report.h"
#include "bench/load/reshard.h"
#include "bench/load/system.h"
#include "common/status.h"

namespace etalon::bench {

struct CallsPlan {
  std::vector<CallsPoint> points;  // one after the other, over the same keys
};
// Increments of counters by a stored function. The last point has all keys.
struct FunctionsPlan {
  std::vector<CallsPoint> points;
};
struct DiscoveryPlan {
  std::vector<std::uint32_t> buckets;  // a collection each
};
// A storage dies in the middle of this resharding.
struct RecoveryPlan {
  ReshardOptions reshard;
};
// A replica loses its disk under these writers.
struct ReplacementPlan {
  ReshardOptions data;
};

// One shard with more data than memory.
struct LargePlan {
  std::uint64_t data_bytes = 0;  // On disk, approximately.
  std::size_t record_bytes = 0;
  std::uint64_t max_disk_bytes = 0;  // For all storages together. 0 means no limit.
  Duration duration{};               // Of each load.
  Duration limit{};                  // For the split, and for the new replica.
  std::vector<std::string> steps;
  std::vector<CallsPoint> points;  // Their number of keys is that of Data().

  bool Has(const std::string& step) const;
  WorkloadOptions Data() const;
};

struct BackupPlan {
  std::uint64_t data_bytes = 0;  // Of the values.
  std::size_t record_bytes = 0;
  int to = 0;  // The number of shards to restore into.
  int writers = 0;
  Duration duration{};  // Of the writers alone.
  std::vector<std::string> steps = {};

  bool Has(const std::string& step) const;
  WorkloadOptions Data() const;
};

// The same records in the system's number of buckets and in a larger one.
struct BackupBucketsPlan {
  WorkloadOptions data;
  std::uint32_t many_buckets = 0;
  int repeats = 0;
};

// Pages, a queue, and the space of deleted and expired records.
struct OperationsPlan {
  std::vector<std::string> steps;
  std::uint64_t keys = 0;     // Sharding keys to read pages of.
  std::uint64_t jobs = 0;     // That pass through the queue first.
  std::uint64_t takes = 0;    // In each measurement.
  std::uint64_t records = 0;  // Of which most are deleted, or expire.
  Duration limit{};           // For their space to return.
};

inline constexpr char kOurSystem[] = "etalon";
// Etalon from other programs, usually those of the last release.
inline constexpr char kBaselineSystem[] = "etalon-baseline";
// Etalon with spec.security.
inline constexpr char kSecureSystem[] = "etalon-secure";
inline const std::vector<std::string> kSystems = {kOurSystem, kBaselineSystem, kSecureSystem,
                                                  "vshard",   "vshard-15",     "redis",
                                                  "valkey",   "kvrocks",       "etcd"};

struct Scenario {
  std::string name;
  std::string kind;                // calls, reshard, ...
  std::vector<std::string> peers;  // the same work is given to them
  SystemSpec system;
  std::variant<CallsPlan, ReshardOptions, DiscoveryPlan, RecoveryPlan, ReplacementPlan, LargePlan,
               FunctionsPlan, BackupPlan, BackupBucketsPlan, OperationsPlan>
      plan;

  // Multiplies the amount of data of a resharding, a large or a backup scenario.
  void ScaleData(double factor);
};

// INVALID_ARGUMENT with all errors, each with the path of its field.
Result<Scenario> ParseScenario(const std::string& name, const std::string& yaml);
// The name is that of the file without its ending.
Result<Scenario> ReadScenario(const std::string& path);

}  // namespace etalon::bench
