// Balancing by bytes waits for transfers to end. One with a locked or removed shard may never end,
// and a lock is how users exclude a failed shard. Such a transfer is therefore *parked* once this
// shard does not serve its buckets: nothing waits for it, and its bytes do not count.
#pragma once

#include <cstdint>

#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"

namespace etalon::balance {

// Whether `bucket` is in a parked transfer, given the shard at the other end.
bool IsParked(const bucket::StateMachine& state, std::uint32_t bucket, ShardUid peer);

bool HasUnparkedTransfers(const bucket::StateMachine& state);

// Estimates the bytes of the shard's records outside parked transfers.
std::uint64_t UnparkedBytes(const bucket::StateMachine& state, const store::Store& store);

}  // namespace etalon::balance
