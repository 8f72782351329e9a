#include "storage/node/shard_clock.h"

#include <algorithm>
#include <cstdint>
#include <functional>

namespace etalon::storage {
namespace {

// The time that a reading spent in transit is ignored, which errs on the early side.
UnixTime Extrapolate(UnixTime reading, Duration age) {
  return reading == UnixTime() ? reading : reading + std::chrono::floor<UnixTime::duration>(age);
}

}  // namespace

void ShardClock::OnBecameLeader(LogTime applied) {
  log_time_base_ = applied;
  leader_since_ = clock_.Now();
}

LogTime ShardClock::NextLogTime() const {
  const auto elapsed = std::chrono::floor<std::chrono::milliseconds>(clock_.Now() - leader_since_);
  return LogTime(log_time_base_.value() + static_cast<std::uint64_t>(elapsed.count()));
}

void ShardClock::OnRouterClock(UnixTime wall) {
  const SteadyTime now = clock_.Now();
  if (wall == UnixTime()) return;
  if (wall < RouterClock(now) && now - router_read_at_ < kRouterReadingFor) return;
  router_wall_ = wall;
  router_read_at_ = now;
}

UnixTime ShardClock::RouterClock(SteadyTime now) const {
  return Extrapolate(router_wall_, now - router_read_at_);
}

UnixTime ShardClock::ClockOf(MemberId member, SteadyTime now) const {
  if (member == self_) return clock_.WallNow();
  const PeerLiveness::Report* report = liveness_.Find(member);
  return report == nullptr ? UnixTime() : Extrapolate(report->wall, now - report->received_at);
}

UnixTime ShardClock::AgreedTime(const std::vector<v1::MemberInfo>& members) const {
  const SteadyTime now = clock_.Now();
  std::vector<UnixTime> clocks;
  clocks.reserve(members.size());
  for (const v1::MemberInfo& member : members) {
    if (!member.learner()) clocks.push_back(ClockOf(MemberId(member.member()), now));
  }
  if (clocks.empty()) return {};
  std::sort(clocks.begin(), clocks.end(), std::greater<>());
  const UnixTime of_majority = clocks[clocks.size() / 2];
  return std::min(of_majority, RouterClock(now));
}

std::string ShardClock::DescribeSkew(const std::vector<v1::MemberInfo>& members,
                                     UnixTime time) const {
  const SteadyTime now = clock_.Now();
  std::string text;
  const auto compare = [&](const std::string& whose, UnixTime wall) {
    const auto skew = std::chrono::round<std::chrono::seconds>(std::chrono::abs(wall - time));
    if (wall == UnixTime() || skew <= kSkewAlert) return;
    text += text.empty() ? "wall clocks differ from the shard's collection time: " : ", ";
    text += whose + " " + std::to_string(skew.count()) + (wall > time ? " s ahead" : " s behind");
  };
  for (const v1::MemberInfo& info : members) {
    const MemberId member(info.member());
    if (member == self_ || liveness_.IsAlive(member, now)) {
      compare(info.name(), ClockOf(member, now));
    }
  }
  if (now - router_read_at_ < 2 * kRouterReadingFor) compare("a router", RouterClock(now));
  return text;
}

}  // namespace etalon::storage
