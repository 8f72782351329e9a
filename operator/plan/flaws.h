// What can be wrong with the volume of a replica.
#pragma once

#include <cstdint>
#include <string>

#include "operator/plan/view.h"

namespace etalon::controller {

// The reasons to replace a volume, in the order in which a shard replaces them.
enum class Flaw : std::uint8_t {
  kNone,
  kCorrupt,    // Its storage has exited with code 5.
  kDoomed,     // It is being deleted, and the replica does not lead.
  kCramped,    // It has space for a snapshot only without its old store.
  kStateless,  // The last three are reported as DAMAGED by a running storage.
  kStuck,
  kDamaged,
};

Flaw FlawOf(const ShardView& shard, const ReplicaView& replica);
// Whether the flaw means that data cannot be read.
bool IsDamage(Flaw flaw);
// An error of a storage, fit for the message of a condition. It may contain bytes of a key.
std::string Quoted(const std::string& error);
// "orders-shard-0-1 is damaged (cause)"
std::string DescribeFlaw(const ReplicaView& replica, Flaw flaw);

// Such a replica applies nothing until it has finished.
bool IsRebuilding(const v1::InfoResponse& info);

// The free space that the replica needs for a snapshot. It is 0 unless its snapshot is blocked.
std::uint64_t SnapshotNeeds(const ReplicaView& replica);
// The estimated free space of the replica's volume if it were empty.
std::uint64_t UsableBytes(const v1::InfoResponse& info);

// The member of that name according to the shard's leader. Null if there is none, or no leader.
const v1::MemberInfo* MemberNamed(const ShardView& shard, const std::string& name);
// Whether the shard has a leader that reports no failed read.
bool HasIntactLeader(const ShardView& shard);

// What a user can do when no replica of the shard can be repaired.
std::string SalvageAdvice(const ShardView& shard);

}  // namespace etalon::controller
