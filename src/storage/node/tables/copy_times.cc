#include "storage/node/tables/copy_times.h"

#include <algorithm>
#include <chrono>

namespace etalon::storage {
namespace {

constexpr int kAveragedTables = 8;
constexpr Duration kCopyTimesLast = std::chrono::seconds(10);
// One delayed table does not make a replica slow.
constexpr Duration kLeastCopying = std::chrono::seconds(1);

}  // namespace

double CopyTimes::Usage::share() const {
  return elapsed > Duration::zero() ? std::chrono::duration<double>(copying) / elapsed : 0;
}

void CopyTimes::OnCopied(const NodeName& replica, SteadyTime since, SteadyTime now) {
  std::erase_if(replicas_,
                [now](const auto& each) { return now - each.second.copied_at > kCopyTimesLast; });
  Usage& usage = replicas_.try_emplace(replica, Usage{.copied_at = since}).first->second;
  // A replica copies one table at a time, so the wait for the previous one does not count.
  usage.copying += now - std::max(since, usage.copied_at) - usage.copying / kAveragedTables;
  usage.elapsed += now - usage.copied_at - usage.elapsed / kAveragedTables;
  usage.copied_at = now;
}

NodeName CopyTimes::Slowest(SteadyTime now) const {
  NodeName slowest;
  double most = 0.5;
  double least = 1;
  for (const auto& [name, usage] : replicas_) {
    if (now - usage.copied_at > kCopyTimesLast) continue;
    least = std::min(least, usage.share());
    if (usage.share() <= most || usage.copying < kLeastCopying) continue;
    most = usage.share();
    slowest = name;
  }
  return most > 2 * least ? slowest : NodeName();
}

}  // namespace etalon::storage
