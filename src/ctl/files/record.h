// A record as import and export see it, and its form in an export file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "common/ids.h"

namespace etalon::ctl {

// The server's limits. Checking them in the client lets a dry run report them.
inline constexpr std::size_t kMaxRecordKeyBytes = std::size_t{4} << 10;
inline constexpr std::size_t kMaxRecordValueBytes = std::size_t{1} << 20;
inline constexpr std::size_t kMaxShardKeyBytes = std::size_t{1} << 20;

// The name of Record::expires_at_millis in JSON.
inline constexpr char kExpiryMember[] = "expiresAtMillis";

// A String or Int64 sharding key, or the routing value of a keyless record.
using ShardKey = std::variant<std::string, std::int64_t, RoutingValue>;

struct Record {
  ShardKey shard_key;
  std::string space;
  std::string key;
  std::string value;
  // In milliseconds since 1970, or kNeverExpires. Not set if the space has no TTL, or if a file
  // leaves the expiry open.
  std::optional<std::uint64_t> expires_at_millis = {};

  bool operator==(const Record&) const = default;
};

// One line of JSON, line feed included, from which RecordReader reads the same record. Keys and
// values are JSON strings; those that are not UTF-8 are in shardKeyBase64, keyBase64 or
// valueBase64. A keyless record has routingValue in place of a sharding key.
std::string EnvelopeLine(const Record& record);

// Members of such a line, for other JSON objects.
std::string BytesMember(const char* name, const std::string& bytes);
std::string ShardKeyMember(const ShardKey& key);

// `utf8` as a JSON string.
std::string JsonString(const std::string& utf8);
std::string Base64(const std::string& bytes);

}  // namespace etalon::ctl
