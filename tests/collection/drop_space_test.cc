// Dropping a space on real processes. ETALON_DROP_MIB sets the size of each space.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/random.h"
#include "tests/collection/collection.h"
#include "tests/collection/load.h"

namespace etalon::e2e {
namespace {

// The space "carts" is dropped. "notes" has the same sharding keys, and a Load writes the others.
class DropSpaceTest : public ::testing::Test {
 protected:
  static int Records() {
    const char* mib = std::getenv("ETALON_DROP_MIB");  // NOLINT(concurrency-mt-unsafe)
    return 1024 * (mib == nullptr ? 2 : std::stoi(mib));
  }
  static std::vector<std::string> Spaces(const std::string& carts) {
    return {"carts" + carts, "notes", "customers", "accounts"};
  }

  std::string File(const std::string& name) const { return files_.path() + "/" + name; }
  void SetCarts(const std::string& fields, int grace_seconds) {
    collection_.Change([&](Settings* settings) {
      settings->spaces = Spaces(fields);
      settings->more = fmt::format("  dropGraceSeconds: {}\n", grace_seconds);
    });
  }
  // Its entry in status.spaces, or the first one of two.
  nlohmann::json Carts() const {
    const auto status = nlohmann::json::parse(ReadText(collection_.dir() + "/status.json"));
    for (const nlohmann::json& space : status.value("spaces", nlohmann::json::array())) {
      if (space["name"] == "carts") return space;
    }
    return nlohmann::json::object();
  }
  bool AwaitCarts(const std::string& state) const {
    return collection_.Await(
        "carts is " + state, [&] { return Carts().value("state", "") == state; },
        kPatience * (1 + Records() / 50'000));
  }
  static std::string Ctl(const Collection& collection, const std::vector<std::string>& arguments) {
    const Collection::Output output = collection.Ctl(arguments);
    EXPECT_EQ(output.code, 0) << arguments.at(0) << ": " << output.text;
    return output.text;
  }
  // The number of the space's records in an export of all spaces, and their checksum.
  std::string Exported(const Collection& collection, const std::string& space) const {
    Ctl(collection, {"export", File("export")});
    const std::string lines = fmt::format(R"(grep -F '"space":"{}"' '{}')", space, File("export"));
    return RunShell(fmt::format("{0} | wc -l; {0} | LC_ALL=C sort | cksum", lines)).text;
  }
  std::uint64_t StoredBytes() const {
    std::uint64_t bytes = 0;
    for (const Process& storage : collection_.storages()) {
      bytes += collection_.AwaitInfo(storage.name).store_bytes();
    }
    return bytes;
  }
  void Fill() {
    Random random(1);
    std::ofstream out(File("records"));
    for (int i = 0; i < 2 * Records(); ++i) {
      std::string value;
      while (value.size() < 1024) value += ToHex(random.Next());
      out << nlohmann::json{{"shardKey", "user-" + std::to_string(i / 10)},
                            {"space", i % 2 == 0 ? "carts" : "notes"},
                            {"key", std::to_string(i)},
                            {"value", value}}
          << "\n";
    }
    out.close();
    Ctl(collection_, {"import", File("records")});
  }
  Settings Restoring(const std::string& location, const std::string& carts) const {
    return {.replicas = 1,
            .routers = 1,
            .spaces = Spaces(carts),
            .more = fmt::format("  restoreFrom: {{location: {{url: '{}'}}}}\n", File(location))};
  }

  TempDir files_;
  Collection collection_{
      Settings{.shards = 2, .rebalance = true, .spaces = Spaces(""), .live_routers = true}};
};

TEST_F(DropSpaceTest, ItIsPurgedDuringAScaleOutWhileTheOtherSpacesServe) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  Fill();
  const std::string carts = Exported(collection_, "carts");
  const std::string notes = Exported(collection_, "notes");
  ASSERT_THAT(carts, ::testing::StartsWith(std::to_string(Records()) + "\n"));
  const std::string none = Exported(collection_, "nothing");
  const std::uint64_t bytes_before = StoredBytes();
  Load load(collection_,
            {.writers = 4, .try_other_routers = true, .pause = std::chrono::milliseconds(20)});
  load.Start();

  SetCarts(", state: Dropped", 3600);
  ASSERT_TRUE(
      collection_.Await("the grace period", [&] { return Carts().contains("deleteUnixMillis"); }));
  EXPECT_THAT(collection_.Ctl({"get", "carts", "user-0", "0"}).text,
              ::testing::HasSubstr("is closed"));
  EXPECT_THAT(Ctl(collection_, {"spaces"}), ::testing::ContainsRegex("carts .* Closed"));
  EXPECT_THAT(Ctl(collection_, {"export", File("export")}),
              ::testing::HasSubstr("carts is closed"));
  Ctl(collection_, {"backup", "create", File("old")});

  // The user may have meant to keep the space, so a rejected manifest stops the countdown.
  SetCarts(", state: Opne", 3600);
  ASSERT_TRUE(collection_.Await("the countdown stops",
                                [&] { return !Carts().contains("deleteUnixMillis"); }));
  SetCarts(", state: Open", 3600);
  ASSERT_TRUE(AwaitCarts("Open"));
  collection_.AwaitWhole();
  EXPECT_EQ(Exported(collection_, "carts"), carts);

  SetCarts(", state: Dropped", 0);
  collection_.Change([](Settings* settings) { settings->shards = 4; });
  ASSERT_TRUE(collection_.Await("the purge", [&] {
    const std::string state = Carts().value("state", "");
    return state == "Purging" || state == "Gone";
  }));
  for (const int shard : {0, 1}) {
    collection_.Signal(collection_.Leader(collection_.Shard(shard)), SIGKILL);
  }
  Ctl(collection_, {"backup", "create", File("new")});
  EXPECT_EQ(Exported(collection_, "carts"), none);
  ASSERT_TRUE(AwaitCarts("Gone"));
  collection_.AwaitWhole();
  load.Stop();
  load.ExpectNoFailure();
  load.ExpectAllStored();
  // The load's own records would outweigh the savings of a small run.
  if (Records() >= 100'000) {
    collection_.Await(
        "the stored bytes fall by 40 %", [&] { return StoredBytes() < bytes_before * 6 / 10; },
        5 * kPatience);
  }

  SetCarts(", ttl: {}", 0);
  collection_.Change([](Settings* settings) { settings->shards = 3; });
  ASSERT_TRUE(AwaitCarts("Open"));
  ASSERT_TRUE(
      collection_.Await("the scale-down", [&] { return collection_.storages().size() == 9; }));
  collection_.AwaitWhole();
  EXPECT_EQ(Exported(collection_, "carts"), none);
  EXPECT_EQ(Exported(collection_, "notes"), notes);
  Ctl(collection_, {"put", "carts", "user-0", "0", "new", "--ttl", "1h"});
  Ctl(collection_, {"status", "--verify"});
  collection_.StopOperator();

  Collection without(Restoring("new", ", state: Dropped"));
  ASSERT_NO_FATAL_FAILURE(without.Start());
  EXPECT_EQ(Exported(without, "carts"), none);
  EXPECT_EQ(Exported(without, "notes"), notes);

  Collection with(Restoring("old", ", state: Dropped"));
  with.StartOperator();
  ASSERT_TRUE(with.Await("the restore stalls",
                         [&] { return with.Conditions()["Stalled"].reason == "SpaceInBackup"; }));
  with.Change([](Settings* settings) { settings->spaces = Spaces(""); });
  with.AwaitWhole();
  EXPECT_EQ(Exported(with, "carts"), carts);
}

}  // namespace
}  // namespace etalon::e2e
