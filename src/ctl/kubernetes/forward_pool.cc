#include "ctl/kubernetes/forward_pool.h"

#include <algorithm>

namespace etalon::ctl {

Result<std::shared_ptr<PortForward>> ForwardPool::Get(const std::string& pod) {
  constexpr Duration kMaxBackoff = std::chrono::seconds(8);
  std::unique_lock lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  {
    Entry& entry = entries_[pod];
    entry.last_use = ++uses_;
    if (entry.forward && entry.forward->open()) return entry.forward;
    entry.forward.reset();
    if (now < entry.attempted + entry.backoff) return entry.error;
    const bool recurring = entry.backoff > Duration{} && now < entry.attempted + 4 * kMaxBackoff;
    entry.backoff = recurring ? std::min(2 * entry.backoff, kMaxBackoff) : first_backoff_;
    entry.attempted = now;
    entry.error =
        Unavailable(Reason::kUnreachableReplicaset, "the port-forward to " + pod + " is not open");
  }
  EvictIfFull();
  ++opening_;
  lock.unlock();
  auto opened = PortForward::Open(kubectl_, pod);
  lock.lock();
  --opening_;
  if (opened.ok()) {
    entries_[pod].forward = *opened;
  } else {
    entries_[pod].error = opened.status();
  }
  return opened;
}

void ForwardPool::Discard(const std::string& pod, const Status& error) {
  const std::lock_guard lock(mutex_);
  Entry& entry = entries_[pod];
  entry.forward.reset();
  entry.error = error;
}

// Commands visit the pods in a cycle. Evicting the least recently used forward would then miss
// every time, whereas evicting the most recently used keeps the others for the next round.
void ForwardPool::EvictIfFull() {
  std::size_t open = opening_;
  auto victim = entries_.end();
  for (auto it = entries_.begin(); it != entries_.end(); ++it) {
    if (!it->second.forward) continue;
    ++open;
    const bool idle = it->second.forward.use_count() == 1;
    if (idle && (victim == entries_.end() || it->second.last_use > victim->second.last_use))
      victim = it;
  }
  if (open >= capacity_ && victim != entries_.end()) entries_.erase(victim);
}

}  // namespace etalon::ctl
