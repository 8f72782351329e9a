#include "ctl/files/record.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "common/text/utf8.h"

namespace etalon::ctl {

std::string BytesMember(const char* name, const std::string& bytes) {
  return text::IsUtf8(bytes) ? fmt::format(R"("{}":{})", name, JsonString(bytes))
                             : fmt::format(R"("{}Base64":"{}")", name, Base64(bytes));
}

std::string ShardKeyMember(const ShardKey& key) {
  if (const auto* bytes = std::get_if<std::string>(&key)) return BytesMember("shardKey", *bytes);
  if (const auto* number = std::get_if<std::int64_t>(&key))
    return fmt::format(R"("shardKey":{})", *number);
  return fmt::format(R"("routingValue":{})", std::get<RoutingValue>(key).value());
}

std::string EnvelopeLine(const Record& record) {
  const std::string expiry = record.expires_at_millis ? fmt::format(R"(,"{}":{})", kExpiryMember,
                                                                    *record.expires_at_millis)
                                                      : "";
  return fmt::format("{{{},{},{},{}{}}}\n", ShardKeyMember(record.shard_key),
                     BytesMember("space", record.space), BytesMember("key", record.key),
                     BytesMember("value", record.value), expiry);
}

std::string JsonString(const std::string& utf8) { return nlohmann::json(utf8).dump(); }

std::string Base64(const std::string& bytes) { return absl::Base64Escape(bytes); }

}  // namespace etalon::ctl
