// The routers of a simulated collection, for an export.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/routers.h"
#include "proto/wire.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {

class ExportRouters final : public backup::Routers {
 public:
  explicit ExportRouters(Cluster& cluster) : cluster_(cluster) {}

  // `hook` runs before each call is sent, and may change its arguments.
  void SetHook(std::function<void(v1::ScanArgs&)> hook) { hook_ = std::move(hook); }
  int calls() const { return calls_; }
  // The successful calls. The simulator also breaks some at random.
  int pages() const { return pages_; }
  int largest_batch() const { return largest_batch_; }

  Result<v1::RouterInfoResponse> Connect() override {
    v1::ClientRequest request;
    request.mutable_info();
    for (const NodeName& name : cluster_.routers()) {
      const auto response = cluster_.AskRouter(name, request, kGrace);
      if (!response || response->info().bucket_count() == 0) continue;
      router_ = name;
      return response->info();
    }
    return Unavailable(Reason::kUnreachableReplicaset, "no router responds");
  }

  Result<v1::RouterBucketsResponse> BucketsInfo(const v1::RouterBucketsRequest& page,
                                                Duration timeout) override {
    v1::ClientRequest request;
    *request.mutable_buckets() = page;
    const auto response = cluster_.AskRouter(router_, request, timeout);
    if (!response) return DeadlineExceeded("no response");
    return response->buckets();
  }

  void Send(v1::ClientCall call, Duration timeout) override {
    ++calls_;
    if (v1::ScanArgs args; hook_ && args.ParseFromString(call.args())) {
      hook_(args);
      call.set_args(args.SerializeAsString());
    }
    timeout_ = timeout;
    call.set_timeout_millis(static_cast<std::uint32_t>(timeout / std::chrono::milliseconds(1)));
    v1::ClientRequest request;
    *request.mutable_call() = std::move(call);
    const auto slot = pending_.emplace_back(std::make_shared<Slot>());
    cluster_.Client(router_, std::move(request), [slot](const v1::ClientResponse& response) {
      const Status status =
          FromProto(response.has_call() ? response.call().status() : response.status());
      slot->emplace(status.ok() ? Result<std::string>(response.call().result()) : status);
    });
  }

  std::vector<Result<std::string>> Receive() override {
    largest_batch_ = std::max(largest_batch_, static_cast<int>(pending_.size()));
    const auto slots = std::exchange(pending_, {});
    const auto filled = [](const auto& slot) { return slot->has_value(); };
    cluster_.world().RunUntil([&] { return std::ranges::all_of(slots, filled); },
                              timeout_ + kGrace);
    std::vector<Result<std::string>> results;
    results.reserve(slots.size());
    for (const auto& slot : slots)
      results.push_back(slot->value_or(DeadlineExceeded("no response")));
    for (const auto& result : results) pages_ += result.ok() ? 1 : 0;
    return results;
  }

 private:
  using Slot = std::optional<Result<std::string>>;
  static constexpr Duration kGrace = std::chrono::seconds(1);

  Cluster& cluster_;
  std::function<void(v1::ScanArgs&)> hook_;
  int calls_ = 0;
  int pages_ = 0;
  int largest_batch_ = 0;
  NodeName router_;
  Duration timeout_ = {};
  std::vector<std::shared_ptr<Slot>> pending_;
};

}  // namespace etalon::sim
