// etalonctl backup archive (docs/operate/point-in-time-recovery.md).
#pragma once

#include "common/status.h"
#include "common/time.h"
#include "ctl/backup/commands.h"
#include "ctl/open_target.h"

namespace etalon::ctl {

// Runs the archiver, and succeeds after SIGINT or SIGTERM. It outlasts every outage, also one at
// its start, and fails only with INVALID_ARGUMENT for its options.
Status RunArchiverCommand(const BackupOptions& options, const TargetOptions& target,
                          Duration timeout);

}  // namespace etalon::ctl
