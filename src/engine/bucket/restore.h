// Loads a backup into a shard that was bootstrapped for it (docs/internals/backup.md).
#pragma once

#include "common/status.h"
#include "engine/bucket/shard_state.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

// Files are loaded in order and exactly once, so a step that is repeated or delayed succeeds and
// changes nothing. A rejected step changes nothing either; services.proto lists the errors.
Status ApplyRestoreStep(const v1::RestoreStep& step, ShardState& state);

// The error for whatever must wait until the shard has loaded its backup.
Status StillRestoring();

}  // namespace etalon::bucket
