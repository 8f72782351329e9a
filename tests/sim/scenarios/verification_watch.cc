#include "sim/scenarios/verification_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace etalon::sim {

void VerificationWatch::Observe() {
  if (kube_.world.now() - sampled_at_ >= std::chrono::milliseconds(20)) Sample();
}

bool VerificationWatch::MayBeReplaced(const NodeName& pod) {
  Sample();
  const auto damaged = damaged_since_.find(pod);
  if (damaged == damaged_since_.end() || !kube_.processes().contains(pod)) return false;
  return std::ranges::any_of(verified_from_[kube_.processes().at(pod).shard], [&](const auto& by) {
    return by.first != pod && by.second >= damaged->second;
  });
}

void VerificationWatch::Sample() {
  const SteadyTime now = kube_.world.now();
  const SteadyTime previous = std::exchange(sampled_at_, now);
  for (const auto& [pod, process] : kube_.processes()) {
    if (process.storage == nullptr || !process.storage->Serving()) continue;
    const storage::Shard& replica = *process.storage->shard();
    if (replica.damaged()) {
      damaged_since_.emplace(pod, previous);
      continue;
    }
    damaged_since_.erase(pod);
    v1::Integrity integrity;
    replica.scrubber().Describe(&integrity);
    if (!integrity.has_finished() || !integrity.finished().damage().empty()) continue;
    verified_from_[process.shard][pod] =
        now - std::chrono::milliseconds(integrity.finished().began_millis_ago());
  }
}

}  // namespace etalon::sim
