#include "operator/plan/members.h"

#include <algorithm>

#include "proto/alerts.h"

namespace etalon::controller {
namespace {

// A member that is this close to the leader, in its log and in applying it, counts as caught up.
constexpr std::uint64_t kCaughtUpEntries = 256;

struct Voters {
  std::size_t all = 0;
  std::size_t answer = 0;
};

Voters CountWithout(const v1::InfoResponse& leader, std::uint64_t without) {
  Voters out;
  for (const v1::MemberInfo& m : leader.members()) {
    if (m.learner() || m.member() == without) continue;
    ++out.all;
    out.answer += Answers(leader, m);
  }
  return out;
}

}  // namespace

const v1::MemberInfo* FindMember(const v1::InfoResponse& leader, MemberId member) {
  for (const v1::MemberInfo& m : leader.members()) {
    if (MemberId(m.member()) == member) return &m;
  }
  return nullptr;
}

const v1::MemberProgress* FindProgress(const v1::InfoResponse& leader, std::uint64_t member) {
  for (const v1::MemberProgress& p : leader.progress()) {
    if (p.member() == member) return &p;
  }
  return nullptr;
}

bool Answers(const v1::InfoResponse& leader, const v1::MemberInfo& member) {
  if (member.member() == leader.member()) return true;
  const v1::MemberProgress* progress = FindProgress(leader, member.member());
  return progress != nullptr && progress->recent();
}

bool HasWholeLog(const v1::InfoResponse& leader, const v1::MemberInfo& member) {
  if (member.member() == leader.member()) return true;
  const v1::MemberProgress* progress = FindProgress(leader, member.member());
  if (progress == nullptr || !progress->recent() || progress->match_index() == 0) return false;
  return progress->match_index() + kCaughtUpEntries >= leader.last_index();
}

bool CaughtUp(const v1::InfoResponse& leader, const v1::MemberInfo& member) {
  if (member.member() == leader.member()) return true;
  const v1::MemberProgress* progress = FindProgress(leader, member.member());
  return HasWholeLog(leader, member) &&
         (!progress->has_applied_index() ||
          progress->applied_index() + kCaughtUpEntries >= leader.applied_index());
}

bool Follows(const v1::InfoResponse& replica, const v1::InfoResponse& leader) {
  return replica.member() == leader.member() || replica.leader_name() == leader.replica();
}

bool HasDiverged(const v1::InfoResponse* replica) {
  return replica != nullptr && HasAlert(*replica, AlertCode::kDiverged);
}

bool QuorumSurvives(const v1::InfoResponse& leader, std::uint64_t without) {
  const Voters rest = CountWithout(leader, without);
  return rest.all > 0 && rest.answer * 2 > rest.all;
}

bool QuorumStays(const v1::InfoResponse& leader, std::uint64_t without) {
  const Voters rest = CountWithout(leader, without);
  return rest.answer * 2 > rest.all + 1;
}

const v1::MemberInfo* BestSuccessor(const v1::InfoResponse& leader,
                                    const std::function<bool(const v1::MemberInfo&)>& may) {
  const v1::MemberInfo* best = nullptr;
  std::uint64_t match = 0;
  for (const v1::MemberInfo& m : leader.members()) {
    if (m.learner() || m.member() == leader.member() || !CaughtUp(leader, m) || !may(m)) continue;
    const std::uint64_t own = FindProgress(leader, m.member())->match_index();
    if (best != nullptr && own <= match) continue;
    best = &m;
    match = own;
  }
  return best;
}

}  // namespace etalon::controller
