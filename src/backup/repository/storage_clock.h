// Keeps a wrong clock of this machine out of backups, restores and refills.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::backup {

// A Runtime that has the storages' wall clock if that differs from the host's by more than
// kClockTolerance. Threads: any, once the comparison has returned.
class StorageClock final : public Runtime {
 public:
  // `host` must outlive it.
  explicit StorageClock(Runtime& host) : host_(host) {}

  // Takes the median clock of the responses, which were requested when the host's clock showed
  // `requested_millis`. It warns if that differs from the host's.
  void Compare(const std::vector<v1::InfoResponse>& responses, std::int64_t requested_millis);
  // The same for a few replicas of the finder's topology.
  void Compare(ShardFinder& finder);

  // How far the host is ahead, which is 0 within the tolerance. Absent if no storage has reported
  // its clock, as before version 0.4.0.
  std::optional<std::int64_t> skew_millis() const { return skew_millis_; }

  std::int64_t UnixMillis() const override { return host_.UnixMillis() - skew_millis_.value_or(0); }

  SteadyTime Now() const override { return host_.Now(); }
  std::uint64_t RandomId() override { return host_.RandomId(); }
  void Sleep(Duration duration) override { host_.Sleep(duration); }
  Status Interrupted() const override { return host_.Interrupted(); }
  void RunWorkers(int count, const std::function<void()>& work) override {
    host_.RunWorkers(count, work);
  }
  void OnProgress(const Progress& progress) override { host_.OnProgress(progress); }
  void OnRetry(const Status& why, const std::string& limit) override { host_.OnRetry(why, limit); }
  void OnWarning(const Status& fault) override { host_.OnWarning(fault); }

 private:
  Runtime& host_;
  std::optional<std::int64_t> skew_millis_;
};

// Such as "the clock of this machine is 365 days ahead of the storages' clocks".
std::string DescribeSkew(std::int64_t skew_millis);

}  // namespace etalon::backup
