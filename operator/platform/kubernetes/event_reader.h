// Reads the warnings that Kubernetes reports about an object only as events. They are listed on
// demand for a few objects, because a watch would have to cache every event of the cluster.
//
// Threads: everything on the executor.
#pragma once

#include <cstdint>
#include <string>

#include "common/time.h"
#include "kube/api/client.h"
#include "kube/objects/objects.h"
#include "operator/platform/kubernetes/throttled_reads.h"

namespace etalon::controller {

class EventReader {
 public:
  // A pod's events are steps, so a later normal event ends a warning. Other controllers interleave
  // both kinds while they retry.
  enum class Warnings : std::uint8_t { kUntilNormalEvent, kLasting };

  explicit EventReader(kube::Client& client) : client_(client) {}

  // The newest warning as last read, or empty. Starts a read if one is due.
  std::string Warning(const kube::Meta& object, Warnings warnings, SteadyTime now);
  // Forgets the objects that were not asked about since the last call.
  void EndRound() { reads_.EndRound(); }

 private:
  kube::Client& client_;
  ThrottledReads reads_;  // by UID
};

}  // namespace etalon::controller
