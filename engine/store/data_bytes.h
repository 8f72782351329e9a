// The size of a store's records, for decisions that must not count the buckets that have left.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/store/keys.h"
#include "engine/store/store.h"

namespace etalon::store {

// Estimates the bytes of all records, without the deleted ranges that are still on the disk.
inline std::uint64_t LiveDataBytes(const Store& store) {
  const KeyRange all = DataRange();
  const std::uint64_t bytes = store.ApproximateBytes(all.begin, all.end);
  return bytes - std::min(bytes, static_cast<std::uint64_t>(store.Gauges()["garbage_bytes"]));
}

}  // namespace etalon::store
