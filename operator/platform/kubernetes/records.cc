#include "operator/platform/kubernetes/records.h"

#include <algorithm>
#include <charconv>

#include "operator/resources/resources.h"
#include "proto/json.h"

namespace etalon::controller {
namespace {

std::string TextOf(const kube::ConfigMap& map) {
  const auto found = map.data.find(kRecordKey);
  return found == map.data.end() ? "" : found->second.Text();
}

std::uint32_t FormatIn(const kube::ConfigMap& map) {
  const std::string text = TextOf(map);
  std::uint32_t format = 0;
  std::from_chars(text.data(), text.data() + text.size(), format);
  return format;
}

std::uint64_t KeyOf(const v1::Topology& topology) { return topology.version(); }
std::uint64_t KeyOf(const v1::Settings& settings) { return settings.version(); }
ShardUid KeyOf(const v1::FormRequest& form) { return ShardUid(form.shard()); }

// All records of one kind, by their keys.
template <class Key, class Message>
Seen<std::map<Key, Message>> ReadAll(const RecordReader::ConfigMaps& maps, const std::string& what,
                                     std::map<std::string, kube::Packed>* read) {
  std::map<Key, Message> out;
  for (const auto& [name, map] : maps) {
    if (map.meta.Label(kRecordLabel) != what) continue;
    Message message;
    if (const auto known = read->find(name); known != read->end()) {
      message.ParseFromString(known->second.Text());
    } else {
      if (Status status = FromJsonText(name, TextOf(map), &message); !status.ok())
        return Seen<std::map<Key, Message>>::Unknown(status.message());
      read->emplace(name, kube::Packed(message.SerializeAsString()));
    }
    const Key key = KeyOf(message);
    out.emplace(key, std::move(message));
  }
  return out;
}

}  // namespace

void RecordReader::Read(const ConfigMaps& maps, Observed* seen) {
  std::erase_if(read_, [&](const auto& one) { return !maps.contains(one.first); });
  seen->topologies = ReadAll<std::uint64_t, v1::Topology>(maps, "topology", &read_);
  seen->settings = ReadAll<std::uint64_t, v1::Settings>(maps, "settings", &read_);
  seen->forms = ReadAll<ShardUid, v1::FormRequest>(maps, "form", &read_);
  std::set<ShardUid> doomed;
  for (const auto& [name, map] : maps) {
    if (map.meta.Label(kRecordLabel) == "doomed") doomed.emplace(FromHex(TextOf(map)));
    if (map.meta.Label(kRecordLabel) == "format")
      seen->recorded_format = std::max(seen->recorded_format, FormatIn(map));
  }
  seen->doomed = std::move(doomed);
}

CollectionId IdentityIn(const RecordReader::ConfigMaps& maps) {
  for (const auto& [name, map] : maps) {
    if (map.meta.Label(kRecordLabel) == "identity") return CollectionId(FromHex(TextOf(map)));
  }
  return {};
}

std::string IdentityName(const std::string& collection) { return collection + "-identity"; }
std::string IdentityText(CollectionId collection) { return ToHex(collection.value()); }

}  // namespace etalon::controller
