#include "operator/platform/kubernetes/records.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "operator/resources/resources.h"
#include "proto/json.h"

namespace etalon::controller {
namespace {

using ReadRecords = std::map<std::string, kube::Packed>;

std::uint32_t FormatIn(const kube::ConfigMap& map) {
  const std::string text = RecordText(map);
  std::uint32_t format = 0;
  std::from_chars(text.data(), text.data() + text.size(), format);
  return format;
}

std::uint64_t KeyOf(const v1::Topology& topology) { return topology.version(); }
std::uint64_t KeyOf(const v1::Settings& settings) { return settings.version(); }
ShardUid KeyOf(const v1::FormRequest& form) { return ShardUid(form.shard()); }

// All records of one kind, by their keys. Of a shard's two forms the full one sorts first and wins.
// What is still needed moves from `before` to `now`.
template <class Key, class Message>
Seen<std::map<Key, Message>> ReadAll(const std::string& collection,
                                     const RecordReader::ConfigMaps& maps, std::string_view what,
                                     ReadRecords* before, ReadRecords* now) {
  std::map<Key, Message> out;
  for (const auto& [name, map] : maps) {
    if (RecordKind(collection, name) != what) continue;
    Message message;
    if (auto known = before->extract(map->meta.uid)) {
      message.ParseFromString(known.mapped().Text());
      now->insert(std::move(known));
    } else {
      if (Status status = FromJsonText(name, RecordText(*map), &message); !status.ok())
        return Seen<std::map<Key, Message>>::Unknown(status.message());
      now->emplace(map->meta.uid, kube::Packed(message.SerializeAsString()));
    }
    const Key key = KeyOf(message);
    out.emplace(key, std::move(message));
  }
  return out;
}

}  // namespace

void RecordReader::Read(const std::string& collection, const ConfigMaps& maps, Observed* seen) {
  ReadRecords before = std::exchange(read_, {});
  seen->topologies =
      ReadAll<std::uint64_t, v1::Topology>(collection, maps, "topology", &before, &read_);
  seen->settings =
      ReadAll<std::uint64_t, v1::Settings>(collection, maps, "settings", &before, &read_);
  seen->forms = ReadAll<ShardUid, v1::FormRequest>(collection, maps, "form", &before, &read_);
  std::set<ShardUid> doomed;
  for (const auto& [name, map] : maps) {
    const std::string_view kind = RecordKind(collection, name);
    if (kind == "doomed") doomed.emplace(FromHex(RecordText(*map)));
    if (kind == "format") seen->recorded_format = std::max(seen->recorded_format, FormatIn(*map));
    if (kind == "restore") seen->recorded_restore = true;
  }
  seen->doomed = std::move(doomed);
}

std::string_view RecordKind(const std::string& collection, std::string_view name) {
  const std::size_t end = name.rfind('-');
  if (end == std::string_view::npos || end <= collection.size() || !name.starts_with(collection))
    return {};
  const std::string_view middle = name.substr(collection.size() + 1, end - collection.size() - 1);
  if (middle == "formed") return "form";
  for (const std::string_view kind :
       {"topology", "settings", "form", "doomed", "format", "restore", "size"}) {
    if (middle == kind) return kind;
  }
  return {};
}

std::string RecordText(const kube::ConfigMap& map) {
  const auto found = map.data.find(kRecordKey);
  return found == map.data.end() ? "" : found->second.Text();
}

std::string FormName(const std::string& collection, ShardUid shard) {
  return collection + "-form-" + ToHex(shard.value());
}

std::string CompactFormName(const std::string& collection, ShardUid shard) {
  return collection + "-formed-" + ToHex(shard.value());
}

std::string DoomedName(const std::string& collection, ShardUid shard) {
  return collection + "-doomed-" + ToHex(shard.value());
}

}  // namespace etalon::controller
