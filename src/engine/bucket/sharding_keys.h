// Sharding keys as records store them: the bytes that are hashed (placement/hash.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::bucket {

// The routing value of a sharding key. INVALID_ARGUMENT if the bytes are no key of that type.
Result<RoutingValue> HashShardingKey(const v1::ShardBy& shard_by, std::string_view bytes);

// Sets the member of Record.sharding_key that fits the collection's key type.
void SetShardingKey(const v1::ShardBy& shard_by, std::string_view bytes, v1::Record* record);

}  // namespace etalon::bucket
