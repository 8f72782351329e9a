// Converts between the members as the state stores them, with their names, and as consensus knows
// them.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/consensus/consensus.h"
#include "etalon/v1/log.pb.h"

namespace etalon::storage {

// `infos` is a range of v1::MemberInfo.
template <typename Infos>
consensus::Members MembersOf(const Infos& infos) {
  consensus::Members out;
  for (const v1::MemberInfo& info : infos) {
    (info.learner() ? out.learners : out.voters).emplace_back(info.member());
  }
  std::sort(out.voters.begin(), out.voters.end());
  std::sort(out.learners.begin(), out.learners.end());
  return out;
}

// The members after a change. Known ones keep their names, and a new one's came with the change.
inline std::vector<v1::MemberInfo> NamedMembers(const consensus::MembersChange& change,
                                                const std::vector<v1::MemberInfo>& before) {
  std::vector<v1::MemberInfo> out;
  const auto add = [&](MemberId member, bool learner) {
    v1::MemberInfo info;
    info.set_member(member.value());
    info.set_learner(learner);
    info.set_name(change.context);
    for (const auto& old : before) {
      if (old.member() == member.value()) info.set_name(old.name());
    }
    out.push_back(std::move(info));
  };
  for (const MemberId member : change.members.voters) add(member, false);
  for (const MemberId member : change.members.learners) add(member, true);
  return out;
}

}  // namespace etalon::storage
