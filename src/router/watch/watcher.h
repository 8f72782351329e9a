// Store.Watch as a sequence of steps that the router's node runs (docs/internals/change-feed.md).
// It decides when to read each shard and when to respond. All of its progress is in its token.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "router/call/pager.h"
#include "router/watch/shard_cursors.h"
#include "router/watch/watch_scope.h"

namespace etalon::router {

class Watcher final : public Pager {
 public:
  // No page is requested while this much waits for the client. One that arrives when twice as much
  // waits is discarded.
  static constexpr std::size_t kBatchBytes = std::size_t{1} << 20U;
  static constexpr Duration kHeartbeat = std::chrono::seconds(5);
  // The first response comes within this time, or the stream fails.
  static constexpr Duration kStartTimeout = std::chrono::seconds(8);

  // Fails as WatchScope::Create does. The watcher holds `slot` for as long as it exists.
  static Result<std::unique_ptr<Pager>> Create(const api::v1::WatchRequest& request,
                                               std::shared_ptr<const void> slot = nullptr);
  // For Create.
  Watcher(WatchScope scope, std::shared_ptr<const void> slot);

  std::vector<v1::ClientRequest> TakeRequests(SteadyTime now) override;
  void OnResponse(SteadyTime now, v1::ClientResponse response) override;
  std::optional<std::string> TakeMessage() override;
  void Stop(const Status& why) override { End(why); }
  void Abort(const Status& why) override;
  std::size_t HeldBytes() const override { return batch_.size() + scope_.HeldBytes(); }
  std::optional<v1::ClientRequest> Permit() const override { return scope_.Permit(); }

 private:
  // The attempts to get one shard's pages, or the topology.
  struct Lane {
    std::uint64_t request = 0;   // The one in flight, if any.
    Duration delay{};            // Before the next one.
    std::uint32_t failures = 0;  // In a row.
    std::uint32_t turn = 0;      // It selects the replica.
    SteadyTime failed_at;
    std::uint64_t min_topology = 0;  // Its last page was of this version.
    bool discarded = false;          // Its last page did not fit.
  };

  void RequestPages(std::vector<v1::ClientRequest>* requests);
  void Send(v1::ClientRequest request, Lane& lane, std::vector<v1::ClientRequest>* requests) const;
  void OnPage(ShardUid shard, v1::JournalResponse& page);
  void OnFailure(Lane& lane, const std::string& what, const Status& why);
  void AdoptTopology();
  // The stream ends once the client has the events that precede the failure.
  void Fail(const Status& why);
  std::vector<std::string> UnavailableShards() const;

  WatchScope scope_;
  const std::shared_ptr<const void> slot_;
  ShardCursors cursors_{scope_};
  std::map<ShardUid, Lane> lanes_;
  std::map<std::uint64_t, ShardUid> pages_;  // The requests in flight.
  Lane topology_lane_;
  std::uint64_t wanted_topology_ = 1;
  std::optional<v1::WatchStepResult> next_topology_;  // It waits until the batch is taken.
  std::uint64_t timer_ = 0;                           // A step that only waits.
  std::uint64_t last_request_ = 0;

  std::string batch_;  // The events and dropped spaces of the next WatchResponse, serialized.
  std::uint32_t dropped_spaces_ = 0;
  std::vector<std::string> unavailable_;  // As last reported.
  std::optional<Status> failure_;
  bool responded_ = false;

  SteadyTime now_;
  std::optional<SteadyTime> start_by_;
  SteadyTime heartbeat_at_ = SteadyTime::min();
  SteadyTime next_message_at_ = SteadyTime::min();
  SteadyTime confirm_at_ = SteadyTime::min();
};

}  // namespace etalon::router
