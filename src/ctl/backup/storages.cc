#include "ctl/backup/storages.h"

#include <chrono>
#include <mutex>
#include <optional>
#include <utility>

#include "ctl/connections.h"
#include "ctl/target.h"
#include "env/posix/clock.h"

namespace etalon::ctl {
namespace {

// Makes the calls. A subclass supplies the seeds and the connections.
class ConnectedStorages : public backup::Storages {
 public:
  Result<v1::InfoResponse> Info(const v1::ReplicaInfo& replica, const v1::InfoRequest& request,
                                Duration timeout) override {
    return Call<v1::InfoResponse>(replica, [&](auto& to) { return to.Info(timeout, request); });
  }

  Result<v1::BucketsInfoResponse> BucketsInfo(const v1::ReplicaInfo& replica,
                                              const v1::BucketsInfoRequest& request,
                                              Duration timeout) override {
    return Call<v1::BucketsInfoResponse>(
        replica, [&](auto& to) { return to.BucketsInfo(request, timeout); });
  }

  Result<v1::FunctionSet> Functions(const v1::ReplicaInfo& replica, Duration timeout) override {
    return Call<v1::FunctionSet>(replica, [&](auto& to) { return to.Functions({}, timeout); });
  }

  Result<v1::ReadIndexResponse> ReadIndex(const v1::ReplicaInfo& replica,
                                          const v1::ReadIndexRequest& request,
                                          Duration timeout) override {
    return Call<v1::ReadIndexResponse>(replica,
                                       [&](auto& to) { return to.ReadIndex(request, timeout); });
  }

  Result<v1::ReadBucketResponse> ReadBucket(const v1::ReplicaInfo& replica,
                                            const v1::ReadBucketRequest& request,
                                            Duration timeout) override {
    return Call<v1::ReadBucketResponse>(replica,
                                        [&](auto& to) { return to.ReadBucket(request, timeout); });
  }

  Result<v1::JournalResponse> ReadJournal(const v1::ReplicaInfo& replica,
                                          const v1::JournalRequest& request,
                                          Duration timeout) override {
    return Call<v1::JournalResponse>(replica,
                                     [&](auto& to) { return to.ReadJournal(request, timeout); });
  }

  Result<v1::RestoreState> Restore(const v1::ReplicaInfo& replica,
                                   const v1::RestoreRequest& request, Duration timeout) override {
    return Call<v1::RestoreState>(replica, [&](auto& to) { return to.Restore(request, timeout); });
  }

  Result<v1::SalvageResponse> Salvage(const v1::ReplicaInfo& replica,
                                      const v1::SalvageRequest& request,
                                      Duration timeout) override {
    return Call<v1::SalvageResponse>(replica,
                                     [&](auto& to) { return to.Salvage(request, timeout); });
  }

 private:
  virtual Connections& connections() = 0;

  template <class Response, class Method>
  Result<Response> Call(const v1::ReplicaInfo& replica, const Method& method) {
    std::optional<Result<Response>> response;
    ETALON_RETURN_IF_ERROR(connections().CallStorage(
        {{replica.name(), replica.address()}, ""},
        [&](rpc::StorageClient& client) { return response.emplace(method(client)).status(); }));
    return *std::move(response);
  }
};

class SeededStorages final : public ConnectedStorages {
 public:
  SeededStorages(const std::vector<std::string>& addresses, Duration timeout,
                 std::shared_ptr<Login> login)
      : connections_({}, timeout, /*kubectl=*/nullptr, std::move(login)) {
    for (const std::string& address : addresses) seeds_.emplace_back().set_address(address);
  }

  std::vector<v1::ReplicaInfo> Seeds() override { return seeds_; }

 private:
  Connections& connections() override { return connections_; }

  Connections connections_;
  std::vector<v1::ReplicaInfo> seeds_;
};

class TargetStorages final : public ConnectedStorages {
 public:
  // `target` has listed its processes.
  explicit TargetStorages(Target target)
      : target_(std::move(target)), connections_(target_.connections()) {
    KeepSeeds();
  }

  // A collection that is being created lists its storages one by one.
  std::vector<v1::ReplicaInfo> Seeds() override {
    const std::lock_guard lock(mutex_);
    if (fresh_until_.Passed(PosixClock().Now())) {
      // The old seeds remain useful while the platform or the routers do not respond.
      if (target_.Refresh().ok()) (void)target_.List();
      KeepSeeds();
    }
    return seeds_;
  }

 private:
  Connections& connections() override { return *connections_; }

  void KeepSeeds() {
    fresh_until_ = Deadline::After(PosixClock().Now(), std::chrono::seconds(2));
    seeds_.clear();
    for (const Replica& replica : target_.replicas()) {
      v1::ReplicaInfo& seed = seeds_.emplace_back();
      seed.set_name(replica.name);
      seed.set_address(replica.address);
    }
  }

  std::mutex mutex_;
  Target target_;
  const std::shared_ptr<Connections> connections_;
  std::vector<v1::ReplicaInfo> seeds_;
  Deadline fresh_until_;
};

Result<OpenedStorages> OpenSeeds(const TargetOptions& options,
                                 const std::vector<std::string>& seeds, Duration timeout) {
  for (const std::string& address : seeds) {
    if (!IsRouterAddress(address)) {
      return InvalidArgument("--storage must be HOST:PORT or [IPV6]:PORT, but it is '" + address +
                             "'");
    }
  }
  auto login = std::make_shared<Login>();
  if (options.secret_dir) {
    ETALON_ASSIGN_OR_RETURN(login, LoginWithDirectory(*options.secret_dir));
  }
  return OpenedStorages{std::make_unique<SeededStorages>(seeds, timeout, login), login};
}

}  // namespace

Result<OpenedStorages> OpenStorages(const TargetOptions& options,
                                    const std::vector<std::string>& seeds, Duration timeout) {
  if (!seeds.empty()) return OpenSeeds(options, seeds, timeout);
  ETALON_ASSIGN_OR_RETURN(Target target, OpenTarget(options, timeout));
  ETALON_RETURN_IF_ERROR(target.List());
  std::shared_ptr<Login> login = target.shared_login();
  return OpenedStorages{std::make_unique<TargetStorages>(std::move(target)), std::move(login)};
}

}  // namespace etalon::ctl
