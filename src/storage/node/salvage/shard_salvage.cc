#include "storage/node/salvage/shard_salvage.h"

#include <optional>
#include <utility>

#include "proto/wire.h"
#include "storage/node/salvage/replay.h"

namespace etalon::storage {

ShardSalvage::ShardSalvage(const NodeResources& node, ReplicaState& replica, const RaftGate& gate)
    : node_(node),
      replica_(replica),
      gate_(gate),
      source_({.clock = node.env.clock,
               .core = node.env.core,
               .disk = node.env.disk,
               .shard = node.identity.shard,
               .log = node.log,
               .store =
                   [this] {
                     return replica_.formed() ? &replica_.mutable_store() : node_.stores.Current();
                   },
               .commit = [this] { return replica_.raft().status().commit; },
               .applied = [this]() -> std::optional<LogIndex> {
                 if (!replica_.formed()) return std::nullopt;
                 return replica_.State().applied_index();
               },
               .state = [this]() -> std::optional<v1::SalvagedState> {
                 if (!replica_.Stuck().ok()) return std::nullopt;
                 return SalvagedStateOf(replica_.State());
               },
               .tables = node.options.transfers.tables.format}) {}

bool ShardSalvage::Admit(const NodeName& from, const v1::SalvageMessage& message) const {
  const ShardUid shard(message.shard());
  if (shard == node_.identity.shard && !replica_.peers().IsImpostor(from, shard) &&
      !replica_.peers().IsImpostor(from, MemberId(message.from()))) {
    return true;
  }
  node_.stats.Count("stranger_messages");
  return false;
}

void ShardSalvage::OnRequest(const NodeName& from, const v1::SalvageMessage& message) {
  auto respond = [this, from, number = message.number()](Result<v1::SalvageResponse> response) {
    v1::NodeMessage envelope;
    v1::SalvageMessage& out = *envelope.mutable_salvage();
    out.set_shard(node_.identity.shard.value());
    out.set_from(node_.identity.member.value());
    out.set_number(number);
    if (response.ok()) {
      *out.mutable_response() = *std::move(response);
    } else {
      *out.mutable_failure() = ToProto(response.status());
    }
    const Lane lane = out.response().payload().empty() ? Lane::kControl : Lane::kBulk;
    node_.host.Send(from, lane, std::move(envelope));
  };
  // Its entries may have the indexes and terms of other ones.
  if (gate_.Diverged()) return respond(DataLoss("this replica has diverged from its shard"));
  source_.Serve(message.request(), std::move(respond));
}

}  // namespace etalon::storage
