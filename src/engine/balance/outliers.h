// Finds a bucket that no placement can balance.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "engine/balance/shard_facts.h"

namespace etalon::balance {

// Each alert text is empty if there is no outlier, and nullopt if a shard has yet to report.
struct Outliers {
  std::optional<std::string> too_large;
  std::optional<std::string> too_hot;
  bool needs_calls = false;  // Some bucket is hot, so every shard must report its calls.
};

Outliers FindOutliers(std::span<const ShardFacts> shards);

}  // namespace etalon::balance
