// For tests: shards and calls with sharding keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/bucket/testing/shard.h"
#include "placement/hash.h"
#include "proto/format.h"

namespace etalon::bucket::testing {

// These have the same CRC-32.
inline constexpr char kPlumless[] = "plumless";
inline constexpr char kBuckeroo[] = "buckeroo";

// A shard that is sharded by the CRC-32 of strings.
inline v1::FormRequest KeyedForm(std::uint32_t format = kMaxFormat, ShardUid shard = kA) {
  v1::FormRequest request = TestForm(shard);
  request.set_format(format);
  request.mutable_topology()->mutable_shard_by()->set_type(v1::KEY_TYPE_STRING);
  request.mutable_topology()->mutable_shard_by()->set_hash(v1::HASH_CRC32);
  return request;
}

inline std::uint64_t HashOf(const std::string& sharding_key) {
  return placement::HashKey(placement::KeyType::kString, placement::HashFunction::kCrc32,
                            sharding_key)
      .value()
      .value();
}

// The call as a router sends it for this sharding key.
inline v1::Call By(const std::string& sharding_key, v1::Call call) {
  call.set_routing_value(HashOf(sharding_key));
  call.set_sharding_key(sharding_key);
  return call;
}

inline v1::Control RaiseCommand(std::uint32_t format = kMaxFormat) {
  v1::Control control;
  control.mutable_bump()->set_version(format);
  return control;
}

// The value, "absent", or the name of the reason of the failure.
inline std::string Lookup(const Shard& shard, std::uint64_t value,
                          const std::optional<std::string>& sharding_key, const std::string& key) {
  v1::Call call;
  if (sharding_key) call.set_sharding_key(*sharding_key);
  v1::GetArgs args;
  args.set_space("orders");
  args.set_key(key);
  const auto got = shard.sm->Get(RoutingValue(value), args, shard.sm->ShardingKeyOf(call));
  if (!got.ok()) return std::string(ReasonName(got.status().reason()));
  return got->found() ? got->value() : "absent";
}
inline std::string Lookup(const Shard& shard, const std::string& sharding_key,
                          const std::string& key) {
  return Lookup(shard, HashOf(sharding_key), sharding_key, key);
}

}  // namespace etalon::bucket::testing
