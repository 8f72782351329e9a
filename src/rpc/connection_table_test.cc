#include "rpc/connection_table.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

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

// The first second after `from` at which connection 5 counts as silent.
int SecondOfSilence(ConnectionTable& table, int from, std::uint64_t bytes_received) {
  int second = from;
  while (!table.IsSilent(5, bytes_received, AtMillis(1000 * second))) ++second;
  return second - from;
}

TEST(ConnectionTable, GivesASlowReaderTimeToAnswerAPing) {
  ConnectionTable table({.silence = std::chrono::seconds(8)});
  table.Add(5, {{"a", 1}});
  EXPECT_EQ(SecondOfSilence(table, 0, 1), 8);
  for (int page = 0; page < 4; ++page)
    table.AllowTimeToRead({"a", 1}, 1'000'000, AtMillis(100'000));
  EXPECT_EQ(SecondOfSilence(table, 100, 2), 47);
  table.AllowTimeToRead({"a", 1}, 1'000'000'000, AtMillis(200'000));
  EXPECT_EQ(SecondOfSilence(table, 200, 3), 127);
}

TEST(ConnectionTable, AStallMakesAConnectionStaleForAWhileButNotSilent) {
  ConnectionTable table({.silence = std::chrono::seconds(8)});
  table.Add(5, {{"a", 1}});
  EXPECT_FALSE(table.IsSilent(5, 1, AtMillis(0)));
  EXPECT_FALSE(table.IsSilent(5, 1, AtMillis(60'000)));
  table.MarkStale(5, AtMillis(60'000));
  table.Add(6, {{"a", 2}});
  EXPECT_TRUE(table.IsStale({"a", 1}, AtMillis(75'000)));
  EXPECT_FALSE(table.IsStale({"a", 2}, AtMillis(75'000)));
  EXPECT_FALSE(table.IsStale({"a", 1}, AtMillis(76'000)));
  table.Remove(5);
  EXPECT_TRUE(table.IsStale({"a", 1}, AtMillis(76'000)));
}

TEST(ConnectionTable, UnixClientsAreStaleUntilTheCallsOfOldConnectionsHaveDrained) {
  const HostPort peer{kUnixPeer, 0};
  ConnectionTable table({.silence = std::chrono::seconds(8)});
  table.Add(5, {peer});
  table.MarkAllStale(AtMillis(0));
  table.Add(6, {peer});
  table.Add(7, {peer});
  EXPECT_TRUE(table.IsStale(peer, AtMillis(5000)));
  table.RemoveClosed(5, AtMillis(5000));
  table.RemoveClosed(6, AtMillis(6000));
  EXPECT_TRUE(table.IsStale(peer, AtMillis(6999)));
  EXPECT_FALSE(table.IsStale(peer, AtMillis(7000)));

  // The listener's thread can remove a connection before the event loop notices the stall.
  table.RemoveClosed(7, AtMillis(60'000));
  table.MarkAllStale(AtMillis(60'000));
  table.Add(8, {peer});
  EXPECT_TRUE(table.IsStale(peer, AtMillis(61'999)));
  EXPECT_FALSE(table.IsStale(peer, AtMillis(62'000)));
}

}  // namespace
}  // namespace etalon::rpc
