// The change feed on real processes, read by `etalonctl watch`. tests/long/change-feed runs the
// full form of the first test.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "etalon/client.h"
#include "tests/collection/collection.h"
#include "tests/collection/disaster.h"
#include "tests/collection/feed_reader.h"

namespace etalon::e2e {
namespace {

using ::testing::HasSubstr;

constexpr int kFeedGapExit = 7;
constexpr char kCounterModule[] = R"(return {
  increment = etalon.strict.read_write(function(tx)
    local value = tonumber(tx.space.accounts:get("counter")) + 1
    tx.space.accounts:put("counter", string.format("%d", value))
  end),
})";

// Each write raises the counter of one sharding key by one, and most change other records too.
class CounterWriters {
 public:
  CounterWriters(const std::vector<std::string>& routers, int writers)
      : client_(*client::Client::Connect(routers, {.timeout = kPatience})) {
    for (int writer = 0; writer < writers; ++writer) {
      threads_.emplace_back([this, writer](const std::stop_token& stop) { Run(stop, writer); });
    }
  }

  void Stop() { threads_.clear(); }
  int writes() const { return writes_; }

 private:
  static constexpr int kKeysPerWriter = 4;

  void Run(const std::stop_token& stop, int writer) {
    for (int n = 0; !stop.stop_requested(); ++n, ++writes_) {
      const std::string owner = fmt::format("customer-{}-{}", writer, n % kKeysPerWriter);
      const client::Status written = Write(owner, 1 + n / kKeysPerWriter);
      ASSERT_TRUE(written.ok()) << owner << ": " << written.error().ToString();
      std::this_thread::sleep_for(std::chrono::milliseconds(20));  // This limits the load.
    }
  }

  client::Status Write(const std::string& owner, int value) {
    const std::string text = std::to_string(value);
    client::Transaction txn(owner);
    txn.Put("accounts", "counter", text);
    if (value > 1) txn.IfEquals("accounts", "counter", std::to_string(value - 1));
    switch (value % 6) {
      case 0: {
        const auto called = client_->Call(owner, "counter.increment");
        return called.ok() ? client::Status(std::monostate()) : called.error();
      }
      case 1:
        txn.Put("sessions", "short-" + text, text, client::Expiry::After(std::chrono::seconds(1)));
        break;
      case 2:
        txn.Put("sessions", "long-" + text, text, client::Expiry::After(std::chrono::hours(9)));
        break;
      case 3:
        for (const char* kind : {"a", "b", "c"}) txn.Put("accounts", kind + text, text);
        break;
      case 4:
        txn.DeleteRange("accounts", {.prefix = "b"});
        break;
      default:
        txn.Delete("accounts", "a" + std::to_string(value - 2));
    }
    return client_->Txn(txn);
  }

  const std::unique_ptr<client::Client> client_;
  std::atomic<int> writes_ = 0;
  std::vector<std::jthread> threads_;
};

class FeedAcceptance : public ::testing::Test {
 protected:
  // The path of the Python mirror, which selects the full form.
  static const char* Python() {
    return std::getenv("ETALON_FEED_MIRROR");  // NOLINT(concurrency-mt-unsafe)
  }
  static bool Full() { return Python() != nullptr; }

  ~FeedAcceptance() override {
    StopPython();
    if (HasFailure()) std::fprintf(stderr, "---- mirror\n%s", ReadText(File("log")).c_str());
  }

  std::string File(const std::string& name) const { return files_.path() + "/" + name; }
  std::vector<std::string> Routers() const {
    std::vector<std::string> addresses;
    for (const Process& router : collection_.routers()) addresses.push_back(router.address);
    return addresses;
  }

  void StartPython() {
    if (!Full()) return;
    const auto process = controller::Spawn(
        {.command = {"/usr/bin/env", "python3", Python(), File("db"),
                     fmt::to_string(fmt::join(Routers(), ",")), "--consumer", "sqlite"},
         .log_path = File("log"),
         .die_with_parent = true});
    ASSERT_TRUE(process.ok()) << process.status().ToString();
    python_ = *process;
  }
  void StopPython() {
    if (!python_) return;
    EXPECT_TRUE(controller::IsAlive(python_));
    controller::SendSignal(python_, SIGKILL);
    collection_.Await("the mirror ends", [&] { return controller::Reap(python_).has_value(); });
    python_ = {};
  }
  void ExpectInPython(const FeedRecords& expected) const {
    const std::string query = fmt::format(
        "python3 -c 'import json, sqlite3, sys; json.dump([[[o, s, k.decode()], "
        "v.decode()] for o, s, k, v in sqlite3.connect(sys.argv[1]).execute(sys.argv[2])], "
        "sys.stdout)' '{}' 'SELECT sharding_key, space, key, value FROM live'",
        File("db"));
    collection_.Await("the SQLite mirror equals the export", [&] {
      return nlohmann::json::parse(RunShell(query).text).get<FeedRecords>() == expected;
    });
    // After a gap, it would copy the collection again.
    EXPECT_EQ(Times(ReadText(File("log")), "copying the collection"), 1);
  }

  // Kills a leader, a router and the readers, in turns.
  void Kill() {
    ++kills_;
    next_kill_ = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    std::vector<Process> leaders = collection_.storages();
    std::erase_if(leaders, [&](const Process& storage) {
      const auto info = collection_.Info(storage.name);
      return !info || !info->leader();
    });
    if (!leaders.empty()) collection_.Signal(leaders[kills_ % leaders.size()], SIGKILL);
    collection_.Signal(collection_.routers().at(kills_ % 2), SIGKILL);
    if (!reader_.running()) return;
    const bool clean = kills_ % 2 == 0;
    EXPECT_EQ(reader_.Stop(clean ? SIGTERM : SIGKILL), clean ? 0 : -1);
    reader_.Start();
    StopPython();
    StartPython();
  }
  // The full form goes on killing meanwhile.
  bool Await(const std::string& what, const std::function<bool()>& condition) {
    const auto step = [&] {
      if (Full() && std::chrono::steady_clock::now() > next_kill_) Kill();
      return HasFailure() || condition();
    };
    return collection_.Await(what, step, Full() ? 5 * kPatience : kPatience) && !HasFailure();
  }
  bool AwaitEvents() {
    const int wanted = reader_.Seen("put") + (Full() ? 10'000 : 100);
    return Await("more events", [&] { return reader_.Seen("put") >= wanted; });
  }
  bool AwaitShards(std::size_t shards) {
    return Await(fmt::format("{} shards", shards), [&] {
      return collection_.storages().size() == 3 * shards && bench::IsReady(collection_.dir());
    });
  }
  // The shards that are kept for the consumer.
  int ShardsAwaiting(const std::string& consumer) const {
    const Collection::Output status = collection_.Ctl({"changes", "status", "-o", "json"});
    if (status.code != 0) return 0;
    int shards = 0;
    for (const nlohmann::json& shard : nlohmann::json::parse(status.text)) {
      const nlohmann::json& kept = shard.at("kept");
      if (!kept.is_null()) shards += Times(kept.at("awaited").dump(), consumer);
    }
    return shards;
  }

  TempDir files_;
  Collection collection_{
      Settings{.shards = 2,
               .buckets = Full() ? 4 : 2,  // With more shards than this, the modulus doubles.
               .spaces = {"accounts", "sessions, ttl: {}"},
               .more = fmt::format("  functionsConfigMapRef: {{name: modules}}\n"
                                   "  changes: {{consumers: [lines{}], retiredShardSeconds: 0}}\n",
                                   Full() ? ", sqlite" : ""),
               .live_routers = true}};
  FeedReader reader_{collection_, {"--consumer", "lines"}};
  controller::ProcessId python_;
  std::size_t kills_ = 0;
  std::chrono::steady_clock::time_point next_kill_;
};

TEST_F(FeedAcceptance, AMirrorFollowsReshardingAndCrashes) {
  const int most_shards = Full() ? 5 : 3;
  std::filesystem::create_directory(collection_.dir() + "/../modules");
  std::ofstream(collection_.dir() + "/../modules/counter.lua") << kCounterModule;
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  reader_.Start();
  StartPython();
  CounterWriters writers(Routers(), Full() ? 16 : 4);
  ASSERT_TRUE(AwaitEvents());

  const std::string home = collection_.ShardOf("customer-0-0");
  const std::string away = collection_.Shard(home == collection_.Shard(0) ? 1 : 0);
  v1::Target key;
  key.set_string_key("customer-0-0");
  const auto route = collection_.router().Route(key, kCallDeadline);
  ASSERT_TRUE(route.ok()) << route.status().ToString();
  for (const std::string& to : {away, home}) {
    const std::string bucket = std::to_string(route->bucket().number());
    ASSERT_TRUE(Await("the bucket is on " + to, [&] {
      if (Times(collection_.Ctl({"route", key.string_key()}).text, to) > 0) return true;
      collection_.Ctl({"move", bucket, to});
      return false;
    }));
    ASSERT_TRUE(AwaitEvents());
  }

  collection_.Change([&](Settings* settings) {
    settings->rebalance = true;
    settings->shards = most_shards;
  });
  Kill();
  ASSERT_TRUE(Await("the modulus doubles", [&] {
    return std::ranges::any_of(collection_.storages(), [&](const Process& storage) {
      return collection_.Info(storage.name).value_or(v1::InfoResponse()).level() > 0;
    });
  }));
  ASSERT_TRUE(AwaitShards(most_shards));
  ASSERT_TRUE(AwaitEvents());

  EXPECT_EQ(reader_.Stop(SIGINT), 0);
  StopPython();
  collection_.Change([](Settings* settings) { settings->shards = 2; });
  Kill();
  ASSERT_TRUE(Await("the drained shards wait for the reader", [&] {
    return ShardsAwaiting(Full() ? "sqlite" : "lines") == most_shards - 2;
  }));
  ASSERT_TRUE(Await("the condition names the reader", [&] {
    const Condition ready = collection_.Conditions()["Ready"];
    return ready.status == "True" && Times(ready.message, "lines") > 0;
  }));
  EXPECT_EQ(collection_.storages().size(), 3 * most_shards);
  reader_.Start();
  StartPython();
  ASSERT_TRUE(AwaitShards(2));
  ASSERT_TRUE(AwaitEvents());
  writers.Stop();

  FeedRecords exported;
  collection_.Await("the short TTLs end", [&] {
    exported = ExportFeedRecords(collection_);
    return std::ranges::none_of(exported, [](const auto& record) {
      return std::get<2>(record.first).starts_with("short");
    });
  });
  int increments = 0;
  for (const auto& [id, value] : exported) {
    if (std::get<2>(id) == "counter") increments += std::stoi(value);
  }
  EXPECT_EQ(increments, writers.writes());
  reader_.AwaitRecords(exported);
  collection_.Await("an expired record is removed", [&] { return reader_.Seen("expired") > 0; });
  EXPECT_EQ(reader_.Stop(SIGTERM), 0);
  if (Full()) ExpectInPython(exported);
  fmt::print("{} writes, {} rounds of kills, {} records\n", increments, kills_, exported.size());
}

// The records of this fixture are keyless.
class ChangeFeed : public Disaster {
 protected:
  // Also starts a reader, and gives it the records "new".
  void StartWithReader(Settings settings) {
    if (settings.more.empty()) settings.more = "  changes: {}\n";
    ASSERT_NO_FATAL_FAILURE(Start(std::move(settings)));
    reader_ = std::make_unique<FeedReader>(*collection_, std::vector<std::string>());
    reader_->Start();
    WriteAndFollow("new");
  }
  void WriteAndFollow(const std::string& value) {
    WriteAll(value);
    reader_->AwaitRecords(ExportFeedRecords(*collection_));
  }
  // The reader ends with this error, and works again after the remedy.
  void ExpectGap(const std::string& reason) {
    EXPECT_EQ(reader_->Stop(0), kFeedGapExit);
    EXPECT_THAT(reader_->Errors(), HasSubstr(reason));
    EXPECT_THAT(reader_->Errors(), HasSubstr("--token-only"));
    Ctl({"watch", "--token-file", reader_->token_file()}, kFeedGapExit);
    std::filesystem::remove(reader_->token_file());
    reader_->TakeToken();
    WriteAll("again");
    reader_->Start();
    reader_->AwaitRecords(ExportFeedRecords(*collection_));
  }

  std::unique_ptr<FeedReader> reader_;
};

TEST_F(ChangeFeed, AStoppedShardDelaysOnlyItsOwnEvents) {
  ASSERT_NO_FATAL_FAILURE(StartWithReader({.shards = 2, .replicas = 1}));
  const std::string running = collection_->ShardOf("alice");
  const Process stopped = collection_->Leader(collection_->Shard(running == "shard-0" ? 1 : 0));
  collection_->Signal(stopped, SIGSTOP);
  collection_->Await("the reader names the shard",
                     [&] { return Times(reader_->Errors(), stopped.shard) > 0; });
  Ctl({"put", "accounts", "alice", "k", "v"});
  collection_->Await("the event of the other shard", [&] {
    return reader_->Records().contains({"alice", "accounts", "k"});
  });
  collection_->Signal(stopped, SIGCONT);
  WriteAndFollow("later");

  collection_->Signal(stopped, SIGSTOP);
  Ctl({"--timeout", "2", "changes", "reset", "--yes"}, 4, "the reset of " + stopped.shard);
}

TEST_F(ChangeFeed, TheSizeLimitExpiresAToken) {
  ASSERT_NO_FATAL_FAILURE(
      StartWithReader({.replicas = 1, .more = "  changes: {maxBytesPerShard: 1Mi}\n"}));
  EXPECT_EQ(reader_->Stop(SIGTERM), 0);
  collection_->Await("the journal is truncated", [&] {
    WriteAll(std::string(16'000, 'x'));
    return Times(Ctl({"changes", "status", "-o", "json"}), R"("truncated": true)") == 1;
  });
  // The first trim may have deleted only what the reader has read.
  WriteAll(std::string(16'000, 'y'));
  collection_->Await("the journal is within its limit", [&] {
    return collection_->AwaitInfo("t-shard-0-0").journal().bytes() <= kMiB;
  });
  reader_->Start();
  ExpectGap("CURSOR_EXPIRED");
}

TEST_F(ChangeFeed, ARecoveryFromAStaleReplicaChangesTheHistory) {
  ASSERT_NO_FATAL_FAILURE(StartWithReader({}));
  const std::string stale = collection_->Followers("shard-0").at(0).name;
  SnapshotVolumes(stale);
  WriteAndFollow("lost");
  for (const Process& storage : collection_->storages()) {
    if (storage.name != stale) collection_->LoseDisk(storage);
  }
  RollBackVolumes(stale);
  AwaitReason("Available", "MajorityLost");
  Recover(stale);
  ExpectGap("HISTORY_CHANGED");
}

TEST_F(ChangeFeed, OlderVolumesChangeTheHistory) {
  ASSERT_NO_FATAL_FAILURE(StartWithReader({.replicas = 1}));
  SnapshotVolumes("shard-0");
  WriteAndFollow("lost");
  RollBackVolumes("shard-0");
  ExpectGap("HISTORY_CHANGED");
}

TEST_F(ChangeFeed, AResetNeedsAConfirmationAndEndsEveryReader) {
  ASSERT_NO_FATAL_FAILURE(StartWithReader({.shards = 2, .replicas = 1}));
  Ctl({"changes", "reset"}, 5, "--yes");
  WriteAndFollow("later");
  Ctl({"changes", "reset", "--yes"}, 0, "shard-0: reset.\nshard-1: reset.\n");
  ExpectGap("FAILED_PRECONDITION");
}

TEST_F(ChangeFeed, AbandoningARetiredShardExpiresTheTokensThatNeedIt) {
  ASSERT_NO_FATAL_FAILURE(StartWithReader(
      {.shards = 2, .rebalance = true, .more = "  changes: {}\n", .live_routers = true}));
  EXPECT_EQ(reader_->Stop(SIGTERM), 0);
  collection_->Change([](Settings* settings) { settings->shards = 1; });
  collection_->Await("the retirement",
                     [&] { return collection_->AwaitInfo("t-shard-1-0").retired(); });
  collection_->Await("the retired shard is kept", [&] {
    return Times(collection_->Conditions()["Ready"].message, "shard-1 has retired") == 1;
  });
  EXPECT_THAT(Ctl({"changes", "status"}), ::testing::ContainsRegex("shard-1 .* for [0-9]+ "));
  // A retired shard never takes buckets again, so growing needs a new one.
  EXPECT_THAT(Ctl({"plan", "--shard-num", "2"}),
              ::testing::AllOf(HasSubstr("1 -> 2 shards"), HasSubstr("shard-2")));
  for (const char* lost : {"t-shard-1-1", "t-shard-1-2"}) {
    collection_->LoseDisk(collection_->Find(lost));
  }
  collection_->Await("no leader", [&] { return !collection_->AwaitInfo("t-shard-1-0").leader(); });
  Ctl({"abandon", "shard-1", "--yes-lose-data"});
  reader_->Start();
  ExpectGap("CURSOR_EXPIRED");
}

TEST_F(ChangeFeed, WatchSelectsChangesAndRejectsWrongTokens) {
  ASSERT_NO_FATAL_FAILURE(
      Start({.shards = 2, .replicas = 1, .more = "  changes: {}\n  dropGraceSeconds: 0\n"}));
  FeedReader key(*collection_, {"--shard-key", "alice", "--space", "customers"});
  FeedReader even(*collection_, {"--part", "0/2"});
  FeedReader odd(*collection_, {"--part", "1/2"});
  for (const FeedReader* reader : {&key, &even, &odd}) reader->TakeToken();
  WriteAll("new");
  Ctl({"put", "accounts", "alice", "k", "other space"});
  Ctl({"put", "customers", "bob", "k", "other key"});
  Ctl({"put", "customers", "alice", "k", "Zoë"});

  const std::string token = ReadText(key.token_file());
  Ctl({"watch", "--token-file", key.token_file(), "--token-only"}, 5, "exists");
  Ctl({"watch", "--token-file", key.token_file()}, 2, key.token_file());
  EXPECT_EQ(ReadText(key.token_file()), token);
  const std::string other = scratch_.path() + "/token";
  Ctl({"watch", "--token-file", other, "--consumer", "unlisted"}, 2, "unlisted");
  Ctl({"watch", "--part", "2/2"}, 2, "counted from 0");
  std::ofstream(other) << token.substr(0, 12);
  Ctl({"watch", "--token-file", other}, 2, other);

  std::ofstream(other) << token;
  const Collection::Output first = RunShell(fmt::format(
      "bash -o pipefail -c \"{}/etalonctl --data '{}' watch --shard-key alice --space customers "
      "--token-file '{}' | head -n 1\"",
      ETALON_BIN_DIR, collection_->dir(), other));
  EXPECT_EQ(first.code, 0);
  EXPECT_THAT(first.text, HasSubstr(R"("value":"Zoë")"));

  for (FeedReader* reader : {&key, &even, &odd}) reader->Start();
  key.AwaitRecords({{{"alice", "customers", "k"}, "Zoë"}});
  const FeedRecords all = ExportFeedRecords(*collection_);
  collection_->Await("the parts have all records", [&] {
    FeedRecords both = even.Records();
    both.merge(odd.Records());
    return both == all;
  });
  EXPECT_EQ(even.Records().size() + odd.Records().size(), all.size());

  collection_->Change([](Settings* s) { s->spaces = {"customers, state: Dropped", "accounts"}; });
  collection_->Await("the dropped space", [&] { return even.Seen("droppedSpace") == 1; });
}

TEST(ChangeFeedAccess, NeedsTheSpecAndTheGrant) {
  const std::string users =
      "  security: {}\n"
      "  users: [{name: reports, grants: [{space: accounts, allow: [Read]}]},\n"
      "          {name: index, grants: [{space: accounts, allow: [Watch]}]}]\n";
  Collection collection({.replicas = 1, .routers = 1, .more = users, .live_routers = true});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  for (const auto& command : {std::vector<std::string>{"watch"}, {"changes", "status"}}) {
    const Collection::Output off = collection.Ctl(command);
    EXPECT_EQ(off.code, 5);
    EXPECT_THAT(off.text, HasSubstr("spec.changes"));
  }

  collection.Change([&](Settings* settings) { settings->more += "  changes: {}\n"; });
  FeedReader reader(collection, {"--user", "index", "--space", "accounts"});
  collection.Await("the feed is on", [&] {
    return collection
               .Ctl({"watch", "--space", "accounts", "--token-only", "--token-file",
                     reader.token_file()})
               .code == 0;
  });
  const Collection::Output denied =
      collection.Ctl({"--user", "reports", "watch", "--space", "accounts"});
  EXPECT_EQ(denied.code, 1);
  EXPECT_THAT(denied.text, HasSubstr("PERMISSION_DENIED"));
  reader.Start();
  EXPECT_EQ(collection.Ctl({"put", "accounts", "alice", "k", "v"}).code, 0);
  reader.AwaitRecords({{{"alice", "accounts", "k"}, "v"}});
}

}  // namespace
}  // namespace etalon::e2e
