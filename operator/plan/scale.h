// What follows from a wished number of shards, for the planner and for who asks beforehand
// (forecast.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Below so many buckets a shard the spread is coarse.
inline constexpr std::uint64_t kFewBuckets = 100;

// When there are too many shards, whether `a` goes before `b`: one marked Draining first, then the
// younger one.
bool GoesBefore(const CollectionSpec& spec, const std::string& a, const std::string& b);

// New shards, and those that could give them buckets.
struct Births {
  std::size_t unborn = 0;
  std::size_t sources = 0;
  std::uint64_t most = 0;  // buckets of the largest source
  std::uint64_t modulus = 0;
};
// Whether each new shard is born of one old one, which gives it half of its buckets; else the
// rebalancer fills them all.
bool BornBySplit(const CollectionSpec& spec, const Births& births);

// Whether shards differ by whole buckets so much that the load cannot be spread evenly.
bool HasFewBuckets(const CollectionSpec& spec, std::uint64_t modulus);

struct ScaleDownPlan {
  std::vector<std::size_t> victims;  // Positions in View::shards().
  std::string down_blocked;          // why no shard may go; empty: nothing stands against it
};

// Chooses all surplus shards, or none. The caller gives them Role::kVictim.
ScaleDownPlan ChooseVictims(const CollectionSpec& spec, const View& view);

}  // namespace etalon::controller
