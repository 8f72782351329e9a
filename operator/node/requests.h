// Builds the requests by which a storage carries out an action. Pure.
#pragma once

#include "etalon/v1/admin.pb.h"
#include "operator/plan/actions.h"

namespace etalon::controller {

inline v1::AdminRequest RequestFor(const ChangeMember& change) {
  v1::AdminRequest request;
  v1::ChangeMembersRequest& out = *request.mutable_change_members();
  out.set_kind(change.kind);
  out.set_member(change.member.value());
  out.set_name(change.name);
  for (const MemberId voter : change.other_voters) out.add_other_voters(voter.value());
  return request;
}

}  // namespace etalon::controller
