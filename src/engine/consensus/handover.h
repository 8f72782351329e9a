// A leadership transfer in progress, as its former leader sees it. Pure: the caller passes the
// time.
#pragma once

#include <optional>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/consensus/consensus.h"

namespace etalon::consensus {

struct Handover {
  // The outcome, or nullopt while it is open. An election takes at most `election_timeout`.
  std::optional<Status> Observe(const RaftStatus& at, SteadyTime now, Duration election_timeout) {
    if (at.role == Role::kLeader) led_at = now;
    if (at.term > term && at.leader) {
      return at.leader == to ? OkStatus() : Aborted(Reason::kNone, "another replica was elected");
    }
    if (at.role == Role::kLeader && !at.transferee) {
      return Aborted(Reason::kNone, "the target replica did not become leader in time");
    }
    if (at.role != Role::kLeader && now - led_at >= election_timeout) {
      return Aborted(Reason::kNone, "no successor was elected in time");
    }
    if (!deadline.Passed(now)) return std::nullopt;
    return DeadlineExceeded("the target replica did not become leader in time");
  }

  MemberId to;
  Term term;
  SteadyTime led_at;  // When the former leader was last seen to lead.
  Deadline deadline;
  UniqueFunction<void(Status)> done;
};

}  // namespace etalon::consensus
