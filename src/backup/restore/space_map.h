// Store keys contain the number of their space, which can differ in a restored collection.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "backup/format/manifest.h"
#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

class SpaceMap {
 public:
  // UNAVAILABLE if `target` does not have all of SpacesToLoad yet.
  static Result<SpaceMap> Create(const Manifest& backup, const v1::Topology& target);

  // Returns the records of a serialized ChunkPayload with the target's numbers, in key order.
  // Only those of dropped spaces are omitted. DATA_LOSS if a record is invalid.
  Result<std::string> Translate(std::string payload) const;

 private:
  std::uint32_t bucket_count_ = 0;
  std::map<SpaceId, SpaceId> numbers_;  // A dropped space maps to store::kNoSpace.
  bool identical_ = true;
};

}  // namespace etalon::backup
