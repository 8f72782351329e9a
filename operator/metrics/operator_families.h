// What Prometheus is told by the operator: of its collections, and of itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/metrics/samples.h"
#include "kube/api/client.h"
#include "kube/informer/reflector.h"
#include "operator/plan/conditions.h"
#include "proto/latency_histogram.h"

namespace etalon::controller {

// From a collection's status.backup. Times are in Unix seconds.
struct BackupMetrics {
  std::optional<double> schedule_start = {};
  std::optional<double> last_success = {};
  std::optional<double> last_failure = {};
  // These describe the last successful backup.
  std::optional<double> duration_seconds = {};
  std::optional<double> bytes = {};
  std::optional<double> stored_bytes = {};
  std::optional<double> uploaded_bytes = {};
  // These are 0 or 1, and absent before the first result.
  std::optional<double> verification_failed = {};
  std::optional<double> retention_failed = {};
};

struct CollectionFacts {
  std::string ns;
  std::string name;
  const Report* report = nullptr;       // the last one; null: none was made yet
  std::optional<double> last_progress;  // Progress::last
  std::optional<double> unix_now = {};  // Without it, the expiry of certificates is left out.
  BackupMetrics backup = {};
  SteadyTime now = {};  // The same moment as `unix_now`.
};

// `collections` in the order in which they shall be shown.
metrics::Families CollectionFamilies(const std::vector<CollectionFacts>& collections);

// Of the process; what is counted is counted by whoever runs the reconcilers.
struct OperatorFacts {
  std::string version;
  bool leader = false;
  std::size_t queue_length = 0;         // collections that wait to be looked at
  std::uint64_t reconciles_ok = 0;      // rounds over one collection
  std::uint64_t reconciles_failed = 0;  // those in which something could not be done
  LatencyHistogram reconcile_seconds;   // of both
  std::uint64_t applies_changed = 0;    // objects that the API server has changed
  std::uint64_t applies_unchanged = 0;  // those that were as they should be
  kube::ClientCounters api;
  std::map<std::string, kube::ReflectorCounters> informers;  // by resource, as "pods"
};

metrics::Families OperatorFamilies(const OperatorFacts& facts);

}  // namespace etalon::controller
