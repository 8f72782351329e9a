// The times that a leader puts into log entries (docs/internals/time.md). Core executor only.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/time.h"
#include "engine/bucket/state_machine.h"
#include "env/clock.h"
#include "etalon/v1/log.pb.h"
#include "storage/node/membership/peer_liveness.h"

namespace etalon::storage {

class ShardClock {
 public:
  // A wall clock that differs from the collection time by more than this raises an alert.
  static constexpr std::chrono::seconds kSkewAlert{5};
  // The reading of the router that is furthest ahead counts for this long.
  static constexpr Duration kRouterReadingFor = std::chrono::seconds(2);

  // The references must outlive the instance.
  ShardClock(const Clock& clock, const PeerLiveness& liveness, MemberId self)
      : clock_(clock), liveness_(liveness), self_(self) {}

  void OnBecameLeader(LogTime applied);
  // Counts monotonic time from what was applied when this replica became the leader.
  LogTime NextLogTime() const;

  // Ignores zero, which routers before 0.3.0 send.
  void OnRouterClock(UnixTime wall);
  // The latest time that the wall clocks of a majority of the voters and of one router have
  // reached. Zero while too few are known.
  UnixTime AgreedTime(const std::vector<v1::MemberInfo>& members) const;
  // Of the voters and the router that is furthest ahead. With three or more clocks, one that is
  // wrong moves it in neither direction. Zero while fewer than two are known.
  UnixTime SecondLatestClock(const std::vector<v1::MemberInfo>& members) const;
  // As in CallHost, on a leader.
  std::optional<UnixTime> NextCollectionTime(const bucket::StateMachine& state) const;
  UnixTime TtlBase(const bucket::StateMachine& state) const;
  // Names the wall clocks that differ too much from `time`. Empty if there are none.
  std::string DescribeSkew(const std::vector<v1::MemberInfo>& members, UnixTime time) const;

 private:
  // What a clock shows now. Zero if that is unknown.
  UnixTime ClockOf(MemberId member, SteadyTime now) const;
  UnixTime RouterClock(SteadyTime now) const;
  std::vector<UnixTime> VoterClocks(const std::vector<v1::MemberInfo>& members,
                                    SteadyTime now) const;

  const Clock& clock_;
  const PeerLiveness& liveness_;
  const MemberId self_;
  LogTime log_time_base_;
  SteadyTime leader_since_;
  UnixTime router_wall_;
  SteadyTime router_read_at_;
};

}  // namespace etalon::storage
