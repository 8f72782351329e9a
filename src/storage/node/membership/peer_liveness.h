// What one replica knows about the other members of its shard: when each last sent a Raft message,
// what that message reported, and how far each lags behind while this replica leads. Pure: the
// caller passes the time.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/log.pb.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/membership/freshness.h"

namespace etalon::storage {

class PeerLiveness {
 public:
  // Followers answer heartbeats several times within this period.
  static constexpr Duration kAliveFor = std::chrono::seconds(1);
  // Voters without a leader request votes from each other more often than this, or than four times
  // their election timeout if that is longer.
  static constexpr Duration kMajorityLostAfter = std::chrono::seconds(2);

  struct Report {
    SteadyTime received_at;
    std::uint64_t sent_at = 0;     // On the member's own clock.
    bool takes_no_writes = false;  // As the leader, it would reject all writes because of its disk.
    bool disk_full = false;        // The cause of `takes_no_writes` is a lack of free space.
    std::uint32_t max_format = 0;  // The newest data format that its program supports.
    Duration election_timeout{};   // Zero for version 0.1.0.
    UnixTime wall{};               // Its wall clock. Zero before version 0.3.0.
    std::uint64_t compared_shards = 0;  // See RaftMessage.
    Term history_term;                  // Of its HistoryDigest.
    std::uint32_t table_format = 0;     // See RaftMessage.
    bool damaged = false;               // It cannot read all of its store.
    std::uint64_t budget = 0;           // See RaftMessage.
    std::uint64_t work_rate = 0;        // See RaftMessage.
  };

  void OnMessage(const v1::RaftMessage& message, SteadyTime now);
  // The member's latest report, or null if it has sent nothing since this replica started.
  const Report* Find(MemberId member) const;
  const std::map<MemberId, Report>& reports() const { return reports_; }

  // The member has sent something recently. It may be unable to receive.
  bool IsAlive(MemberId member, SteadyTime now) const;
  // Ok if no majority of the voters, including `self`, was seen within kMajorityLostAfter.
  // Otherwise FAILED_PRECONDITION.
  Status CheckMajorityLost(const std::vector<v1::MemberInfo>& members, MemberId self,
                           SteadyTime now) const;

  // ---- On the leader. ----
  void OnBecameLeader(SteadyTime now);
  // The member has responded recently, so messages pass in both directions. Its requests for votes
  // do not count.
  bool Responds(MemberId member, SteadyTime now) const;
  // Like !Responds, but gives each member kAliveFor to respond to a new leader.
  bool IsUnresponsive(MemberId member, SteadyTime now) const;
  // The member had applied up to `applied` at its latest report, and the leader has committed up
  // to `commit`. Ignored for a member that has never responded.
  void OnProgress(MemberId member, LogIndex applied, LogIndex commit);
  // The time since the member was last caught up, or since this replica became the leader.
  Duration LagOf(MemberId member, SteadyTime now) const;

 private:
  bool SeenWithin(MemberId member, Duration period, SteadyTime now) const;

  std::map<MemberId, Report> reports_;
  std::map<MemberId, SteadyTime> responded_at_;
  std::map<MemberId, Freshness> logs_;
  SteadyTime leader_since_;
};

}  // namespace etalon::storage
