// Computes the stored values of a transaction's puts at apply: counters, touched values and
// expiries.
#pragma once

#include <cstdint>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/records.h"
#include "engine/bucket/txn.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

// What the TTLs of one call count from.
struct TtlOrigin {
  UnixTime time;
  std::uint64_t period = 0;
};

// Gives each put of `txn` the bytes to store, and removes the touches of missing records. Adds the
// results of the updates to `result`, and returns the new expiries that are not 0.
//
// In a transaction with updates, each change sees the ones before it. In any other, `keep` means
// the expiry from before the transaction, as it does in format 6.
//
// Fails with NOT_A_NUMBER, COUNTER_OVERFLOW, TOO_LARGE, or as Records does. No mutation is removed
// in that case.
Result<std::vector<std::uint64_t>> CompleteValues(TtlOrigin origin, Records& records, Txn* txn,
                                                  v1::MutateResult* result);

}  // namespace etalon::bucket
