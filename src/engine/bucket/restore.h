// Loads a backup into a shard that was bootstrapped for it (docs/internals/backup.md).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "common/status.h"
#include "engine/bucket/chunk_records.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/shard_state.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

struct RestoredRecords {
  std::vector<ChunkRecord> records;  // They refer to the payload.
  std::set<std::uint32_t> spaces;
  std::vector<std::uint32_t> buckets;
};
// Checks all that needs no other state, so any thread may call it. `ttl_spaces` may be null.
Result<RestoredRecords> ParseRestoreLoad(const v1::RestoreLoad& load, std::uint32_t bucket_count,
                                         const TtlSpaces* ttl_spaces);
// INVALID_ARGUMENT unless the record of a backup is a put, with an expiry if its space has a TTL.
Status CheckBackupRecord(const ChunkRecord& record, SpaceId space, const TtlSpaces* ttl_spaces);

// The command that has the effect of the load in `step`, once it is given a table and its spaces.
v1::RestoreTable DescribeRestoreLoad(const v1::RestoreStep& step, std::uint64_t records);

// Files are loaded in order and exactly once, so a step that is repeated or delayed succeeds and
// changes nothing. A rejected step changes nothing either; services.proto lists the errors.
Status ApplyRestoreStep(const v1::RestoreStep& step, ShardState& state);
Status ApplyRestoreTable(const v1::RestoreTable& command, ShardState& state);

inline bool IsLoading(const std::optional<v1::RestoreState>& restore) {
  return restore && restore->phase() == v1::RestoreState::LOADING;
}

// The error for whatever must wait until the shard has loaded its backup.
Status StillRestoring();

}  // namespace etalon::bucket
