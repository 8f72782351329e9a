// What a leader knows of the members of its shard.
#pragma once

#include <cstdint>
#include <functional>

#include "common/ids.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::controller {

// What a wait for a connection advises.
inline constexpr const char* kConnectionAdvice =
    "DNS can take 30 s to resolve a new pod; if this lasts, check DNS, the network and the "
    "certificates";

const v1::MemberInfo* FindMember(const v1::InfoResponse& leader, MemberId member);
const v1::MemberProgress* FindProgress(const v1::InfoResponse& leader, std::uint64_t member);
// The leader itself, or somebody that it heard from recently.
bool Answers(const v1::InfoResponse& leader, const v1::MemberInfo& member);
// It answers, and its log is close to the leader's, whether or not it can apply it.
bool HasWholeLog(const v1::InfoResponse& leader, const v1::MemberInfo& member);
// It answers, and its log and its applied index are close to the leader's. Version 0.1.0 reports no
// applied index.
bool CaughtUp(const v1::InfoResponse& leader, const v1::MemberInfo& member);
// Whether the replica's running process has received a message from that leader. The leader's
// own report can date from the previous process, and version 0.3.0 takes a request for a vote as a
// response.
bool Follows(const v1::InfoResponse& replica, const v1::InfoResponse& leader);
// Whether the replica reports that it may have writes that its leader lacks. `replica` may be null.
bool HasDiverged(const v1::InfoResponse* replica);
// Without that member, the voters that answer are still a majority of those that remain.
bool QuorumSurvives(const v1::InfoResponse& leader, std::uint64_t without);
// While that member is away for a moment and stays a voter, a majority of all answers.
bool QuorumStays(const v1::InfoResponse& leader, std::uint64_t without);
// The voter beside the leader that is nearest to the end of its log and caught up; null: none for
// which `may` holds.
const v1::MemberInfo* BestSuccessor(const v1::InfoResponse& leader,
                                    const std::function<bool(const v1::MemberInfo&)>& may);

}  // namespace etalon::controller
