#include "rpc/connection_table.h"

#include <gtest/gtest.h>

namespace etalon::rpc {
namespace {

SteadyTime AtMillis(int millis) { return SteadyTime(std::chrono::milliseconds(millis)); }

TEST(ConnectionTable, EvictsTheOldestAnonymousConnectionButNoUser) {
  ConnectionTable table({.total = 3, .per_peer = 2});
  table.Add(9, {{"a", 1}, 0, AtMillis(1)});
  table.Add(8, {{"a", 2}, 0, AtMillis(2)});
  EXPECT_EQ(table.Admit("a").rejected, kPeerLimit);
  EXPECT_EQ(table.Admit("b").evicted, std::nullopt);
  table.Add(7, {{"b", 1}, 0, AtMillis(3)});
  EXPECT_EQ(table.Admit("c").evicted, 9);
  table.MarkAuthenticated({"a", 1});
  EXPECT_EQ(table.Admit("c").evicted, 8);
  table.MarkAuthenticated({"a", 2});
  table.MarkAuthenticated({"b", 1});
  EXPECT_EQ(table.Admit("c").rejected, kTotalLimit);
  table.Remove(8);
  EXPECT_EQ(table.Admit("a").rejected, "");
}

TEST(ConnectionTable, ForgetsAConnectionWhoseDescriptorIsReused) {
  ConnectionTable table({.total = 1, .per_peer = 1});
  table.Add(5, {{"a", 1}});
  table.MarkAuthenticated({"a", 1});
  table.Add(5, {{"b", 1}});
  table.MarkAuthenticated({"a", 1});
  EXPECT_EQ(table.Admit("a").evicted, 5);
}

TEST(ConnectionTable, LimitsTimeAndBytesOnlyUntilAuthentication) {
  ConnectionTable table({.unauthenticated_bytes = 100});
  table.Add(5, {{"a", 1}, 0, AtMillis(0)});
  EXPECT_EQ(table.Check(5, 0, AtMillis(9'999)), "");
  EXPECT_EQ(table.Check(5, 0, AtMillis(10'000)), kHandshakeTimeout);
  table.MarkHandedOver(5);
  EXPECT_EQ(table.Check(5, 100, AtMillis(20'000)), "");
  EXPECT_EQ(table.Check(5, 101, AtMillis(30'000)), "");
  EXPECT_EQ(table.Check(5, 101, AtMillis(30'500)), kByteLimit);
  table.MarkAuthenticated({"a", 1});
  EXPECT_EQ(table.Check(5, 1u << 30, AtMillis(40'000)), "");
}

}  // namespace
}  // namespace etalon::rpc
