// Stands between a replica's Raft and the network. It keeps out the messages of strangers and of
// other histories, and knows from the others how current this replica is. Core executor only.
#pragma once

#include <cstdint>
#include <string>

#include "common/unique_function.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/membership/history_fence.h"
#include "storage/node/membership/member_link.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/membership/term_watch.h"

namespace etalon::storage {

class RaftGate {
 public:
  using DiskStatus = UniqueFunction<MemberLink::DiskReport()>;

  // `replica` must outlive the instance.
  RaftGate(const NodeResources& node, ReplicaState& replica, DiskStatus disk_status);

  // As in HistoryFence.
  Status LoadFence(const bucket::StateMachine& state) { return fence_.Load(state, node_.log); }
  // As in consensus::Replica::Owner.
  void OnDiverged();

  // ---- Messages. ----
  SendResult SendToMember(MemberId to, Lane lane, std::string bytes);
  // Returns whether Raft may see the message, and if so records the sender's report.
  bool Admit(const NodeName& from, const v1::RaftMessage& message);
  // Gives an admitted message to Raft. Returns whether it came from the leader.
  bool Step(const v1::RaftMessage& message);
  // A router or another shard has seen this shard in that term.
  void OnTermSeen(Term term);
  // Records how far each member has applied. The leader calls it at every tick.
  void ObserveMembers();

  // ---- Observation. ----
  MemberLink& link() { return link_; }
  const PeerLiveness& liveness() const { return link_.liveness(); }
  Duration lag() const;               // followers: since level with the leader
  std::uint64_t lag_entries() const;  // committed, as far as was heard, and not applied
  Duration since_leader() const;      // followers: since they heard from it
  Duration Staleness() const;         // how old its state may be; max: unknown
  // On a leader: ok if every member has recently reported that it supports this data format.
  Status CheckMembersSupport(std::uint32_t format) const;

  // Ok: no majority of the voters was heard of for a while, and none leads. Only then may a replica
  // go on alone.
  Status MajorityIsLost() const;
  // As in TermWatch. If it is set, a recovery is allowed although there is a leader.
  Term MissedRecovery() const { return terms_.MissedRecovery(node_.Now()); }
  // As in HistoryFence. Such a replica serves no calls, and may be recovered too.
  bool Diverged() const { return fence_.HasDiverged(since_leader(), node_.Now()); }

 private:
  bool DropStranger();  // Counts the message and returns false.
  void OnLeaderMessage(const v1::RaftMessage& message);

  const NodeResources node_;
  ReplicaState& replica_;
  DiskStatus disk_status_;
  MemberLink link_;
  TermWatch terms_;
  HistoryFence fence_;
};

}  // namespace etalon::storage
