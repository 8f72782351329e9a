// What may go wrong with a Kubernetes and with the operators in it. Everything ends by itself after
// a while, and at once by End.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/operator/kube_collection.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/whole_user.h"

namespace etalon::sim {

class KubeFaults {
 public:
  KubeFaults(KubeWorld& kube, Collection& collection, CheckedRun& run, Weather weather);

  struct Fault {
    std::string_view kind;
    std::function<void(Random&)> strike;
  };
  const std::vector<Fault>& faults() const { return faults_; }
  void End();
  // The Lease went back in time, so that for a moment two may take it for theirs.
  bool restored() const { return restored_; }

 private:
  void KillOperator(Random& random);
  void CutOperatorOff(Random& random);
  void RoughWay(Random& random);
  void StopServer(Random& random);
  void MakeBackup();
  void Restore(Random& random);
  void Touch(Random& random);
  void EndPod(Random& random);
  void StopNode(Random& random);

  bool AllWhole() const;
  std::optional<ObjectKey> AnyPod(Random& random) const;
  std::map<ObjectKey, std::string> Volumes(const Store& store) const;  // UIDs of the claims

  KubeWorld& kube_;
  Collection& collection_;
  CheckedRun& run_;
  const Weather weather_;
  std::vector<Fault> faults_;
  std::optional<Store> backup_;
  std::vector<std::string> stopped_nodes_;
  bool restored_ = false;
};

}  // namespace etalon::sim
