// What a leader does with the expiries in a mutate before it logs the call.
//
// All versions must apply a log entry alike, so these rules cannot be part of apply. Both functions
// take a call that has passed StateMachine::CheckArguments. `now` is the collection time.
#pragma once

#include <optional>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/state_machine.h"
#include "etalon/v1/call.pb.h"

namespace etalon::storage {

// At apply, `keep` means the expiry from before the request. This replaces each `keep` that follows
// another change of its record with the expiry that this change leaves. Returns the new arguments,
// or nullopt if none is replaced. A call with an increment or a touch needs none of this, because
// apply evaluates it in order (bucket::CompleteValues).
//
// Fails with INVALID_ARGUMENT if only the stored records can tell whether two changes mean the same
// record. That takes a call without a sharding key.
Result<std::optional<std::string>> ResolveKeptExpiries(const v1::Call& call,
                                                       const bucket::StateMachine& state,
                                                       UnixTime now);

// Applies bucket::CheckAbsoluteExpiry to each change.
Status CheckAbsoluteExpiries(const v1::Call& call, UnixTime wall, UnixTime now);

}  // namespace etalon::storage
