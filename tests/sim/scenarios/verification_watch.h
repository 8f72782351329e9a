// Records from the storages themselves which damaged replicas the operator may replace: those for
// which another replica of the shard has read all of its own files since the damage began.
#pragma once

#include <map>

#include "sim/operator/kube_world.h"

namespace etalon::sim {

class VerificationWatch {
 public:
  explicit VerificationWatch(KubeWorld& kube) : kube_(kube) {}

  // Must be called all the time.
  void Observe();
  bool MayBeReplaced(const NodeName& pod);

 private:
  void Sample();

  KubeWorld& kube_;
  SteadyTime sampled_at_;
  std::map<NodeName, SteadyTime> damaged_since_;
  // When the latest verification of each replica began that has found no damage.
  std::map<ShardUid, std::map<NodeName, SteadyTime>> verified_from_;
};

}  // namespace etalon::sim
