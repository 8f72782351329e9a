// The wall clocks of all servers are 8 hours ahead for a while. Those of the clients are right.
#include <absl/time/clock.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

class WrongClocks : public ::testing::Test {
 protected:
  static constexpr int kError = 8 * 3600;

  Settings With(Settings settings) const {
    settings.routers = 1;
    settings.buckets = 4;
    settings.spaces = {"logins, ttl: {}"};
    settings.environment = {"LD_PRELOAD=" ETALON_WRONG_CLOCK_PRELOAD,
                            "ETALON_CLOCK_ERROR=" + files_.path() + "/error",
                            "ASAN_OPTIONS=verify_asan_link_order=0"};
    return settings;
  }
  void SetError(int seconds) const {
    std::ofstream(files_.path() + "/next") << seconds;
    std::filesystem::rename(files_.path() + "/next", files_.path() + "/error");
  }
  // Waits until the time of every shard is that far ahead, give or take a minute.
  static void AwaitTime(Collection& collection, int ahead, int shards = 1) {
    for (int shard = 0; shard < shards; ++shard) {
      collection.Await(fmt::format("the time is {} s ahead", ahead), [&] {
        const auto info = collection.Info(collection.Leader(collection.Shard(shard)).name);
        if (!info || !info->gauges().contains("clock_offset_seconds")) return false;
        const double time =
            info->gauges().at("wall_clock_seconds") - info->gauges().at("clock_offset_seconds");
        return std::abs(time - static_cast<double>(absl::ToUnixSeconds(absl::Now()) + ahead)) < 60;
      });
    }
  }
  static void Expect(const Collection& collection, std::vector<std::string> arguments, int code,
                     const std::string& text = "") {
    const std::string command = arguments.front();
    if (command != "set-time-back") arguments.insert(arguments.begin(), {"--timeout", "30"});
    const Collection::Output output = collection.Ctl(arguments);
    EXPECT_EQ(output.code, code) << command << ": " << output.text;
    EXPECT_THAT(output.text, ::testing::HasSubstr(text));
  }
  static void PutForAnHour(const Collection& collection, const std::string& key, int code = 0) {
    Expect(collection, {"put", "logins", key, "k", "v", "--ttl", "3600"}, code,
           code == 0 ? "" : "CLOCK_SKEW");
  }
  // Negative if the record is absent.
  static std::int64_t SecondsLeft(const Collection& collection, const std::string& key) {
    const auto output =
        collection.Ctl({"--timeout", "30", "get", "logins", key, "k", "-o", "json"});
    if (output.code != 0) return -1;
    return nlohmann::json::parse(output.text).at("expiresAtMillis").get<std::int64_t>() / 1000 -
           absl::ToUnixSeconds(absl::Now());
  }
  static auto AboutAnHour() { return ::testing::AllOf(::testing::Gt(3300), ::testing::Lt(3900)); }
  // A file with the record "imported", which expires in an hour.
  std::string ImportFile() const {
    std::string path = files_.path() + "/import.jsonl";
    std::ofstream(path) << nlohmann::json{
        {"shardKey", "imported"},
        {"space", "logins"},
        {"key", "k"},
        {"value", 1},
        {"expiresAtMillis", absl::ToUnixMillis(absl::Now() + absl::Hours(1))}};
    return path;
  }

 private:
  TempDir files_;
};

TEST_F(WrongClocks, AShortJumpDoesNoLastingHarmWithOrWithoutRestarts) {
  Collection collection(With({}));
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  PutForAnHour(collection, "before");
  for (const bool restart : {false, true}) {
    const auto set_clocks = [&](int error) {
      if (restart) collection.StopOperator();
      SetError(error);
      if (restart) collection.Start();
      AwaitTime(collection, error);
    };
    set_clocks(kError);
    EXPECT_LT(SecondsLeft(collection, "before"), 0);
    PutForAnHour(collection, restart ? "restarted" : "running");
    Expect(collection, {"import", ImportFile()}, 5, "CLOCK_SKEW");
    collection.Await("the leader changes", [&] {
      return restart || collection.Ctl({"switchover", "shard-0"}).code == 0;
    });
    set_clocks(0);
    EXPECT_THAT(SecondsLeft(collection, "before"), AboutAnHour());
    EXPECT_THAT(SecondsLeft(collection, restart ? "restarted" : "running"), AboutAnHour());
    PutForAnHour(collection, "after");
    EXPECT_THAT(SecondsLeft(collection, "after"), AboutAnHour());
    Expect(collection, {"import", ImportFile()}, 0, "Imported 1 record");
    EXPECT_THAT(SecondsLeft(collection, "imported"), AboutAnHour());
  }
  Expect(collection, {"set-time-back"}, 0, "Nothing was changed");
  Expect(collection, {"status", "--verify"}, 0);
}

// Format 6 never undoes a jump, so this needs no error of 12 minutes.
TEST_F(WrongClocks, TheCommandEndsALongErrorAlsoIfAShardWasDown) {
  Collection collection(With({.shards = 2, .replicas = 1, .more = "  maxFormat: 6\n"}));
  SetError(kError);
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  PutForAnHour(collection, "during");
  // The other shard must log the wrong time too.
  std::string other = "k";
  while (collection.ShardOf(other) == collection.ShardOf("during")) other += "k";
  PutForAnHour(collection, other);
  SetError(0);
  Expect(collection, {"set-time-back", "--yes"}, 5, "needs data format 7");
  collection.Change([](Settings* settings) { settings->more = ""; });
  for (const Process& storage : collection.storages()) {
    collection.Await("the alert names the remedy", [&] {
      const auto info = collection.Info(storage.name);
      return info && Times(info->DebugString(), "etalonctl set-time-back") == 1;
    });
  }
  PutForAnHour(collection, "k", 5);
  Expect(collection, {"import", ImportFile()}, 5, "CLOCK_SKEW");
  Expect(collection, {"set-time-back"}, 5, "Existing expiries keep their dates");
  AwaitTime(collection, kError, 2);

  const Process stopped = collection.Leader("shard-1");
  collection.Signal(stopped, SIGSTOP);
  Expect(collection, {"set-time-back", "--yes"}, 4, "shard-1 may still be ahead");
  AwaitTime(collection, 0);
  collection.Signal(stopped, SIGCONT);
  collection.Await("the command succeeds", [&] {
    return collection.Ctl({"set-time-back", "--yes"}).code == 0;
  });
  AwaitTime(collection, 0, 2);
  PutForAnHour(collection, "after");
  EXPECT_THAT(SecondsLeft(collection, "after"), AboutAnHour());
  EXPECT_GT(SecondsLeft(collection, "during"), kError);
  Expect(collection, {"import", ImportFile()}, 0, "Imported 1 record");
  EXPECT_THAT(SecondsLeft(collection, "imported"), AboutAnHour());
}

}  // namespace
}  // namespace etalon::e2e
