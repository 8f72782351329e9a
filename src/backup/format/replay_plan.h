// The archived changes that turn a base backup into a later state.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "backup/format/archive_files.h"
#include "common/ids.h"

namespace etalon::backup {

struct ReplayPlan {
  // Their changes are applied in this order. The base may have the first ones already.
  std::vector<SegmentFile> segments = {};
  // A shard's entries after this index are left out. A shard that is absent has no limit.
  std::map<ShardUid, std::uint64_t> last_indexes = {};
  // Changes in these spaces are left out. Any other space is in the manifest, unless it was both
  // created and dropped between two seals. Such a change is FAILED_PRECONDITION.
  std::set<SpaceId> dropped_spaces = {};
  // Describes the state in messages, such as "2027-01-02T08:14:00.000Z" or "the point x".
  std::string description = {};
  // The Unix time up to which the state has all of a shard's changes, by the shard's name.
  std::map<std::string, std::int64_t> reached_millis = {};
  // For the latest state: the names of the shards that were behind in its seal.
  std::vector<std::string> behind = {};

  bool Includes(ShardUid shard, std::uint64_t index) const {
    const auto limit = last_indexes.find(shard);
    return limit == last_indexes.end() || index <= limit->second;
  }
};

}  // namespace etalon::backup
