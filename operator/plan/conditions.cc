#include "operator/plan/conditions.h"

#include <algorithm>
#include <map>

namespace etalon::controller {

std::string Counted(std::uint64_t count, std::string_view noun) {
  return Counted(count, noun, std::string(noun) + "s");
}

std::string Counted(std::uint64_t count, std::string_view singular, std::string_view plural) {
  return std::to_string(count).append(" ").append(count == 1 ? singular : plural);
}

const Condition* Report::Find(std::string_view type) const {
  const auto it = std::find_if(conditions.begin(), conditions.end(),
                               [&](const Condition& c) { return c.type == type; });
  return it == conditions.end() ? nullptr : &*it;
}

std::string_view StatusName(ConditionStatus status) {
  switch (status) {
    case ConditionStatus::kFalse:
      return "False";
    case ConditionStatus::kTrue:
      return "True";
    case ConditionStatus::kUnknown:
      return "Unknown";
  }
  return "Unknown";
}

void KeepSince(const Report& last, SteadyTime now, Report* report) {
  for (Condition& condition : report->conditions) {
    const Condition* before = last.Find(condition.type);
    condition.since = before != nullptr && before->status == condition.status ? before->since : now;
  }
  std::map<std::string_view, SteadyTime> waiting;
  for (const Wait& wait : last.waits) waiting.emplace(wait.key, wait.since);
  for (Wait& wait : report->waits) {
    const auto before = waiting.find(wait.key);
    wait.since = before == waiting.end() ? now : before->second;
  }
  if (report->moves) {
    const bool same = last.moves && last.moves->moved == report->moves->moved;
    report->moves->progress = same ? last.moves->progress : now;
  }
}

}  // namespace etalon::controller
