// The keys that workloads use. Some of them collide, so that every scenario checks that sharding
// keys with the same hash keep their records apart.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "sim/collection.h"

namespace etalon::sim {

struct WorkloadKey {
  std::string name;          // The record key.
  std::string sharding_key;  // Equal to `name`, except for a twin.

  bool is_twin() const { return sharding_key != name; }
  // Tells a twin from its sibling in messages and values.
  std::string label() const { return is_twin() ? name + "'" : name; }
};

// Key number `i`, named `prefix` and a number. If the collection has colliding keys, every third
// key is the twin of the one before it: it has the same record key and another sharding key with
// the same CRC-32.
WorkloadKey DrawKey(const Collection& collection, std::string_view prefix, std::size_t i);

}  // namespace etalon::sim
