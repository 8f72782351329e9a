// The unit of the router's flow control.
#pragma once

#include <compare>
#include <cstdint>

#include "common/ids.h"

namespace etalon::router {

// The calls of one kind to one shard. A shard can serve one kind while another is stuck or slow.
struct Flow {
  enum class Kind : std::uint8_t { kWrite, kLeaderRead, kReplicaRead, kFunction };

  ShardUid shard;  // Zero while the owner of the bucket is unknown.
  Kind kind = Kind::kWrite;

  auto operator<=>(const Flow&) const = default;
};

}  // namespace etalon::router
