// The clients' rules for request IDs, for the writes that etalonctl sends to the Router service.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/router.pb.h"

namespace etalon::ctl {

// An ID that is first used now, for a call with that timeout.
v1::RequestId ExpiringRequestId(std::uint64_t client, std::uint64_t sequence, Duration timeout);

// How much longer an attempt with `id` may run, by the wall clock. It may be negative.
Duration TimeToSend(const v1::RequestId& id);

// `status`, or OUTCOME_UNKNOWN if it leaves the write in doubt. `repeat` says that an earlier
// attempt may have been applied.
Status WriteOutcome(const Status& status, bool repeat);

// Sends a write whose ID has an expiry. It raises the expiry if this machine's clock is behind.
using SendCall = std::function<Result<std::string>(const v1::ClientCall&, Duration timeout)>;
Result<std::string> RunUntypedWrite(v1::ClientCall call, Duration timeout, bool repeat,
                                    const SendCall& send);

}  // namespace etalon::ctl
