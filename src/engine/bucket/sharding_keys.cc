#include "engine/bucket/sharding_keys.h"

#include <optional>

#include "common/bytes.h"
#include "placement/hash.h"

namespace etalon::bucket {
namespace {

std::optional<std::int64_t> IntKeyOf(const v1::ShardBy& shard_by, std::string_view bytes) {
  std::uint64_t number = 0;
  if (shard_by.type() != v1::KEY_TYPE_INT64 || !GetLe64(&bytes, &number) || !bytes.empty()) {
    return std::nullopt;
  }
  return static_cast<std::int64_t>(number);
}

placement::HashFunction HashFunctionOf(const v1::ShardBy& shard_by) {
  if (shard_by.hash() == v1::HASH_CRC32) return placement::HashFunction::kCrc32;
  if (shard_by.hash() == v1::HASH_VSHARD_CRC32C) return placement::HashFunction::kVshardCrc32c;
  return placement::HashFunction::kMurmur3;
}

}  // namespace

Result<RoutingValue> HashShardingKey(const v1::ShardBy& shard_by, std::string_view bytes) {
  if (shard_by.type() == v1::KEY_TYPE_STRING) {
    return placement::HashKey(placement::KeyType::kString, HashFunctionOf(shard_by), bytes);
  }
  const std::optional<std::int64_t> number = IntKeyOf(shard_by, bytes);
  if (!number) return InvalidArgument("an Int64 sharding key must have 8 bytes");
  return placement::HashKey(placement::KeyType::kInt64, HashFunctionOf(shard_by), *number);
}

void SetShardingKey(const v1::ShardBy& shard_by, std::string_view bytes, v1::Record* record) {
  if (const std::optional<std::int64_t> number = IntKeyOf(shard_by, bytes)) {
    record->set_int_key(*number);
  } else {
    record->set_string_key(bytes.data(), bytes.size());
  }
}

}  // namespace etalon::bucket
