#include "operator/platform/kubernetes/event_reader.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "kube/api/json.h"

namespace etalon::controller {
namespace {

constexpr std::size_t kMostSubjects = 4;
constexpr Duration kFirstEventPause = std::chrono::seconds(1);
constexpr Duration kLongestEventPause = std::chrono::seconds(15);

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
  if (!subjects_.contains(object.uid) && subjects_.size() >= kMostSubjects) return "";
  std::shared_ptr<Subject>& subject = subjects_[object.uid];
  if (subject == nullptr) subject = std::make_shared<Subject>();
  subject->asked = true;
  if (subject->reading || now < subject->next_read) return subject->warning;
  subject->reading = true;
  subject->pause = std::clamp(subject->pause * 3 / 2, kFirstEventPause, kLongestEventPause);
  subject->next_read = now + subject->pause;
  client_.List(kube::kEvents, object.ns,
               "fieldSelector=" + kube::Encoded("regarding.uid=" + object.uid),
               [subject, warnings](const Result<nlohmann::json>& list) {
                 subject->reading = false;
                 if (list.ok()) {
                   subject->warning = NewestWarning(*list, warnings);
                 } else if (list.status().code() == Code::kPermissionDenied) {
                   subject->warning = "its events cannot be read: " + list.status().message();
                 }
               });
  return subject->warning;
}

void EventReader::EndRound() {
  std::erase_if(subjects_, [](const auto& one) { return !one.second->asked; });
  for (auto& [uid, subject] : subjects_) subject->asked = false;
}

}  // namespace etalon::controller
