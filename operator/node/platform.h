// Where processes run and records are kept.
#pragma once

#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "operator/plan/actions.h"
#include "operator/plan/observed.h"

namespace etalon::controller {

class Platform {
 public:
  virtual ~Platform() = default;

  // Everything but what the processes answer: their `info`, and what is remembered from earlier
  // rounds. Cheap.
  virtual Observed Observe(SteadyTime now) = 0;

  // One of Adopt, StartStorage, StopStorage, StopShard, RestartStorage, ReplaceDisk, StartRouter,
  // RestartRouter, StopRouter, SetRouters, Declare, CreateTopology, CreateSettings, CreateForm,
  // CompactForm, RecordFormat, RecordRestore, RecordVolumeSize, StartRestore, StopRestore,
  // StartArchiver, StopArchiver, StartBase, StopBase, and
  // DeleteShard, whose proof the caller has read. `done` runs once, on the executor or from within
  // the call, when it has begun; what it leads to is seen by Observe, from then on. What Create*
  // was given is durable then. ALREADY_EXISTS means that a name is taken by something that does not
  // belong to the collection.
  using Done = UniqueFunction<void(const Status&)>;
  virtual void Carry(SteadyTime now, const Action& action, Done done) = 0;
};

}  // namespace etalon::controller
