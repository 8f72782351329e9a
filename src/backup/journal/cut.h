// A position in the journals of all shards (docs/internals/change-feed.md).
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "common/ids.h"
#include "etalon/v1/router.pb.h"

namespace etalon::backup {

// It has the shards of one topology. Those that were removed before are read to their end, and
// those that are added later are at their beginning.
struct Cut {
  static Cut Of(const v1::WatchPosition& position);

  // Whether this cut has every entry that `other` has, provided that both are of one history.
  bool Includes(const Cut& other) const;

  std::uint64_t topology_version = 0;
  std::map<ShardUid, std::uint64_t> indexes = {};
  std::set<ShardUid> finished = {};  // The retired shards that are read to their end.
};

}  // namespace etalon::backup
