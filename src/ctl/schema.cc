#include "ctl/schema.h"

#include <algorithm>
#include <thread>
#include <variant>

namespace etalon::ctl {
namespace {

Schema SchemaOf(const v1::RouterInfoResponse& info) {
  Schema schema;
  schema.collection = info.collection_name();
  schema.bucket_count = info.bucket_count();
  schema.shard_by = info.shard_by();
  schema.shard_key_field = info.shard_by().field();
  if (info.shard_by().type() == v1::KEY_TYPE_INT64) schema.key_type = placement::KeyType::kInt64;
  if (info.shard_by().hash() == v1::HASH_CRC32) schema.hash = placement::HashFunction::kCrc32;
  if (info.shard_by().hash() == v1::HASH_VSHARD_CRC32C)
    schema.hash = placement::HashFunction::kVshardCrc32c;
  for (const v1::Space& space : info.spaces()) {
    schema.spaces.insert(space.name());
    if (space.closed()) schema.closed_spaces.insert(space.name());
    if (space.has_default_ttl_millis()) {
      schema.default_ttl_millis[space.name()] = space.default_ttl_millis();
    }
  }
  return schema;
}

Result<Schema> AskRouters(Target& target) {
  ETALON_RETURN_IF_ERROR(target.Connect());
  const v1::RouterInfoResponse* newest = nullptr;
  for (const Router& router : target.routers()) {
    if (!router.info || router.info->topology_version() == 0) continue;
    if (router.info->bucket_count() == 0) {
      return Status(Code::kUnimplemented, Reason::kNone,
                    "router " + router.name +
                        " runs a version without export and plain document import; upgrade the "
                        "collection to 0.2.0 or later");
    }
    if (newest == nullptr || router.info->topology_version() > newest->topology_version())
      newest = &*router.info;
  }
  if (newest != nullptr) return SchemaOf(*newest);
  return Unavailable(Reason::kUnreachableReplicaset,
                     "no router of the collection is ready; check 'etalonctl status'");
}

}  // namespace

ShardKey RoutingValueOf(const Schema& schema, const ShardKey& key) {
  if (std::holds_alternative<RoutingValue>(key)) return key;
  const auto* bytes = std::get_if<std::string>(&key);
  const auto value = bytes != nullptr ? placement::HashKey(schema.key_type, schema.hash, *bytes)
                                      : placement::HashKey(schema.key_type, schema.hash,
                                                           std::get<std::int64_t>(key));
  return value.ok() ? ShardKey(*value) : key;
}

bool HasTtl(const Target& target, const std::string& space) {
  return std::ranges::any_of(target.routers(), [&](const Router& router) {
    if (!router.info) return false;
    const auto defaults = SchemaOf(*router.info).default_ttl_millis;
    return space.empty() ? !defaults.empty() : defaults.contains(space);
  });
}

Result<Schema> FetchSchema(Target& target) {
  const auto end = std::chrono::steady_clock::now() + target.timeout();
  for (std::chrono::milliseconds pause{50};; pause = std::min(pause * 2, decltype(pause){1000})) {
    Result<Schema> schema = AskRouters(target);
    if (schema.status().code() != Code::kUnavailable || target.routers().empty() ||
        std::chrono::steady_clock::now() + pause > end) {
      return schema;
    }
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace etalon::ctl
