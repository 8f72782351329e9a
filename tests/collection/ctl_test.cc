// etalonctl on a real collection: what tests/scripts/docs.sh does not try.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>

#include "tests/collection/calls.h"
#include "tests/collection/collection.h"
#include "tests/collection/load.h"

namespace etalon::e2e {
namespace {

using nlohmann::json;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class Ctl : public ::testing::Test {
 protected:
  explicit Ctl(int buckets = 8)
      : collection_(Settings{.shards = 2, .replicas = 1, .buckets = buckets, .rebalance = true}) {}
  void SetUp() override { ASSERT_NO_FATAL_FAILURE(collection_.Start()); }

  void Expect(const std::vector<std::string>& arguments, int code, const std::string& says) {
    const auto output = collection_.Ctl(arguments);
    EXPECT_EQ(output.code, code) << arguments[0] << ": " << output.text;
    EXPECT_THAT(output.text, HasSubstr(says)) << arguments[0];
  }
  // What a program reads.
  json Json(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"-o", "json"});
    const auto output = collection_.Ctl(arguments);
    EXPECT_EQ(output.code, 0) << output.text;
    json value = json::parse(output.text, nullptr, false);
    EXPECT_FALSE(value.is_discarded()) << arguments[0] << ": " << output.text;
    return value;
  }
  std::string Import(const std::vector<std::string>& lines) {
    const std::string path = collection_.dir() + "/import.json";
    std::ofstream out(path);
    for (const std::string& line : lines) out << line << "\n";
    return path;
  }

  // The manifest asks for that many, and all is as it says.
  void AwaitShards(std::size_t shards) {
    collection_.Await(std::to_string(shards) + " shards", [&] {
      return collection_.storages().size() == shards &&
             collection_.Conditions()["Ready"].status == "True";
    });
  }

  Collection collection_;
};

// What a program relies on: that a field is there, and its type.
void ExpectTypes(const json& object, const std::map<std::string, json::value_t>& types) {
  for (const auto& [key, type] : types) {
    ASSERT_TRUE(object.is_object() && object.contains(key)) << key << " in " << object.dump();
    EXPECT_EQ(object.at(key).type(), type) << key << " in " << object.dump();
  }
}

std::string Line(const std::string& customer, const std::string& key, const std::string& value) {
  return json{{"shardKey", customer}, {"space", "accounts"}, {"key", key}, {"value", value}}.dump();
}

TEST(CtlVerify, ComparesReplicasUnderWrites) {
  Collection collection(Settings{.routers = 1});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  Load load(collection);
  load.Start();
  load.AwaitProgress(10);
  const auto output = collection.Ctl({"status", "--verify", "--timeout", "60"});
  load.Stop();
  EXPECT_EQ(output.code, 0) << output.text;
  EXPECT_THAT(output.text, HasSubstr("replicas equal"));
}

TEST_F(Ctl, Records) {
  Expect({"update", "accounts", "alice", "k", "v"}, 3, "KEY_NOT_FOUND");
  Expect({"insert", "accounts", "alice", "k", "v"}, 0, "");
  Expect({"insert", "accounts", "alice", "k", "v"}, 5, "KEY_EXISTS");
  Expect({"update", "accounts", "alice", "k", "v2"}, 0, "");
  Expect({"get", "accounts", "alice", "k", "--mode", "bro"}, 0, "v2");
  Expect({"get", "accounts", "alice", "other"}, 3, "record 'other' does not exist");
  Expect({"get", "nowhere", "alice", "k"}, 2, "INVALID_ARGUMENT/UNKNOWN_SPACE");
  Expect({"get", "accounts", "alice", "k", "--mode", "wo"}, 2, "--mode");

  // "a" in base64 is YQ==.
  Expect({"call", "put", "alice", R"({"space": "accounts", "key": "YQ==", "value": "Yg=="})"}, 0,
         "{}");
  Expect({"get", "accounts", "alice", "a"}, 0, "b");
  const auto called =
      collection_.Ctl({"call", "get", "alice", R"({"space": "accounts", "key": "YQ=="})"});
  const json got = json::parse(called.text, nullptr, false);
  ASSERT_TRUE(got.is_object()) << called.text;
  EXPECT_EQ(got.value("value", ""), "Yg==");
  Expect({"call", "txn", "alice",
          R"({"conditions": [{"space": "accounts", "key": "YQ==", "kind": "ABSENT"}]})"},
         5, "CONDITION_FAILED");
  Expect({"call", "delete", "alice", R"({"space": "accounts", "key": "YQ=="})"}, 0, "");
  Expect({"get", "accounts", "alice", "a"}, 3, "");
  Expect({"call", "drop", "alice", R"({"space": "accounts"})"}, 2, "UNKNOWN_FUNCTION");
  Expect({"call", "get", "alice", "{"}, 2, "are invalid");

  // Any bytes are a value.
  v1::PutArgs args;
  args.set_space("accounts");
  args.set_key("bytes");
  args.set_value("\xff\xfe");
  ASSERT_TRUE(collection_.router().Call(MakeCall("alice", "put", args), kCallDeadline).ok());
  const json rows = Json({"scan", "accounts", "alice"});
  ASSERT_EQ(rows.size(), 2u);
  EXPECT_EQ(rows[0].value("key", ""), "bytes");
  EXPECT_EQ(rows[1].value("value", ""), "v2");
}

TEST_F(Ctl, StoredFunctions) {
  Expect({"functions"}, 0, "There are no stored functions");
  const std::string modules = collection_.dir() + "/../modules";
  Expect({"functions", "--check", modules}, 3, "cannot be read");
  std::filesystem::create_directory(modules);
  Expect({"functions", "--check", modules}, 3, "no *.lua file");
  std::ofstream(modules + "/m.lua") << "local m = {}\nm.x = = 1\n";
  Expect({"functions", "--check", modules}, 2, "m.lua:2:");
  std::ofstream(modules + "/m.lua") << R"(
    return {
      set = etalon.read_write(function(tx, args) tx.space.accounts:put("k", args) return true end),
      get = etalon.read_only(function(tx) return tx.space.accounts:get("k") end),
      touch = etalon.read_write(function() return 9007199254740993 end),
      picky = etalon.read_only(function(tx)
        for _ in tx.space.accounts:scan() do error({code = "NOT_EMPTY", message = "a\27b"}) end
      end),
    })";
  Expect({"functions", "--check", modules}, 0, "Checked 1 module;");
  Expect({"call", "m.get", "alice"}, 2, "UNKNOWN_FUNCTION");

  collection_.Change([](Settings* s) { s->more = "  functionsConfigMapRef: {name: modules}\n"; });
  collection_.Await("the functions are on both shards", [&] {
    const json shards = Json({"functions"}).at("shards");
    return shards.at(0).at("version") == 1 && shards.at(1).at("version") == 1;
  });
  EXPECT_EQ(Json({"functions"}).at("functions").at(0),
            (json{{"function", "m.get"}, {"readOnly", true}}));

  EXPECT_EQ(Json({"call", "m.set", "alice", R"("é")"}), true);
  EXPECT_EQ(Json({"call", "m.get", "alice", "--mode", "bro"}), "é");
  Expect({"call", "m.set", "alice", R"("v")", "--mode", "ro"}, 2, "");
  Expect({"call", "m.get", "alice", "{"}, 2, "MALFORMED");
  Expect({"call", "m.get", "alice", "\xff"}, 2, "UTF-8");
  Expect({"call", "alice", "m.get"}, 2, "the function comes first");
  Expect({"call", "m.picky", "alice"}, 5, "FUNCTION_FAILED: NOT_EMPTY: m.lua:7: a\\x1bb");
  Expect({"call", "m.picky", "alice"}, 5, "\n  at m.lua:7");

  EXPECT_EQ(Json({"map-call", "m.touch", "--write"}).size(), 8u);
  EXPECT_EQ(Json({"map-call", "m.touch", "--write", "--bucket", "5", "--bucket", "2"}).at(1),
            (json{{"bucket", 5}, {"level", 0}, {"result", 9007199254740993}}));
  Expect({"map-call", "m.touch"}, 2, "");
  Expect({"map-call", "m.picky"}, 5, "failed on 1 of 8 buckets");
  Expect({"map-call", "m.picky", "-o", "json"}, 5, R"("functionCode":"NOT_EMPTY")");
  Expect({"map-call", "m.picky", "--bucket", "8"}, 2, "BUCKET_OUT_OF_RANGE");
  Expect({"map-call", "m.none"}, 2, "UNKNOWN_FUNCTION");
}

TEST_F(Ctl, Buckets) {
  const std::string command = ETALON_BIN_DIR "/etalonctl buckets --data " + collection_.dir();
  EXPECT_NE(RunShell(command + " 2>&1 >/dev/full").code, 0);
  collection_.Await("both shards have their buckets",
                    [&] { return Json({"buckets"}).size() == 8; });
  for (const json& row : Json({"buckets"})) {
    for (const char* column : {"bucket", "level", "shard", "status", "epoch", "peer", "refs"})
      EXPECT_TRUE(row.contains(column)) << column;
    EXPECT_EQ(row.value("status", ""), "ACTIVE");
  }
  const json mine = Json({"buckets", "--shard", "shard-1"});
  ASSERT_EQ(mine.size(), 4u);
  EXPECT_EQ(mine[0].value("shard", ""), "shard-1");
  Expect({"buckets", "--shard", "shard-9"}, 3, "shard-9");
  Expect({"buckets", "--status", "BROKEN"}, 2, "use ACTIVE, PINNED");
  const std::string bucket = mine[0].at("bucket").dump();
  Expect({"pin", bucket}, 0, "pinned on shard-1");
  EXPECT_EQ(Json({"buckets", "--status", "PINNED"}).size(), 1u);
  EXPECT_EQ(Json({"bucket", bucket})[0].value("status", ""), "PINNED");
  Expect({"move", bucket, "shard-0"}, 5, "BUCKET_IS_PINNED");
  Expect({"unpin", bucket}, 0, "unpinned");
  Expect({"buckets", "--status", "PINNED"}, 0, "0 buckets in total");
  Expect({"bucket", "8"}, 2, "BUCKET_OUT_OF_RANGE");
}

TEST_F(Ctl, WhatTheCollectionIsAndWouldBe) {
  collection_.Await("the rebalancer has counted", [&] {
    const auto output = collection_.Ctl({"rebalancer"});
    return output.code == 0 && output.text.find("BALANCED") != std::string::npos;
  });
  const json rebalancer = Json({"rebalancer"});
  EXPECT_EQ(rebalancer.value("state", ""), "BALANCED");
  EXPECT_EQ(rebalancer.value("remaining", -1), 0);
  EXPECT_TRUE(rebalancer.value("remainingKnown", false));
  ASSERT_EQ(rebalancer.value("shards", json::array()).size(), 2u);
  EXPECT_EQ(rebalancer["shards"][0].at("etalon"), 4);

  const json shards = Json({"shards"});
  ASSERT_EQ(shards.size(), 2u);
  EXPECT_EQ(shards[1].at("buckets"), 4);
  EXPECT_EQ(shards[1].value("leader", ""), "t-shard-1-0");
  const json route = Json({"route", "bucket:7"});
  ASSERT_EQ(route.size(), 1u);
  EXPECT_EQ(route[0].at("bucket"), 7);
  EXPECT_EQ(route[0].value("shard", ""), "shard-1");

  // From 4, 4 to 2, 2, 2, 2; and back to one shard.
  const json up = Json({"plan", "--shard-num", "4"});
  EXPECT_EQ(up.value("moves", 0), 4);
  EXPECT_EQ(up.value("now", 0), 2);
  EXPECT_EQ(Json({"plan", "--shard-num", "1"}).value("moves", 0), 4);
  EXPECT_EQ(Json({"plan", "--shard-num", "2"}).value("moves", 99), 0);
  Expect({"plan", "--shard-num", "4"}, 0, "4 of 8 buckets move");
  Expect({"plan", "--shard-num", "0"}, 2, "1 to 1024");

  const json status = Json({"status", "--verify"});
  EXPECT_EQ(status.value("replicas", json::array()).size(), 2u);
  EXPECT_EQ(status.value("routers", json::array()).size(), 2u);
  EXPECT_EQ(status.value("replicasEqual", false), true);

  // What is being waited for, and who does not answer.
  const Process storage = collection_.Find("t-shard-1-0");
  collection_.Change([](Settings* s) { s->paused = true; });
  collection_.Await("the operator is paused",
                    [&] { return collection_.Conditions()["Paused"].status == "True"; });
  collection_.Signal(storage, SIGKILL);
  collection_.Await("its end is noticed", [&] { return !collection_.IsAlive(storage); });
  Expect({"--timeout", "1", "status"}, 0, "t-shard-1-0");
  EXPECT_THAT(
      collection_.Ctl({"--timeout", "1", "status"}).text,
      AllOf(HasSubstr("shard-1  NO LEADER"), HasSubstr("is unreachable at"), HasSubstr("Paused")));
  Expect({"--timeout", "1", "switchover", "shard-1"}, 4, "has no leader");
  collection_.Change([](Settings* s) { s->paused = false; });
  collection_.AwaitWhole();
}

TEST_F(Ctl, ProgramsGetTypes) {
  constexpr auto kNumber = json::value_t::number_unsigned;
  constexpr auto kReal = json::value_t::number_float;
  constexpr auto kText = json::value_t::string;
  constexpr auto kBool = json::value_t::boolean;
  constexpr auto kNull = json::value_t::null;
  collection_.Await("the rebalancer has told the etalon",
                    [&] { return Json({"shards"}).at(1).at("etalon").type() == kReal; });
  ExpectTypes(Json({"shards"}).at(1), {{"shard", kText},
                                       {"leader", kText},
                                       {"replicas", json::value_t::object},
                                       {"buckets", kNumber},
                                       {"etalon", kReal},
                                       {"disbalancePercent", kReal},
                                       {"sending", kNumber},
                                       {"bytes", kNumber}});
  ExpectTypes(Json({"rebalancer"}).at("shards").at(0),
              {{"weight", kNumber}, {"buckets", kNumber}, {"locked", kBool}});
  ExpectTypes(Json({"route", "alice"}).at(0), {{"value", kNumber},
                                               {"bucket", kNumber},
                                               {"level", kNumber},
                                               {"shard", kText},
                                               {"epoch", kNumber}});
  ExpectTypes(Json({"plan", "--shard-num", "3"}),
              {{"moves", kNumber}, {"bytes", kNumber}, {"seconds", kReal}, {"bySplit", kBool}});
  ExpectTypes(Json({"status"}).at("replicas").at(0), {{"answers", kBool}, {"applied", kNumber}});

  const json mine = Json({"buckets", "--shard", "shard-1"}).at(0);
  ExpectTypes(mine, {{"bucket", kNumber},
                     {"level", kNumber},
                     {"epoch", kNumber},
                     {"peer", kNull},
                     {"refs", kNumber},
                     {"refsRo", kNumber},
                     {"refsRw", kNumber},
                     {"bytes", kNumber}});
  const std::string bucket = mine.at("bucket").dump();
  for (const char* command : {"pin", "unpin"}) {
    ExpectTypes(Json({command, bucket}),
                {{"bucket", kNumber}, {"level", kNumber}, {"shard", kText}, {"pinned", kBool}});
  }
  ExpectTypes(Json({"move", bucket, "shard-0"}),
              {{"bucket", kNumber}, {"from", kText}, {"to", kText}, {"transfer", kText}});
  ExpectTypes(Json({"switchover", "shard-0", "t-shard-0-0"}),
              {{"before", kText}, {"leader", kText}});
  ExpectTypes(Json({"scale", "2"}), {{"manifest", kText}, {"shardNum", kNumber}});

  for (const char* command : {"put", "insert", "update"}) {
    const std::string key = command[0] == 'i' ? "new" : "k";
    ExpectTypes(Json({command, "accounts", "alice", key, "v"}), {{"space", kText}, {"key", kText}});
  }
  EXPECT_EQ(Json({"get", "accounts", "alice", "k"}).at("value"), "v");
  ExpectTypes(Json({"delete", "accounts", "alice", "k"}), {{"key", kText}});
  EXPECT_EQ(Json({"import", Import({Line("a", "k", "v")})}).at("records"), 1);
}

TEST_F(Ctl, StatusTellsWhatIsWaitedForAndWhatIsRefused) {
  const auto says = [&](const std::string& what) {
    return collection_.Ctl({"status"}).text.find(what) != std::string::npos;
  };
  EXPECT_EQ(Json({"status"}).at("manifestErrors"), json::array());
  // A shard that is to go, and cannot be emptied.
  const std::string bucket = Json({"buckets", "--shard", "shard-1"}).at(0).at("bucket").dump();
  Expect({"pin", bucket}, 0, "pinned on shard-1");
  collection_.Change([](Settings* s) { s->shards = 1; });
  collection_.Await("the wait is told", [&] {
    return says(
        "* waiting for shard-1 to be drained; 1 of its buckets is pinned: unpin it "
        "(remaining: ");
  });
  const json waits = Json({"status"}).at("waits");
  ASSERT_FALSE(waits.empty());
  ExpectTypes(waits[0], {{"what", json::value_t::string},
                         {"left", json::value_t::string},
                         {"sinceUnixMillis", json::value_t::number_unsigned}});
  collection_.Change([](Settings* s) { s->shards = 2; });

  collection_.Change([](Settings* s) { s->more = "  shardNumber: 3\n"; });
  collection_.Await("the fault is told", [&] { return says("! the manifest was rejected"); });
  EXPECT_TRUE(says("shardNumber")) << collection_.Ctl({"status"}).text;
  EXPECT_THAT(Json({"status"}).at("manifestErrors").dump(), HasSubstr("shardNumber"));
  collection_.Change([](Settings* s) { s->more = ""; });
  collection_.Await("the fault is forgotten", [&] { return !says("! the manifest was rejected"); });
}

// As many buckets as shards: to have more shards, buckets are divided.
class CtlAboveLevelZero : public Ctl {
 protected:
  CtlAboveLevelZero() : Ctl(2) {}
};

TEST_F(CtlAboveLevelZero, BucketsAreNamedWithTheirLevelOrWithout) {
  const json plan = Json({"plan", "--shard-num", "4"});
  EXPECT_EQ(plan.at("moves"), 2);
  for (const json& shard : plan.at("shards")) EXPECT_EQ(shard.at("then"), 1) << plan.dump();
  EXPECT_THAT(collection_.Ctl({"plan", "--shard-num", "4"}).text, Not(HasSubstr("warning")));

  collection_.Change([](Settings* s) { s->shards = 4; });
  AwaitShards(4);
  for (const json& row : Json({"buckets"})) EXPECT_EQ(row.at("level"), 1) << row.dump();
  const json route = Json({"route", "alice"}).at(0);
  const std::string home = route.at("shard");
  const std::string number = route.at("bucket").dump();
  const std::string name = number + "/" + route.at("level").dump();
  EXPECT_EQ(name, number + "/1");
  for (const std::string& bucket : {number, name}) {
    Expect({"pin", bucket}, 0, "bucket " + name + " is pinned on " + home);
    const json rows = Json({"bucket", bucket});
    EXPECT_EQ(std::count_if(rows.begin(), rows.end(),
                            [&](const json& row) {
                              return row.at("status") == "PINNED" && row.at("shard") == home;
                            }),
              1)
        << rows.dump();
    Expect({"move", bucket, home == "shard-0" ? "shard-1" : "shard-0"}, 5, "BUCKET_IS_PINNED");
    Expect({"unpin", bucket}, 0, "bucket " + name + " is unpinned");
  }
  Expect({"put", "accounts", "bucket:" + name, "k", "v"}, 0, "");
  Expect({"scan", "accounts", "bucket:" + number}, 0, "accounts  k    v");
  Expect({"pin", "1/0"}, 2, "is split into 1/1, 3/1; use one of them");
  Expect({"bucket", "4"}, 2, "BUCKET_OUT_OF_RANGE");
}

TEST_F(Ctl, Split) {
  collection_.Change([](Settings* s) {
    s->rebalance = false;
    s->shards = 2;
  });
  Expect({"split", "shard-0", "shard-0", "--task", "t"}, 5, "");
  Expect({"split", "shard-0", "shard-9", "--task", "t"}, 3, "shard-9");
  Expect({"split", "shard-0", "shard-1"}, 2, "--task");
  std::string said;
  collection_.Await("the split is committed", [&] {
    said = collection_.Ctl({"split", "shard-0", "shard-1", "--task", "by-hand"}).text;
    return said.find("COMMITTED") != std::string::npos || said.find("DONE") != std::string::npos;
  });
  EXPECT_EQ(Json({"buckets", "--shard", "shard-0"}).size(), 2u);
  EXPECT_EQ(Json({"buckets", "--shard", "shard-1"}).size(), 6u);
}

// ---- import ----

TEST_F(Ctl, ImportShowsItsProgressOnATerminalOnly) {
  std::vector<std::string> lines;
  for (int i = 0; i < 1700; ++i)
    lines.push_back(Line("customer-" + std::to_string(i % 50), "k" + std::to_string(i), "v"));
  const std::string path = Import(lines);
  const auto quiet = collection_.Ctl({"import", path});
  EXPECT_EQ(quiet.code, 0) << quiet.text;
  EXPECT_THAT(quiet.text, AllOf(HasSubstr("Imported 1700 records"), Not(HasSubstr("["))));
  const auto shown = collection_.CtlOnTerminal({"import", path});
  EXPECT_EQ(shown.code, 0) << shown.text;
  EXPECT_THAT(shown.text, HasSubstr("Imported 1700 records"));
  // A bar that grows.
  std::size_t before = 0;
  for (const char* count : {"] 500", "] 1000", "] 1500"}) {
    const std::size_t at = shown.text.find(count);
    ASSERT_NE(at, std::string::npos) << count << " in " << shown.text;
    const std::size_t begin = shown.text.rfind('[', at);
    ASSERT_NE(begin, std::string::npos);
    const std::string bar = shown.text.substr(begin + 1, at - begin - 1);
    EXPECT_EQ(bar.size(), 40u) << bar;
    const auto full = static_cast<std::size_t>(std::count(bar.begin(), bar.end(), '#'));
    EXPECT_GT(full, before) << bar;
    before = full;
  }
  EXPECT_EQ(Json({"scan", "accounts", "customer-7"}).size(), 34u);
  const auto exported = collection_.CtlOnTerminal({"export", path + ".out"});
  EXPECT_THAT(exported.text, AllOf(HasSubstr("\r[#"), HasSubstr("Exported 1700 records")));
}

TEST_F(Ctl, ImportNamesTheLineThatIsWrong) {
  const std::string good = Line("a", "k", "v");
  for (const auto& [bad, says] : std::vector<std::pair<std::string, std::string>>{
           {"{", "invalid JSON"},
           {"[1]", "expected a JSON object"},
           {R"({"shardKey": "a", "space": "accounts", "key": "k"})", "expected {"},
           {R"({"shardKey": [], "space": "accounts", "key": "k", "value": 1})", "shardKey must be"},
           {R"({"shardKey": 9223372036854775808, "space": "accounts", "key": "k", "value": 1})",
            "range of Int64"},
           {R"({"shardKey": 7, "space": "accounts", "key": "k", "value": 1})", "String"},
           {R"({"shardKey": "a", "space": "nowhere", "key": "k", "value": 1})", "nowhere"},
           {Line("a", "k", std::string((1u << 20) + 1, 'x')), "over the limit"}}) {
    const std::string path = Import({good, "", bad, good});
    const auto output = collection_.Ctl({"import", path});
    EXPECT_EQ(output.code, 2) << bad.substr(0, 100) << ": " << output.text;
    EXPECT_THAT(output.text, AllOf(HasSubstr(path + ":3: "), HasSubstr(says)));
  }
  Expect({"import", collection_.dir() + "/none"}, 3, "cannot be read");
  Expect({"import", Import({})}, 0, "Imported 0 records");
}

// More than fits into what waits for a router.
TEST_F(Ctl, ImportOfLargeRecordsWaitsForTheRouter) {
  std::vector<std::string> lines;
  for (int i = 0; i < 150; ++i)
    lines.push_back(Line("large", "k" + std::to_string(i), std::string(400'000, 'x')));
  Expect({"import", Import(lines)}, 0, "Imported 150 records");
}

// New shards come with a new topology, for which every router is started again.
TEST_F(Ctl, ImportGoesOnWhileRoutersAreStartedAgain) {
  const std::string path = collection_.dir() + "/lines";
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  ::signal(SIGPIPE, SIG_IGN);  // if it ends early, the test says so
  Collection::Output output;
  std::thread import([&] { output = collection_.Ctl({"import", path}); });
  std::ofstream lines(path);
  const auto routers = [&] {
    std::set<pid_t> pids;
    for (const Process& router : collection_.routers()) pids.insert(router.pid);
    return pids;
  };
  const std::set<pid_t> before = routers();
  int written = 0;
  collection_.Change([](Settings* s) { s->shards = 3; });
  collection_.Await("a third shard, and other routers, while records go in", [&] {
    for (int i = 0; i < 50; ++i, ++written)
      lines << Line("customer-" + std::to_string(i), "k" + std::to_string(written), "v") << "\n";
    lines.flush();
    const std::set<pid_t> now = routers();
    return collection_.storages().size() == 3 &&
           collection_.Conditions()["Ready"].status == "True" &&
           std::none_of(now.begin(), now.end(), [&](pid_t pid) { return before.contains(pid); });
  });
  lines.close();
  import.join();
  EXPECT_EQ(output.code, 0) << output.text;
  EXPECT_THAT(output.text, HasSubstr("Imported " + std::to_string(written) + " records"));
  EXPECT_EQ(Json({"scan", "accounts", "customer-7", "--limit", "100000"}).size(),
            static_cast<std::size_t>(written / 50));
}

std::string SecuredSpec(int rotation) {
  return "  security: {rotationGraceSeconds: 1}\n"
         "  users:\n"
         "  - {name: admin, admin: true, rotation: " +
         std::to_string(rotation) +
         "}\n"
         "  - {name: app, grants: [{space: accounts, allow: [Read, Write]}]}\n"
         "  - {name: job, authentication: Certificate, grants: [{space: '*', allow: [Read]}]}\n";
}

class SecuredCtl : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(collection_.Start());
    ASSERT_TRUE(collection_.Await(
        "security", [&] { return collection_.Conditions()["Secure"].reason == "Secured"; }));
  }

  // Runs `prefix etalonctl arguments` in the data directory, which the default --data selects.
  void Expect(const std::string& arguments, int code, const std::string& says,
              const std::string& prefix = "") const {
    const auto output =
        RunShell("cd '" + collection_.dir() + "' && " + prefix +
                 " '" ETALON_BIN_DIR "/etalonctl' " + arguments + " --timeout 30 2>&1");
    EXPECT_EQ(output.code, code) << arguments << ": " << output.text;
    EXPECT_THAT(output.text, HasSubstr(says)) << arguments;
  }

  // Writes a kubectl that presents the local collection. Its port-forwards name the real ports.
  void WriteKubectl() const {
    const std::string path = collection_.dir() + "/kubectl";
    const Process storage = collection_.storages().at(0), router = collection_.routers().at(0);
    std::ofstream(path) << "#!/bin/sh\nstorage=" << storage.address << " router=" << router.address
                        << R"sh(
pod() { echo '{"metadata": {"name": "'$1'", "labels": {"app.kubernetes.io/component": "'$2'"'$3'}},
               "status": {"phase": "Running"}}'; }
case "$1 $2" in
  "get shardedcollections"*) echo '{"status": {"conditions": [{"type": "Secure", "status": "True"}]}}' ;;
  "get pods") echo '{"items": ['$(pod t-shard-0-0 storage ',"etalon.dev/shard":"shard-0"'), $(pod r router)']}' ;;
  "get secret/t-user-job") echo 'Error from server (Forbidden): secrets is forbidden' >&2; exit 1 ;;
  "get secret/"*)
    cd "secrets/${2#secret/}" 2>/dev/null || exit 0
    echo '{"data": {'$(for file in *; do echo "\"$file\": \"$(base64 -w0 "$file")\","; done)'"x": ""}}' ;;
  "port-forward pod/r") echo "Forwarding from $router -> 7100"; exec sleep 300 ;;
  "port-forward "*) echo "Forwarding from $storage -> 7100"; exec sleep 300 ;;
esac
)sh";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }

  Collection collection_{
      Settings{.replicas = 1, .routers = 1, .rebalance = true, .more = SecuredSpec(0)}};
};

TEST_F(SecuredCtl, ConnectsAsEachKindOfUser) {
  Expect("status --verify", 0, "replicas equal");
  Expect("put customers alice k v1", 0, "");

  const std::string as_app = "ETALON_SECRET_DIR=secrets/t-user-app";
  Expect("put accounts alice k v2", 0, "", as_app);
  Expect("get accounts alice k", 0, "v2", as_app);
  Expect("--data . scan accounts bucket:0", 0, "SPACE", as_app);
  Expect("get customers alice k", 1, "PERMISSION_DENIED", as_app);
  Expect("export", 1, "PERMISSION_DENIED", as_app);
  Expect("status", 1, "PERMISSION_DENIED: this command needs an admin user", as_app);
  Expect("--user app functions", 1, "PERMISSION_DENIED: this command needs an admin user");
  Expect("--user app truncate accounts --yes-lose-data", 1, "this command needs an admin user");
  Expect("--user app erase alice", 1, "PERMISSION_DENIED");
  Expect("--user job export all.jsonl", 0, "Exported 2 records", as_app);
  Expect("--user app export accounts.jsonl --space accounts", 0, "Exported 1 record");
  Expect("--user app import accounts.jsonl", 0, "Imported 1 record");
  Expect("--user job import all.jsonl", 1, "PERMISSION_DENIED");
  Expect("--user nobody status", 1, "cannot use the Secret ./secrets/t-user-nobody");

  const std::string router = "--router " + collection_.routers().at(0).address;
  Expect(router + " get accounts alice k", 1, "UNAUTHENTICATED");
  Expect(router + " status", 1, "pass --secret DIR");
  Expect("--secret '' status", 2, "--secret");
  const std::string copy = "rm -rf copy && cp -rL secrets/t-user-admin/ copy && ";
  Expect("--secret copy --data . status", 1, "UNAUTHENTICATED", copy + "echo x >copy/password &&");
  Expect("--secret copy import all.jsonl", 1, "the user name or the password is wrong");
  Expect("--secret copy status", 2, "the file ca.crt is missing", copy + "rm copy/ca.crt &&");
  Expect("--secret copy status", 4, "that the Secret copy is its current one",
         copy + "echo router.other.local.etalon.internal >copy/server-name &&");

  WriteKubectl();
  const std::string path = "PATH=\"$PWD:$PATH\"";
  Expect("--kubectl-plugin t status --verify", 0, "replicas equal", path);
  Expect("--kubectl-plugin t backup create backups", 0, "2 records", path);
  Expect("--kubectl-plugin t truncate customers --yes-lose-data", 0, "1 sharding key", path);
  Expect("--kubectl-plugin --user app t get accounts alice k", 0, "v2", path);
  Expect("--kubectl-plugin t --user app shards", 1, "needs an admin user", path);
  Expect("--kubectl-plugin t --user nobody get a b c", 1, "t-user-nobody: it does not exist", path);
  Expect("--kubectl-plugin t --user job status", 1,
         "PERMISSION_DENIED: cannot use the Secret t-user-job: kubectl cannot read it", path);
}

TEST_F(SecuredCtl, WatchContinuesThroughAPasswordRotationAndScaling) {
  const std::string dir = collection_.dir(), log = dir + "/watch.log";
  const auto watch =
      controller::Spawn({.command = {ETALON_BIN_DIR "/etalonctl", "--data", dir, "-o", "json",
                                     "status", "--watch", "--interval", "0.1"},
                         .log_path = log,
                         .die_with_parent = true});
  ASSERT_TRUE(watch.ok());
  collection_.Await("the first update", [&] { return Times(ReadText(log), "unixMillis") > 0; });
  std::filesystem::copy(dir + "/secrets/t-user-admin/", dir + "/old");
  collection_.Change([](Settings* settings) { settings->more = SecuredSpec(1); });
  collection_.Await("the old password is rejected", [&] {
    return collection_.Ctl({"--secret", dir + "/old", "shards"}).code == 1;
  });
  Expect("scale 2", 0, "Set shardNum to 2");
  collection_.Await("the new shard's leader in an update",
                    [&] { return Times(ReadText(log), R"("leader":"t-shard-1-0")") > 0; });
  controller::SendSignal(*watch, SIGKILL);
  collection_.Await("the watch has ended", [&] { return !controller::IsAlive(*watch); });
  (void)controller::Reap(*watch);
  EXPECT_THAT(ReadText(log), Not(HasSubstr("UNAUTHENTICATED")));
}

}  // namespace
}  // namespace etalon::e2e
