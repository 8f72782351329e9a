// What is measured: a collection of ours, or a peer that does the same work.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "bench/load/driver.h"
#include "common/status.h"

namespace etalon::bench {

inline constexpr char kExpiringSpace[] = "expiring";

struct SystemSpec {
  int shards = 1;
  int replicas = 1;  // Per shard. Those of VShard, Redis and Valkey are asynchronous.
  int routers = 1;   // where there are any
  std::uint32_t buckets = 3000;
  std::uint64_t transfer_bytes_per_second = 0;  // of each shard of ours; 0: the default
  std::string pace = {};                        // spec.rebalancing.pace. Empty omits the field.
  std::uint64_t memory_bytes = 0;               // The limit of each storage. 0 means none.
  Duration disk_delay{};                        // Of each read and sync of a storage.
  double cpu_cores = 0;                         // The quota of each storage. 0 means none.
  // Confinement::launcher(), through which storages are started to apply the three limits above.
  std::string launcher;
  Duration round_trip{};        // Between any two processes, including the load's.
  bool secure = false;          // Etalon has spec.security, and the load logs in with a password.
  bool counters = false;        // The system serves kIncrementFunction.
  bool awaits_restore = false;  // Etalon starts with an empty spec.restoreFrom.
  bool changes = false;         // Etalon has the change feed.
  bool use_client = false;      // Loads that default to the Pipe go through the client too.
  int base_port = 0;  // Etalon and VShard listen on ports from this one on. 0 means their own.
  std::string app_module = {};  // If not empty, Etalon serves this Lua source as the module "app".
  int ttl_seconds = 0;          // If not 0, Etalon also has kExpiringSpace, with this default TTL.
};

struct Moves {
  double seconds = 0;
  std::uint64_t buckets = 0;  // that changed their shard, of `of`
  std::uint64_t of = 0;
  // For how long nobody could write a bucket that moved, seconds; nullopt: the system does not
  // tell.
  struct Unwritable {
    double p50 = 0, p99 = 0, max = 0;
  };
  std::optional<Unwritable> unwritable;
};

class System {
 public:
  virtual ~System() = default;
  virtual const SystemSpec& spec() const = 0;
  // The directory that holds all its data.
  virtual const std::string& dir() const = 0;
  // Fills in where calls go and, where need be, how this system takes them.
  virtual Status Aim(DriverOptions* driver) const = 0;
  // Process IDs of those that run, by name.
  virtual std::map<std::string, int> Processes() const = 0;
  // Changes the number of shards; returns when every shard has its share and nothing moves.
  virtual Result<Moves> Reshard(int shards, Duration limit) = 0;
  // Returns a function for one other thread, or null. It reads the mean background budget of the
  // shards that exist now, in bytes per second, which is infinite if one is unlimited.
  virtual std::function<double()> BudgetReader() const { return nullptr; }
  // The sum of all counters of kIncrementFunction. No increment may be in flight.
  virtual Result<std::uint64_t> SumCounters() {
    return InvalidArgument("this system is not measured with stored functions");
  }
};

}  // namespace etalon::bench
