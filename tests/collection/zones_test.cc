// Zones that a manifest gives to processes, from the YAML to who answers a read.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "rpc/testing/process.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kZones[] =
    "  zones:\n"
    "    distances:\n"
    "    - {from: a, to: b, distance: 1}\n"
    "    - {from: a, to: c, distance: 1000}\n"
    "    assignments:\n"
    "    - {node: local, zone: a, replicas: [t-shard-0-0, t-router-0]}\n"
    "    - {node: local, zone: b, replicas: [t-shard-0-1]}\n"
    "    - {node: local, zone: c, replicas: [t-shard-0-2]}\n";

class Zones : public ::testing::Test {
 protected:
  std::uint64_t ReadsOf(const std::string& storage) {
    const v1::InfoResponse info = collection_.Info(storage).value_or(v1::InfoResponse());
    std::uint64_t reads = 0;
    for (const v1::CallCounter& counter : info.calls()) {
      if (counter.function() == "get") reads += counter.count();
    }
    return reads;
  }
  void Read() {
    const auto begin = std::chrono::steady_clock::now();
    const auto value = ReadGet(
        collection_.router(0).Call(GetCall("c", "accounts", "k", v1::MODE_RO), kCallDeadline));
    ASSERT_TRUE(value.ok()) << value.status().ToString();
    EXPECT_EQ(*value, "v");
    slowest_ = std::max<Duration>(slowest_, std::chrono::steady_clock::now() - begin);
  }

  Collection collection_{Settings{.buckets = 4, .more = kZones}};
  Duration slowest_{};
};

TEST_F(Zones, TheNearestAnswersAndTheFarthestComesLast) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ASSERT_TRUE(
      collection_.router().Call(WriteCall("put", "c", "accounts", "k", "v"), kCallDeadline).ok());
  collection_.AwaitWhole();
  const Process router = collection_.Find("t-router-0");
  const auto info = collection_.router(0).Info(kCallDeadline);
  ASSERT_TRUE(info.ok()) << info.status().ToString();
  ASSERT_EQ(info->name(), router.name);
  EXPECT_EQ(info->zone(), "a");
  std::map<std::string, std::string> zones;
  for (const auto& replica : info->shards(0).replicas()) zones[replica.name()] = replica.zone();
  EXPECT_EQ(zones, (std::map<std::string, std::string>{
                       {"t-shard-0-0", "a"}, {"t-shard-0-1", "b"}, {"t-shard-0-2", "c"}}));
  const auto elsewhere = collection_.router(1).Info(kCallDeadline);
  ASSERT_TRUE(elsewhere.ok());
  EXPECT_EQ(elsewhere->zone(), "");
  // It hears of another one while it runs.
  collection_.Change([](Settings* settings) {
    settings->more.replace(settings->more.rfind("t-shard-0-2"), 11, "t-shard-0-2, t-router-1");
  });
  collection_.Await("the router is in zone c", [&] {
    const auto now = collection_.router(1).Info(kCallDeadline);
    return now.ok() && now->zone() == "c";
  });

  // A read of a follower may be a moment behind.
  for (const char* storage : {"t-shard-0-0", "t-shard-0-1", "t-shard-0-2"}) {
    collection_.Await(std::string(storage) + " is level", [&] {
      v1::ChecksumRequest level;
      level.set_at_least_index(
          collection_.AwaitInfo(collection_.Leader("shard-0").name).applied_index());
      return collection_.storage(storage).Checksum(level, kCallDeadline).ok();
    });
  }
  const std::uint64_t b = ReadsOf("t-shard-0-1");
  const std::uint64_t c = ReadsOf("t-shard-0-2");
  const std::uint64_t a = ReadsOf("t-shard-0-0");
  for (int i = 0; i < 20; ++i) ASSERT_NO_FATAL_FAILURE(Read());
  EXPECT_EQ(ReadsOf("t-shard-0-0"), a + 20);
  EXPECT_EQ(ReadsOf("t-shard-0-1"), b);
  EXPECT_EQ(ReadsOf("t-shard-0-2"), c);

  // The nearest is mute, leader or not: no read waits for a second.
  collection_.Signal(collection_.Find("t-shard-0-0"), SIGSTOP);
  slowest_ = {};
  for (int i = 0; i < 40; ++i) ASSERT_NO_FATAL_FAILURE(Read());
  EXPECT_LT(slowest_, std::chrono::milliseconds(1500)) << "on a machine that does more than this";
  EXPECT_EQ(ReadsOf("t-shard-0-1"), b + 40);
  EXPECT_EQ(ReadsOf("t-shard-0-2"), c) << "the farthest is used last";

  // Nobody else is left, not even a leader.
  collection_.Signal(collection_.Find("t-shard-0-1"), SIGSTOP);
  for (int i = 0; i < 5; ++i) ASSERT_NO_FATAL_FAILURE(Read());
  EXPECT_EQ(ReadsOf("t-shard-0-2"), c + 5);
}

// What probes and people's tools ask a process itself.
TEST_F(Zones, ProgramsAnswerHealthAndReflection) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  const auto ask = [](const Process& process) {
    std::string response;
    const grpc::Status status =
        rpc::testing::RawUnary(process.address, "/grpc.health.v1.Health/Check", "", &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response;
  };
  const std::string serving = "\x08\x01";
  const auto services = [](const Process& process) {
    rpc::testing::RawClient client(
        process.address, "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");
    EXPECT_TRUE(client.Write("\x3a\x01*"));  // list_services = "*"
    std::string response;
    EXPECT_TRUE(client.Read(&response));
    return response;
  };
  for (const Process& storage : collection_.storages()) {
    EXPECT_EQ(ask(storage), serving) << storage.name;
    for (const char* service : {"etalon.v1.Storage", "etalon.v1.Peer", "etalon.v1.Admin"})
      EXPECT_THAT(services(storage), HasSubstr(service)) << storage.name;
  }
  for (const Process& router : collection_.routers()) {
    collection_.Await(router.name + " serves", [&] { return ask(router) == serving; });
    EXPECT_THAT(services(router), HasSubstr("etalon.v1.Router")) << router.name;
  }
}

}  // namespace
}  // namespace etalon::e2e
