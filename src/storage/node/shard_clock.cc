#include "storage/node/shard_clock.h"

#include <algorithm>
#include <cstdint>
#include <functional>

#include "engine/bucket/collection_time.h"
#include "proto/format.h"

namespace etalon::storage {

SteadyTime ShardClock::CountedUntil(SteadyTime now) const {
  return std::min(now, ticked_at_ + longest_step_);
}

void ShardClock::OnTick() {
  const SteadyTime now = clock_.Now();
  if (const Duration skipped = now - CountedUntil(now); skipped > Duration::zero()) {
    leader_since_ += skipped;
    gap_ended_at_ = now;
  }
  ticked_at_ = now;
}

void ShardClock::OnBecameLeader(LogTime applied) {
  log_time_base_ = applied;
  leader_since_ = CountedUntil(clock_.Now());
  proposed_ = {};
}

LogTime ShardClock::NextLogTime() const {
  const auto elapsed =
      std::chrono::floor<std::chrono::milliseconds>(CountedUntil(clock_.Now()) - leader_since_);
  return LogTime(log_time_base_.value() + static_cast<std::uint64_t>(elapsed.count()));
}

void ShardClock::OnRouterClock(UnixTime wall) {
  const SteadyTime now = clock_.Now();
  if (wall == UnixTime()) return;
  if (wall < RouterClock(now, Bound::kEarliest) && now - router_read_at_ < kRouterReadingFor) {
    return;
  }
  router_wall_ = wall;
  router_read_at_ = now;
}

// The time that a reading spent in transit is ignored, which errs on the early side.
UnixTime ShardClock::Extrapolate(UnixTime reading, SteadyTime read_at, SteadyTime now,
                                 Bound bound) const {
  const Duration most = now - read_at;
  const Duration least =
      std::max(CountedUntil(now) - std::max(read_at, gap_ended_at_), Duration::zero());
  if (reading == UnixTime() || most - least > kMaxUncertainty) return {};
  return reading + std::chrono::floor<UnixTime::duration>(bound == Bound::kLatest ? most : least);
}

UnixTime ShardClock::RouterClock(SteadyTime now, Bound bound) const {
  return Extrapolate(router_wall_, router_read_at_, now, bound);
}

UnixTime ShardClock::ClockOf(MemberId member, SteadyTime now, Bound bound) const {
  if (member == self_) return clock_.WallNow();
  const PeerLiveness::Report* report = liveness_.Find(member);
  if (report == nullptr) return {};
  return Extrapolate(report->wall, report->received_at, now, bound);
}

std::vector<UnixTime> ShardClock::VoterClocks(const std::vector<v1::MemberInfo>& members,
                                              SteadyTime now, Bound bound) const {
  std::vector<UnixTime> clocks;
  clocks.reserve(members.size() + 1);
  for (const v1::MemberInfo& member : members) {
    if (!member.learner()) clocks.push_back(ClockOf(MemberId(member.member()), now, bound));
  }
  return clocks;
}

UnixTime ShardClock::AgreedTime(const std::vector<v1::MemberInfo>& members) const {
  const SteadyTime now = clock_.Now();
  std::vector<UnixTime> clocks = VoterClocks(members, now, Bound::kEarliest);
  if (clocks.empty()) return {};
  std::sort(clocks.begin(), clocks.end(), std::greater<>());
  const UnixTime of_majority = clocks[clocks.size() / 2];
  return std::min(of_majority, RouterClock(now, Bound::kEarliest));
}

// A delayed message makes the agreed time early. The collection time does not follow it back, and
// this replica's own clock shows whether that is right.
UnixTime ShardClock::EventTime(const std::vector<v1::MemberInfo>& members, UnixTime stamped) const {
  const UnixTime agreed = AgreedTime(members);
  const UnixTime own = clock_.WallNow();
  return agreed == UnixTime() ? own : std::max(agreed, std::min(own, stamped));
}

UnixTime ShardClock::SecondLatestClock(const std::vector<v1::MemberInfo>& members) const {
  const SteadyTime now = clock_.Now();
  std::vector<UnixTime> clocks = VoterClocks(members, now, Bound::kLatest);
  clocks.push_back(RouterClock(now, Bound::kLatest));
  std::sort(clocks.begin(), clocks.end(), std::greater<>());
  return clocks.size() < 2 ? UnixTime() : clocks[1];
}

UnixTime ShardClock::WallBound(const std::vector<v1::MemberInfo>& members) const {
  const SteadyTime now = clock_.Now();
  std::vector<UnixTime> clocks = VoterClocks(members, now, Bound::kLatest);
  const std::size_t majority = clocks.size() / 2 + 1;
  std::erase(clocks, UnixTime());
  const UnixTime of_routers = RouterClock(now, Bound::kLatest);
  if (clocks.size() < majority || of_routers == UnixTime()) return {};
  std::sort(clocks.begin(), clocks.end());
  return std::max(clocks[majority - 1], of_routers);
}

bool ShardClock::NeedsCorrection(const bucket::StateMachine& state) const {
  const v1::TimeState& time = state.time().state();
  if (time.jumps().empty() && time.periods().empty()) return false;
  return state.time().NeedsCorrection(NextLogTime(), WallBound(state.members()));
}

UnixTime ShardClock::TimeAtLeast(const bucket::StateMachine& state, UnixTime agreed) const {
  const UnixTime counted =
      bucket::CollectionTimeAt(state.collection_time(), state.log_time(), NextLogTime());
  return std::max({agreed, counted, proposed_});
}

std::optional<UnixTime> ShardClock::NextCollectionTime(const bucket::StateMachine& state) const {
  if (state.version() < kCollectionTimeFormat) return std::nullopt;
  const UnixTime agreed = AgreedTime(state.members());
  if (agreed == UnixTime()) return std::nullopt;
  const UnixTime time = TimeAtLeast(state, agreed);
  if (bucket::IsAheadOfClocks(time, agreed) && NeedsCorrection(state)) return std::nullopt;
  return time;
}

UnixTime ShardClock::Stamp(const bucket::StateMachine& state, v1::LogEntry* entry) {
  entry->set_log_time_millis(NextLogTime().value());
  const UnixTime agreed = AgreedTime(state.members());
  if (state.version() < kCollectionTimeFormat || agreed == UnixTime()) return {};
  if (state.version() < kTimeCorrectionFormat) {
    proposed_ = TimeAtLeast(state, agreed);
    entry->set_collection_time_micros(UnixMicros(proposed_));
    return proposed_;
  }
  // The state machine counts by itself. A time that was counted here could bring back one that an
  // entry in flight undoes.
  const UnixTime wall = WallBound(state.members());
  entry->set_collection_time_micros(UnixMicros(agreed));
  entry->set_wall_time_micros(UnixMicros(wall));
  proposed_ = bucket::IsAheadOfClocks(proposed_, wall) ? agreed : std::max(proposed_, agreed);
  return TimeAtLeast(state, agreed);
}

// One clock that is behind can hold the collection time back. TTLs that counted from there would
// end early when that clock is corrected.
UnixTime ShardClock::TtlBase(const bucket::StateMachine& state) const {
  UnixTime base = SecondLatestClock(state.members());
  if (state.version() < kTimeCorrectionFormat) {
    return std::max(base, NextCollectionTime(state).value_or(state.collection_time()));
  }
  // The state machine adds its own time, which may have gone back by then. It would also correct
  // at once a base that most clocks are behind.
  return std::min(base, WallBound(state.members()));
}

std::string ShardClock::DescribeRemedy(const bucket::StateMachine& state, UnixTime time) const {
  const UnixTime wall = WallBound(state.members());
  if (state.version() < kTimeCorrectionFormat || !bucket::IsAheadOfClocks(time, wall)) return "";
  return std::string(time - wall > bucket::kMaxHonoredSkew
                         ? ". Writes that set an expiry are rejected"
                         : "") +
         ". If these clocks are right, run `etalonctl set-time-back`";
}

std::string ShardClock::DescribeSkew(const std::vector<v1::MemberInfo>& members,
                                     UnixTime time) const {
  const SteadyTime now = clock_.Now();
  std::string text;
  const auto compare = [&](const std::string& whose, UnixTime wall) {
    const auto skew = std::chrono::round<std::chrono::seconds>(std::chrono::abs(wall - time));
    if (wall == UnixTime() || skew <= bucket::kToleratedSkew) return;
    text += text.empty() ? "wall clocks differ from the shard's collection time: " : ", ";
    text += whose + " " + std::to_string(skew.count()) + (wall > time ? " s ahead" : " s behind");
  };
  for (const v1::MemberInfo& info : members) {
    const MemberId member(info.member());
    if (member == self_ || liveness_.IsAlive(member, now)) {
      compare(info.name(), ClockOf(member, now, Bound::kLatest));
    }
  }
  if (now - router_read_at_ < 2 * kRouterReadingFor) {
    compare("a router", RouterClock(now, Bound::kLatest));
  }
  return text;
}

}  // namespace etalon::storage
