// The guarantees of spec.storage.replaceLostReplicas with a maxLostNodes of 1, judged from the
// storages and machines themselves. For worlds in which no disk is damaged or lost.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/operator/kube_collection.h"

namespace etalon::sim {

class ReplacementWatch final : private ApiServer::Listener {
 public:
  ReplacementWatch(KubeWorld& kube, Collection& collection, Duration after);
  ~ReplacementWatch() override { kube_.server.Unsubscribe(*this); }
  ReplacementWatch(const ReplacementWatch&) = delete;
  ReplacementWatch& operator=(const ReplacementWatch&) = delete;

  // These switch the machine off and on.
  void PowerOff(const std::string& node);
  void PowerOn(const std::string& node);

  // Must be called all the time. Returns the violation, or an empty string.
  const std::string& Check();
  int deleted_claims() const { return deleted_claims_; }

 private:
  struct Led {
    SteadyTime at;  // When the shard last had a leader.
    std::set<NodeName> members;
  };

  void Sample();
  void OnChange(const Change& change) override;
  bool IsOffFor(const std::string& node, Duration time) const;
  void CheckIsLost(const NodeName& pod, const std::string& deed);

  KubeWorld& kube_;
  Collection& collection_;
  const Duration after_;
  SteadyTime next_check_;
  std::map<std::string, SteadyTime> off_since_;    // By node.
  std::map<std::string, SteadyTime> returned_at_;  // By node, if it had been lost.
  std::map<NodeName, std::string> nodes_;          // Where each pod ran last.
  std::map<std::string, Led> shards_;              // By the name of the StatefulSet.
  int deleted_claims_ = 0;
  std::string violation_;
};

}  // namespace etalon::sim
