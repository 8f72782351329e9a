// What import and export need to know about a collection.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "common/status.h"
#include "ctl/files/record.h"
#include "ctl/target.h"
#include "etalon/v1/topology.pb.h"
#include "placement/hash.h"

namespace etalon::ctl {

// The deadline of each call, retries included. A router restart or an election takes less.
inline constexpr std::chrono::seconds kBulkDeadline{30};

struct Schema {
  std::string collection;
  std::uint32_t bucket_count = 0;
  std::string shard_key_field;
  placement::KeyType key_type = placement::KeyType::kString;
  placement::HashFunction hash = placement::HashFunction::kMurmur3;
  std::set<std::string> spaces;
  std::set<std::string> closed_spaces;  // They are among `spaces`.
  // Of the spaces whose records can expire. 0 means that by default they do not.
  std::map<std::string, std::uint64_t> default_ttl_millis;
  v1::ShardBy shard_by;
};

// Returns `key` itself if its type is not that of the collection.
ShardKey RoutingValueOf(const Schema& schema, const ShardKey& key);

// Whether a router has reported a TTL for `space` or, if that is empty, for any space. Requires
// Target::Connect.
bool HasTtl(const Target& target, const std::string& space);

// Asks the routers and takes the newest topology. Retries for the target's timeout while none is
// ready. UNIMPLEMENTED if a router is too old to report it.
Result<Schema> FetchSchema(Target& target);

}  // namespace etalon::ctl
