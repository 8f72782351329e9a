// The commands of docs/operate/disaster-recovery.md. They print like those of ctl/commands.h.
#pragma once

#include <string>

#include "ctl/output.h"
#include "ctl/target.h"
#include "repair/repair.h"

namespace etalon::ctl {

// Forces a quorum recovery. Without `allow_behind`, rejects a replica that is behind another one.
Status RecoverReplica(Target& target, Format format, const std::string& name, bool confirmed,
                      bool allow_behind);

// Prints what was done and what is left. FAILED_PRECONDITION if anything is left.
Status RepairBuckets(Target& target, Format format, const repair::RepairOptions& options);

// Isolates the replicas of the shard that respond and have data, or returns them to service.
// FAILED_PRECONDITION if the shard has a leader that knows of no damage.
Status IsolateShard(Target& target, Format format, const std::string& shard, bool undo);

// Succeeds once the shard is fenced and its transfers have ended. `timeout` applies to the wait
// for the operator, and again to the wait for the other shards.
Status AbandonShard(Target& target, Format format, const std::string& shard, bool confirmed,
                    Duration timeout);

// Sets the collection time of every reachable shard back to the servers' clocks. Unless
// `confirmed`, it only says what that would do.
Status SetTimeBack(Target& target, Format format, bool confirmed);

}  // namespace etalon::ctl
