#include "backup/journal/cut.h"

#include <algorithm>

namespace etalon::backup {

Cut Cut::Of(const v1::WatchPosition& position) {
  Cut cut{.topology_version = position.topology_version()};
  for (const v1::JournalCursor& cursor : position.cursors()) {
    cut.indexes[ShardUid(cursor.shard())] = cursor.history().last_index();
  }
  for (const std::uint64_t shard : position.finished()) cut.finished.emplace(shard);
  return cut;
}

bool Cut::Includes(const Cut& other) const {
  const bool has_their_shards = std::ranges::all_of(other.indexes, [&](const auto& theirs) {
    const auto own = indexes.find(theirs.first);
    if (own == indexes.end())
      return theirs.second == 0 || topology_version > other.topology_version;
    return own->second >= theirs.second || finished.contains(own->first);
  });
  if (!has_their_shards || topology_version >= other.topology_version) return has_their_shards;
  // The other cut has all the entries of the shards that were removed in between.
  return std::ranges::all_of(indexes, [&](const auto& own) {
    return other.indexes.contains(own.first) || finished.contains(own.first);
  });
}

}  // namespace etalon::backup
