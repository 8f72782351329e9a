#include "engine/balance/parked_transfers.h"

#include <algorithm>
#include <optional>

#include "engine/store/data_bytes.h"
#include "engine/transfer/chunks.h"
#include "engine/transfer/peers.h"

namespace etalon::balance {

bool IsParked(const bucket::StateMachine& state, std::uint32_t bucket, ShardUid peer) {
  if (!state.settings().balance_by_bytes()) return false;
  const std::optional<bucket::Row> row = state.FindRow(bucket);
  return row && !bucket::IsReadable(row->status) &&
         (transfer::IsLocked(state.settings(), peer) ||
          transfer::IsRemoved(state.topology(), peer));
}

bool HasUnparkedTransfers(const bucket::StateMachine& state) {
  for (const auto& [id, x] : state.outgoing()) {
    if (!IsParked(state, x.set.front().bucket, x.target)) return true;
  }
  for (const auto& [id, x] : state.incoming()) {
    if (!IsParked(state, x.set.front().bucket, id.source)) return true;
  }
  return false;
}

std::uint64_t UnparkedBytes(const bucket::StateMachine& state, const store::Store& store) {
  std::uint64_t bytes = store::LiveDataBytes(store);
  const auto subtract = [&](const auto& x, ShardUid peer) {
    if (!IsParked(state, x.set.front().bucket, peer)) return;
    for (const store::KeyRange& range :
         transfer::RangesOf(x.level, transfer::Numbers(x.set), state.bucket_count())) {
      bytes -= std::min(bytes, store.ApproximateBytes(range.begin, range.end));
    }
  };
  for (const auto& [id, x] : state.outgoing()) subtract(x, x.target);
  for (const auto& [id, x] : state.incoming()) subtract(x, id.source);
  return bytes;
}

}  // namespace etalon::balance
