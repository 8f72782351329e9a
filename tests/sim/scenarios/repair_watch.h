// Two invariants of the operator's repairs, judged from the disks themselves. It deletes no damaged
// volume if every other voter has had a bad block ever since that damage began, and it replaces one
// voter of a shard at a time.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/operator/kube_collection.h"
#include "sim/scenarios/disk_damage.h"

namespace etalon::sim {

class RepairWatch final : private ApiServer::Listener {
 public:
  RepairWatch(KubeWorld& kube, Collection& collection, BadDisks& disks);
  ~RepairWatch() override { kube_.server.Unsubscribe(*this); }
  RepairWatch(const RepairWatch&) = delete;
  RepairWatch& operator=(const RepairWatch&) = delete;

  // Must be called all the time. Returns the violation, or an empty string.
  const std::string& Check();

 private:
  void Sample();
  void OnChange(const Change& change) override;

  KubeWorld& kube_;
  Collection& collection_;
  BadDisks& disks_;
  SteadyTime next_check_;
  std::map<ShardUid, std::vector<NodeName>> voters_;
  std::map<NodeName, SteadyTime> bad_since_;  // It has had a bad block without a pause.
  // The same, but it lasts until the storage too considers itself whole again.
  std::map<NodeName, SteadyTime> damaged_since_;
  std::string violation_;
};

}  // namespace etalon::sim
