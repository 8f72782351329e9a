#include "ctl/feed/change_lines.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "ctl/files/record.h"

namespace etalon::ctl {
namespace {

ShardKey FromShardingKey(const api::v1::ShardingKey& key) {
  if (key.has_int_()) return key.int_();
  if (key.has_routing_value()) return RoutingValue(key.routing_value());
  return key.has_text() ? key.text() : key.raw();
}

std::string ActionMembers(const api::v1::RecordChange& change) {
  if (change.has_delete_range()) {
    const api::v1::KeyRange& range = change.delete_range();
    return R"("action":"deleteRange",)" + BytesMember("start", range.start()) +
           (range.end().empty() ? "" : "," + BytesMember("end", range.end()));
  }
  const std::string key = BytesMember("key", change.key());
  if (change.has_put())
    return R"("action":"put",)" + key + "," + BytesMember("value", change.put());
  return (change.has_expired() ? R"("action":"expired",)" : R"("action":"delete",)") + key;
}

std::string ChangeObject(const client::Change& change) {
  const api::v1::RecordChange& record = change.record;
  std::string object =
      fmt::format("{{{},{},{}", ShardKeyMember(FromShardingKey(change.sharding_key)),
                  BytesMember("space", record.space()), ActionMembers(record));
  if (record.expires_at_millis() != 0) {
    object += fmt::format(R"(,"{}":{})", kExpiryMember, record.expires_at_millis());
  }
  if (record.has_removes_keyless()) {
    object += fmt::format(R"(,"removesKeyless":{})", record.removes_keyless().routing_value());
  }
  return object + "}";
}

}  // namespace

std::string ChangeLines(const client::ChangeBatch& batch) {
  std::string lines;
  for (const std::string& space : batch.dropped_spaces) {
    lines += fmt::format("{{{}}}\n", BytesMember("droppedSpace", space));
  }
  for (const client::ChangeEvent& event : batch.events) {
    std::vector<std::string> changes;
    changes.reserve(event.changes.size());
    for (const client::Change& change : event.changes) changes.push_back(ChangeObject(change));
    lines += fmt::format("{{\"timeMillis\":{},\"changes\":[{}]}}\n", event.time_millis,
                         fmt::join(changes, ","));
  }
  return lines;
}

}  // namespace etalon::ctl
