// Somebody who never makes up his mind about a collection on Kubernetes.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "sim/operator/kube_collection.h"

namespace etalon::sim {

// How much the clients may notice. kCalm: nothing that could make a call fail.
enum class Weather : unsigned char { kCalm, kRough };

class User {
 public:
  static constexpr char kName[] = "orders";

  // What he begins with: a ShardedCollection's spec.
  static Json FirstSpec(Random& random, Weather weather);

  User(KubeWorld& kube, Json spec, Weather weather);

  struct Change {
    std::string_view kind;
    std::function<void(Random&)> make;
  };
  const std::vector<Change>& changes() const { return changes_; }
  // In the end he wants what can be had: nothing is locked, paused or of an image that is missing.
  void MakeUpHisMind(Random& random);
  std::size_t shards() const { return spec_["shardNum"].get<std::size_t>(); }
  std::size_t replicas() const { return spec_["replicasPerShard"].get<std::size_t>(); }
  bool holds_format_back() const { return spec_.contains("maxFormat"); }

 private:
  void Say(const Json& patch);  // of the spec
  std::string AnyImage(Random& random);

  KubeWorld& kube_;
  Json spec_;
  std::vector<Change> changes_;
  int images_ = 0;
  int spaces_ = 0;
};

// Pins buckets, or takes pins off, by hand: a shard of theirs cannot be emptied.
void Pin(Collection& collection, Random& random);
// Asks for all of them to be taken off. What is still in the way; empty: nothing.
std::string Unpin(Collection& collection);

}  // namespace etalon::sim
