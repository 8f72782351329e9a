// Dates the positions of an archive by the archiver's clock (docs/internals/archive.md#times).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "backup/journal/cut.h"
#include "common/ids.h"
#include "etalon/v1/archive.pb.h"

namespace etalon::backup {

// A mark is a leader's cursor, with the time before the request for it. An archive that reaches the
// mark has all of the shard's changes up to that time.
class LeaderMarks {
 public:
  // Takes the indexes that the leaders have returned to requests that began at this Unix time.
  void Add(const std::map<ShardUid, std::uint64_t>& indexes, std::int64_t asked_millis);
  // Sets the shards of a seal that has its position and topology. Returns the names of those that
  // have not reached a mark of the last call of Add.
  std::vector<std::string> Describe(const v1::Seal& previous, v1::Seal* seal);

 private:
  // The oldest mark that is not reached stays, so a shard that is always behind still advances.
  std::map<ShardUid, std::vector<v1::SealedShard>> pending_;
  std::uint64_t asked_millis_ = 0;
};

}  // namespace etalon::backup
