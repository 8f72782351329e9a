#include "operator/plan/members.h"

#include <gtest/gtest.h>

namespace etalon::controller {
namespace {

TEST(MembersTest, AMemberIsCaughtUpOnlyOnceItHasAppliedItsLog) {
  v1::InfoResponse leader;
  leader.set_member(1);
  leader.set_last_index(10'000);
  leader.set_applied_index(10'000);
  v1::MemberInfo& member = *leader.add_members();
  member.set_member(2);
  v1::MemberProgress& progress = *leader.add_progress();
  progress.set_member(2);
  progress.set_recent(true);
  progress.set_match_index(10'000);
  EXPECT_TRUE(CaughtUp(leader, member)) << "version 0.1.0 is judged by its log";
  progress.set_applied_index(5'000);
  EXPECT_FALSE(CaughtUp(leader, member));
  EXPECT_EQ(BestSuccessor(leader, [](const v1::MemberInfo&) { return true; }), nullptr);
  progress.set_applied_index(9'990);
  EXPECT_TRUE(CaughtUp(leader, member));
}

}  // namespace
}  // namespace etalon::controller
