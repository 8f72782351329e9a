#include "operator/platform/kubernetes/throttled_reads.h"

#include <algorithm>
#include <utility>

namespace etalon::controller {
namespace {

constexpr std::size_t kMostSubjects = 4;
constexpr Duration kFirstReadPause = std::chrono::seconds(1);
constexpr Duration kLongestReadPause = std::chrono::seconds(15);

}  // namespace

std::string ThrottledReads::Get(const std::string& key, SteadyTime now,
                                const std::function<void(Done)>& read) {
  if (!subjects_.contains(key) && subjects_.size() >= kMostSubjects) return "";
  std::shared_ptr<Subject>& subject = subjects_[key];
  if (subject == nullptr) subject = std::make_shared<Subject>();
  subject->asked = true;
  if (subject->reading || now < subject->next_read) return subject->result;
  subject->reading = true;
  subject->pause = std::clamp(subject->pause * 3 / 2, kFirstReadPause, kLongestReadPause);
  subject->next_read = now + subject->pause;
  read([subject](std::optional<std::string> result) {
    subject->reading = false;
    if (result) subject->result = *std::move(result);
  });
  return subject->result;
}

void ThrottledReads::EndRound() {
  std::erase_if(subjects_, [](const auto& one) { return !one.second->asked; });
  for (auto& [key, subject] : subjects_) subject->asked = false;
}

}  // namespace etalon::controller
