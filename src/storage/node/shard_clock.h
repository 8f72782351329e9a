// The times that a leader puts into log entries (docs/internals/time.md). Core executor only.
#pragma once

#include <chrono>
#include <cstdint>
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
  // The reading of the router that is furthest ahead counts for this long. It outlasts the pause
  // between two pings of an idle shard, or a busier router's reading would replace it in between.
  static constexpr Duration kRouterReadingFor = std::chrono::seconds(3);
  // A reading is dropped if a gap between ticks makes its age uncertain by more than this.
  static constexpr Duration kMaxUncertainty = std::chrono::seconds(2);

  // The references must outlive the instance.
  ShardClock(const Clock& clock, const PeerLiveness& liveness, MemberId self, Duration tick)
      : clock_(clock), liveness_(liveness), self_(self), longest_step_(2 * tick) {}

  // Called every `tick`. A longer gap may be a pause of this process or a jump of its monotonic
  // clock. A jump must not expire records, so a gap counts as at most two ticks.
  void OnTick();
  void OnBecameLeader(LogTime applied);
  // Counts monotonic time from what was applied when this replica became the leader.
  LogTime NextLogTime() const;
  // Gives an entry its log time, collection time and wall time. Returns the collection time that
  // the entry is certain to reach, or zero if too few clocks are known.
  UnixTime Stamp(const bucket::StateMachine& state, v1::LogEntry* entry);

  // Ignores zero, which routers before 0.3.0 send.
  void OnRouterClock(UnixTime wall);
  // The latest time that the wall clocks of a majority of the voters and of one router have
  // reached. Zero while too few are known.
  UnixTime AgreedTime(const std::vector<v1::MemberInfo>& members) const;
  // Dates the events of an entry for which Stamp has returned `stamped`. Unlike the collection
  // time, it recovers as soon as the clocks do.
  UnixTime EventTime(const std::vector<v1::MemberInfo>& members, UnixTime stamped) const;
  // Of the voters and the router that is furthest ahead. With three or more clocks, one that is
  // wrong moves it in neither direction. Zero while fewer than two are known.
  UnixTime SecondLatestClock(const std::vector<v1::MemberInfo>& members) const;
  // The earliest time that the wall clocks of a majority of the voters and of all routers have not
  // passed. Zero while too few are known. Undoing a jump thus needs the opposite of making one.
  UnixTime WallBound(const std::vector<v1::MemberInfo>& members) const;
  // Whether the next entry will undo a jump or correct TTLs.
  bool NeedsCorrection(const bucket::StateMachine& state) const;
  // As in Proposer, on a leader.
  std::optional<UnixTime> NextCollectionTime(const bucket::StateMachine& state) const;
  UnixTime TtlBase(const bucket::StateMachine& state) const;
  // Names the wall clocks that differ too much from `time`. Empty if there are none.
  std::string DescribeSkew(const std::vector<v1::MemberInfo>& members, UnixTime time) const;
  // The remedy if the time is ahead of the wall clocks for good. Empty otherwise.
  std::string DescribeRemedy(const bucket::StateMachine& state, UnixTime time) const;

 private:
  // The side on which an estimate of another node's clock errs after a gap.
  enum class Bound : std::uint8_t { kEarliest, kLatest };

  UnixTime TimeAtLeast(const bucket::StateMachine& state, UnixTime agreed) const;
  // `now`, unless a gap has begun since the last tick.
  SteadyTime CountedUntil(SteadyTime now) const;
  // What a clock shows now. Zero if that is unknown.
  UnixTime Extrapolate(UnixTime reading, SteadyTime read_at, SteadyTime now, Bound bound) const;
  UnixTime ClockOf(MemberId member, SteadyTime now, Bound bound) const;
  UnixTime RouterClock(SteadyTime now, Bound bound) const;
  std::vector<UnixTime> VoterClocks(const std::vector<v1::MemberInfo>& members, SteadyTime now,
                                    Bound bound) const;

  const Clock& clock_;
  const PeerLiveness& liveness_;
  const MemberId self_;
  const Duration longest_step_;
  SteadyTime ticked_at_ = clock_.Now();
  SteadyTime gap_ended_at_ = ticked_at_;
  LogTime log_time_base_;
  SteadyTime leader_since_;  // Each gap moves it forward by the part that does not count.
  UnixTime proposed_;        // NextCollectionTime does not go back behind the entries in flight.
  UnixTime router_wall_;
  SteadyTime router_read_at_;
};

}  // namespace etalon::storage
