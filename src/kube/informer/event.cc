#include "kube/informer/event.h"

#include <charconv>
#include <string>
#include <utility>

#include "kube/api/answer.h"
#include "kube/api/json.h"

namespace etalon::kube {

using nlohmann::json;

std::uint64_t VersionOf(const json& object) {
  const std::string& text = TextAt(object, {"metadata", "resourceVersion"});
  const char* const end = text.data() + text.size();
  std::uint64_t version = 0;
  const auto parsed = std::from_chars(text.data(), end, version);
  return parsed.ec == std::errc() && parsed.ptr == end ? version : 0;
}

Result<WatchEvent> ParseEvent(std::string_view line) {
  ETALON_ASSIGN_OR_RETURN(json event, ParseJson(line));
  const std::string type = TextAt(event, {"type"});
  WatchEvent out;
  out.object = std::move(event["object"]);
  if (type == "ERROR") return StatusOfFailure(out.object);
  out.version = VersionOf(out.object);
  out.key = KeyOf(out.object);
  if (type == "ADDED" || type == "MODIFIED") {
    out.kind = WatchEvent::Kind::kPut;
  } else if (type == "DELETED") {
    out.kind = WatchEvent::Kind::kRemoved;
  } else if (type != "BOOKMARK") {
    return DataLoss("watch event has unknown type \"" + type.substr(0, 100) + "\"");
  }
  if (out.version == 0) return DataLoss("watch event has no resourceVersion");
  if (out.key.name.empty() != (out.kind == WatchEvent::Kind::kBookmark)) {
    return DataLoss("the object of a watch event has no name");
  }
  return out;
}

}  // namespace etalon::kube
