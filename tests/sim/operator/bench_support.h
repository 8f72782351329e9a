// What the benchmarks of the operator share.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>

#include "sim/operator/kube_world.h"

namespace etalon::sim {

// An executor whose clock is the CPU time of this thread, plus all waits, which it skips.
class WorkTime final : public Clock, public Executor {
 public:
  SteadyTime Now() const override { return SteadyTime(waited_ + Worked()); }
  void Post(Task task) override { PostAt(Now(), std::move(task)); }
  TimerId PostAt(SteadyTime when, Task task) override {
    tasks_.emplace(std::pair(when, ++last_), std::move(task));
    times_.emplace(last_, when);
    return last_;
  }
  void Cancel(TimerId timer) override {
    if (const auto time = times_.extract(timer)) tasks_.erase({time.mapped(), timer});
  }

  static Duration Worked() {
    timespec now{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
  }

  template <class Condition>
  bool RunUntil(Condition condition, Duration limit) {
    const SteadyTime end = Now() + limit;
    while (!condition()) {
      const SteadyTime next = tasks_.empty() ? end : std::min(end, tasks_.begin()->first.first);
      waited_ += std::max(next - Now(), Duration::zero());
      if (next == end) return condition();
      auto task = tasks_.extract(tasks_.begin());
      times_.erase(task.key().second);
      task.mapped()();
    }
    return true;
  }
  void RunFor(Duration time) {
    (void)RunUntil([] { return false; }, time);
  }

 private:
  Duration waited_ = std::chrono::hours(1);
  TimerId last_ = 0;
  std::map<std::pair<SteadyTime, TimerId>, Task> tasks_;
  std::unordered_map<TimerId, SteadyTime> times_;
};

// What the pods of one collection answer, by the end of their addresses: "7:7100".
struct Answers {
  std::map<std::string, v1::InfoResponse> storages;
  std::map<std::string, v1::RebalancerStateResponse> rebalancers;
  std::map<std::string, v1::RouterInfoResponse> routers;
};

inline std::string EndOf(const std::string& address) {
  return address.substr(address.rfind('.') + 1);
}

// Asks every pod of the collection "orders".
void Record(KubeWorld& kube, Answers* answers);

inline double Mebibytes(std::size_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

}  // namespace etalon::sim
