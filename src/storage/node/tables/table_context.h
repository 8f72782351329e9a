// What the parts of table staging share (docs/internals/tables.md). Core executor only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "common/ids.h"
#include "engine/bucket/table_chunks.h"
#include "engine/transfer/table_outbox.h"
#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/background_budget.h"

namespace etalon::storage {

// The largest part of a file that a replica serves.
inline constexpr std::uint32_t kMaxTablePartBytes = 1U << 20U;

// Rates and budgets count keys and values, so a part counts as its share of those.
inline std::uint64_t RecordBytesOfPart(const v1::TableFile& table, std::uint64_t part_size) {
  return part_size * table.bytes() / std::max<std::uint64_t>(table.size(), 1);
}

// Everything must outlive the objects that are given a copy.
struct TableContext {
  Env& env;
  const transfer::TableOptions& options;
  CollectionId collection;
  BackgroundBudget& budget;

  // Thread-safe.
  std::string Encode(std::uint64_t id, v1::TableMessage message) const {
    message.set_id(id);
    v1::NodeMessage envelope;
    envelope.set_collection(collection.value());
    *envelope.mutable_table() = std::move(message);
    return envelope.SerializeAsString();
  }
  // The message may be lost, so every request is repeated.
  void Send(const NodeName& to, std::uint64_t id, v1::TableMessage message) const {
    const Lane lane = message.has_part() ? Lane::kBulk : Lane::kControl;
    (void)env.net.Send(to, lane, Encode(id, std::move(message)));
  }
  // Removes what a failed attempt has left of a file.
  void Discard(std::uint64_t id) const {
    const std::string path = bucket::TablePath(id);
    env.disk.bulk().Submit({DiskOp::Remove(path + ".new"), DiskOp::Remove(path)},
                           [](const Status&) {});
  }
  SteadyTime Now() const { return env.clock.Now(); }
};

}  // namespace etalon::storage
