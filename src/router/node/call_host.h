// The Host of Calls and Maps: routes them by what Discovery knows, and passes their hints back to
// it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/recent_texts.h"
#include "env/env.h"
#include "router/node/discovery.h"
#include "router/node/host.h"
#include "router/node/responder.h"
#include "router/node/scheduler.h"
#include "router/node/sender.h"

namespace etalon::router {

class CallHost final : public Host {
 public:
  CallHost(Env& env, Discovery& discovery, Sender& sender, Responder& responder,
           Scheduler& scheduler, RecentTexts& rejections)
      : env_(env),
        discovery_(discovery),
        sender_(sender),
        responder_(responder),
        scheduler_(scheduler),
        rejections_(rejections) {}

  std::optional<Owner> Find(RoutingValue value) const override;
  bool Knows(ShardUid shard) const override;
  std::optional<NodeName> Leader(ShardUid shard) const override;
  std::optional<NodeName> Reader(ShardUid shard, v1::Mode mode, std::optional<std::uint64_t> turn,
                                 const std::vector<NodeName>& tried) override;
  void Answer(const Caller& caller, const Status& status, std::string&& result) override;
  void Reply(const NodeName& client, const v1::ClientResponse& response) override;
  void TakeHints(const CallMachine& call, const Status& status) override;
  bool TakeOwnerHint(BucketId bucket, const Owner& asked, const Status& status) override;
  void TakeReplicaHints(const NodeName& replica, const Status& status) override;
  Status ReachLevel(std::uint32_t level) override;
  void AskOwners(ShardUid contradicted) override;
  void AskReplicas(ShardUid shard) override;
  void AskTopology() override;
  void NoteSilence(const NodeName& replica) override;
  void NoteUnreachable(const NodeName& replica) override;
  void NoteRejection(std::string_view limit) override;
  std::string ShardName(ShardUid shard) const override;
  void ScheduleFlush() override;
  SendResult SendMapRun(const NodeName& replica, const v1::MapRun& run) override;
  Random& random() override { return env_.random; }

 private:
  SteadyTime now() const { return env_.clock.Now(); }

  Env& env_;
  Discovery& discovery_;
  Sender& sender_;
  Responder& responder_;
  Scheduler& scheduler_;
  RecentTexts& rejections_;
  std::uint64_t turn_ = 0;  // of balanced reads that have none of their own
};

}  // namespace etalon::router
