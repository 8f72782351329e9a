#include "operator/platform/kubernetes/event_reader.h"

#include <charconv>
#include <utility>

#include "kube/api/json.h"

namespace etalon::controller {
namespace {

// Events have three kinds of timestamps, of which some have only whole seconds. A repeated event is
// updated in place, so the resourceVersion gives the order.
std::string NewestWarning(const nlohmann::json& list, EventReader::Warnings warnings) {
  std::uint64_t newest = 0;
  std::string out;
  for (const nlohmann::json& event : list.value("items", nlohmann::json::array())) {
    const bool warning = kube::TextAt(event, {"type"}) == "Warning";
    if (!warning && warnings == EventReader::Warnings::kLasting) continue;
    const std::string& text = kube::TextAt(event, {"metadata", "resourceVersion"});
    std::uint64_t version = 0;
    std::from_chars(text.data(), text.data() + text.size(), version);
    if (version < newest) continue;
    newest = version;
    out = warning ? kube::TextAt(event, {"reason"}) + ": " + kube::TextAt(event, {"note"}) : "";
  }
  return out;
}

}  // namespace

std::string EventReader::Warning(const kube::Meta& object, Warnings warnings, SteadyTime now) {
  return reads_.Get(object.uid, now, [&](ThrottledReads::Done done) {
    client_.List(kube::kEvents, object.ns,
                 "fieldSelector=" + kube::Encoded("regarding.uid=" + object.uid),
                 [done = std::move(done), warnings](const Result<nlohmann::json>& list) {
                   if (list.ok()) return done(NewestWarning(*list, warnings));
                   if (list.status().code() != Code::kPermissionDenied) return done(std::nullopt);
                   done("its events cannot be read: " + list.status().message());
                 });
  });
}

}  // namespace etalon::controller
