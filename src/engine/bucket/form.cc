#include <algorithm>
#include <set>
#include <vector>

#include "engine/bucket/commands.h"
#include "engine/bucket/shard_state.h"
#include "engine/bucket/state_machine.h"
#include "engine/bucket/topology_rules.h"

namespace etalon::bucket {

Result<store::Batch> StateMachine::FormState(const v1::FormRequest& request) {
  const v1::Topology& topology = request.topology();
  if (request.collection() == 0 || request.shard() == 0) {
    return InvalidArgument("bootstrap requires a collection ID and a shard UID");
  }
  const std::uint32_t format = StatedFormat(request.format());
  ETALON_RETURN_IF_ERROR(CheckSupported(format, kMaxFormat, "this program"));
  ETALON_RETURN_IF_ERROR(CheckTopology(topology));
  ETALON_RETURN_IF_ERROR(CheckTopologyFormat(topology, format));
  if (request.restore() && (format < kRestoreFormat || topology.complete())) {
    return InvalidArgument("a restore requires data format 5 and a new collection");
  }
  if (topology.collection() != request.collection()) {
    return InvalidArgument("the topology belongs to another collection");
  }
  if (std::none_of(topology.shards().begin(), topology.shards().end(),
                   [&](const v1::ShardInfo& shard) { return shard.uid() == request.shard(); })) {
    return InvalidArgument("the topology does not include the shard being bootstrapped");
  }
  if (request.members().empty()) return InvalidArgument("a shard must have at least one member");
  std::set<std::uint64_t> members;
  std::set<std::string> names;
  for (const v1::MemberInfo& member : request.members()) {
    if (member.member() == 0 || member.name().empty() || !members.insert(member.member()).second ||
        !names.insert(member.name()).second) {
      return InvalidArgument("every member must have a unique ID and a unique name");
    }
  }
  std::vector<bool> here(topology.bucket_count());
  for (const v1::BucketRange& range : request.ranges()) {
    if (range.first() > range.last() || range.last() >= topology.bucket_count()) {
      return InvalidArgument("bucket range " + std::to_string(range.first()) + " to " +
                                 std::to_string(range.last()) + " is not within " +
                                 std::to_string(topology.bucket_count()) + " buckets",
                             Reason::kBucketOutOfRange);
    }
    for (std::uint32_t bucket = range.first(); bucket <= range.last(); ++bucket) {
      if (here[bucket]) {
        return InvalidArgument("bucket " + std::to_string(bucket) + " is in two ranges");
      }
      here[bucket] = true;
    }
  }

  Changes changes;
  ShardState state(changes);
  state.Form(CollectionId(request.collection()), ShardUid(request.shard()), format);
  state.SetApplied(LogIndex(1), Term(1));
  state.SetMembers({request.members().begin(), request.members().end()});
  state.SetTopology(topology);
  state.SetSettings(request.settings());
  if (request.restore()) state.SetRestore({});
  for (std::uint32_t bucket = 0; bucket < here.size(); ++bucket) {
    if (here[bucket]) state.FormBucket(bucket);
  }
  state.FinishBatch();
  return std::move(changes.batch());
}

}  // namespace etalon::bucket
