// The other people in a shared cluster. They own objects with names that the collection needs,
// delete and edit the collection's objects, set quotas and cause evictions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/scenarios/verification_watch.h"
#include "sim/scenarios/whole_faults.h"

namespace etalon::sim {

class Neighbours final : private ApiServer::Listener {
 public:
  // Creates the objects that are there before any operator starts.
  Neighbours(KubeWorld& kube, Collection& collection, Weather weather);
  ~Neighbours() override { kube_.server.Unsubscribe(*this); }
  Neighbours(const Neighbours&) = delete;
  Neighbours& operator=(const Neighbours&) = delete;

  const std::vector<KubeFaults::Fault>& faults() const { return faults_; }
  // Frees every name and lifts the quota.
  void End();

  // The invariants: no foreign object is written, and no retained volume is deleted. Empty if they
  // have held so far. Must be called all the time.
  const std::string& Check() {
    verifications_.Observe();
    return violation_;
  }
  // An edit that is still in place. Empty if there is none.
  std::string Unrepaired() const;

 private:
  void OnChange(const Change& change) override;
  void CheckClaim(const Change& change);
  void Occupy(const kube::Resource& resource, const std::string& name, Random& random);
  void Tamper(Random& random);
  void Evict(Random& random);
  void SetQuota(Random& random);

  KubeWorld& kube_;
  Collection& collection_;
  const Weather weather_;
  VerificationWatch verifications_{kube_};
  std::vector<KubeFaults::Fault> faults_;
  std::optional<SteadyTime> deletion_allowed_;  // when whenScaled was last seen to be Delete
  std::string violation_;
};

}  // namespace etalon::sim
