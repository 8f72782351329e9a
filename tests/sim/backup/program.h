// The surroundings of a backup or a restore in a simulated collection. The real blocking code runs
// on it: the world goes on whenever that code waits.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "backup/storages.h"
#include "backup/testing/fake_runtime.h"
#include "sim/backup/fiber.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {

class BackupProgram final : public backup::Storages, public backup::FakeRuntime {
 public:
  // Runs after each call. If it fails, the call does, as when its response is lost.
  using Hook = std::function<Status(const NodeName& replica, const v1::AdminRequest& request)>;
  // Can change each response.
  using Filter = std::function<void(v1::AdminResponse& response)>;

  // With a fiber, only its body may use the program, and other programs run while it waits.
  explicit BackupProgram(Cluster& cluster, Fiber* fiber = nullptr)
      : cluster_(cluster), fiber_(fiber) {}

  void SetHook(Hook hook) { hook_ = std::move(hook); }
  void SetInterrupted(bool interrupted) { interrupted_ = interrupted; }
  // By default, the seeds are the replicas of the first shard.
  void SetSeeds(std::vector<v1::ReplicaInfo> seeds) { seeds_ = std::move(seeds); }
  void SetFilter(Filter filter) { filter_ = std::move(filter); }

  // backup::Runtime
  SteadyTime Now() const override { return cluster_.world().now(); }
  std::int64_t UnixMillis() const override {
    return (SimClock::kWallStart + Now().time_since_epoch() + clock_error()).time_since_epoch() /
           std::chrono::milliseconds(1);
  }
  std::uint64_t RandomId() override {
    return fiber_ != nullptr ? cluster_.world().random().NextId() : FakeRuntime::RandomId();
  }
  void Sleep(Duration duration) override {
    fiber_ != nullptr ? fiber_->Wait(duration) : cluster_.world().RunFor(duration);
  }
  Status Interrupted() const override;

  // backup::Storages
  std::vector<v1::ReplicaInfo> Seeds() override;
  Result<v1::InfoResponse> Info(const v1::ReplicaInfo& replica, const v1::InfoRequest& request,
                                Duration timeout) override;
  Result<v1::BucketsInfoResponse> BucketsInfo(const v1::ReplicaInfo& replica,
                                              const v1::BucketsInfoRequest& request,
                                              Duration timeout) override;
  Result<v1::FunctionSet> Functions(const v1::ReplicaInfo& replica, Duration timeout) override;
  Result<v1::ReadIndexResponse> ReadIndex(const v1::ReplicaInfo& replica,
                                          const v1::ReadIndexRequest& request,
                                          Duration timeout) override;
  Result<v1::ReadBucketResponse> ReadBucket(const v1::ReplicaInfo& replica,
                                            const v1::ReadBucketRequest& request,
                                            Duration timeout) override;
  Result<v1::JournalResponse> ReadJournal(const v1::ReplicaInfo& replica,
                                          const v1::JournalRequest& request,
                                          Duration timeout) override;
  Result<v1::RestoreState> Restore(const v1::ReplicaInfo& replica,
                                   const v1::RestoreRequest& request, Duration timeout) override;
  Result<v1::SalvageResponse> Salvage(const v1::ReplicaInfo& replica,
                                      const v1::SalvageRequest& request, Duration timeout) override;

 private:
  template <class Request, class Response>
  Result<Response> Call(const v1::ReplicaInfo& replica, Request* (v1::AdminRequest::*in)(),
                        const Request& request, const Response& (v1::AdminResponse::*out)() const,
                        Duration timeout);

  Cluster& cluster_;
  Fiber* fiber_;
  Hook hook_;
  std::vector<v1::ReplicaInfo> seeds_;
  Filter filter_;
  bool interrupted_ = false;
};

}  // namespace etalon::sim
