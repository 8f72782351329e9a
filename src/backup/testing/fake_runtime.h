// A Runtime for unit tests. Its time passes only in Sleep, and its workers run in turn.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "backup/runtime.h"

namespace etalon::backup {

class FakeRuntime : public Runtime {
 public:
  static constexpr std::int64_t kStartMillis = 1'798'447'560'000;  // 2026-12-28 08:46 UTC

  SteadyTime Now() const override { return now_; }
  std::int64_t UnixMillis() const override {
    return kStartMillis +
           std::chrono::duration_cast<std::chrono::milliseconds>(Now().time_since_epoch()).count();
  }
  std::uint64_t RandomId() override { return ++last_id_; }
  void Sleep(Duration duration) override { now_ += duration; }
  Status Interrupted() const override { return OkStatus(); }
  void RunWorkers(int count, const std::function<void()>& work) override {
    for (int i = 0; i < count; ++i) work();
  }
  void OnWarning(const Status& fault) override { warnings_.push_back(fault.message()); }

  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  std::vector<std::string> warnings_;
  SteadyTime now_;
  std::uint64_t last_id_ = 0;
};

}  // namespace etalon::backup
