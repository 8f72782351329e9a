// Data formats with the real programs: released data opens whole, and sharding keys with the same
// hash keep their records apart.
#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "proto/format.h"
#include "router/watch/watch_scope.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"
#include "tests/collection/feed_reader.h"
#include "tests/collection/fixture_logins.h"

namespace etalon::e2e {
namespace {

// The value, "absent", or the name of the reason of the failure.
std::string ValueOrReason(Collection& collection, const v1::ClientCall& get) {
  const auto value = ReadGet(collection.router().Call(get, kCallDeadline));
  if (!value.ok()) return std::string(ReasonName(value.status().reason()));
  return value->value_or("absent");
}

std::string ProfileOf(Collection& collection, const std::string& customer) {
  return ValueOrReason(collection, GetCall(customer, "accounts", "profile"));
}

void PutProfile(Collection& collection, const std::string& customer, const std::string& value) {
  const auto done = collection.router().Call(
      WriteCall("put", customer, "accounts", "profile", value), kCallDeadline);
  EXPECT_TRUE(done.ok()) << done.status().ToString();
}

void AwaitNewestFormat(Collection& collection) {
  collection.Await("every storage is in the newest format", [&] {
    const std::vector<Process> storages = collection.storages();
    return std::all_of(storages.begin(), storages.end(), [&](const Process& storage) {
      const auto info = collection.Info(storage.name);
      return info && info->state_version() == kMaxFormat;
    });
  });
}

// The records that tests/fixtures/make writes.
void ExpectFixtureRecords(Collection& collection) {
  constexpr int kCustomers = 60;
  for (int i = 0; i < kCustomers; ++i) {
    const std::string number = std::to_string(i);
    EXPECT_EQ(ValueOrReason(collection, GetCall("customer-" + number, "customers", "profile")),
              i == 0 ? "absent" : "value-" + number);
  }
  EXPECT_EQ(ProfileOf(collection, "plumless"), "A");
  v1::ClientCall by_bucket = GetCall("", "accounts", "by-bucket");
  by_bucket.mutable_target()->set_bucket(1);
  EXPECT_EQ(ValueOrReason(collection, by_bucket), "B");

  int records = 0;
  for (int bucket = 0; bucket < 2; ++bucket) {
    v1::ScanArgs whole;
    whole.set_whole_bucket(true);
    v1::ClientCall scan = MakeCall("", "scan", whole);
    scan.mutable_target()->set_bucket(bucket);
    const auto page = ReadScan(collection.router().Call(scan, kCallDeadline));
    ASSERT_TRUE(page.ok()) << page.status().ToString();
    records += page->records_size();
  }
  EXPECT_EQ(records, kCustomers + 1);
}

void StartFromFixture(Collection& collection, int format, const std::string& kind = "format") {
  const std::string archive = ETALON_FIXTURES "/" + kind + "-" + std::to_string(format) + ".tar.gz";
  const auto tar = controller::Spawn(
      {.command = {"/bin/tar", "--no-same-owner", "-C", collection.dir(), "-xzf", archive},
       .log_path = collection.dir() + "/../tar.log"});
  ASSERT_TRUE(tar.ok()) << tar.status().ToString();
  collection.Await("the fixture is unpacked", [&] { return controller::Reap(*tar).has_value(); });
  collection.Start();
}

TEST(Formats, DataOfFormatOneOpensWholeBeforeAndAfterTheRaise) {
  Collection collection(
      {.shards = 2, .replicas = 1, .routers = 1, .buckets = 1, .more = "  maxFormat: 1\n"});
  ASSERT_NO_FATAL_FAILURE(StartFromFixture(collection, 1));
  ExpectFixtureRecords(collection);
  for (const Process& storage : collection.storages()) {
    EXPECT_EQ(collection.Info(storage.name).value_or(v1::InfoResponse()).state_version(), 1U);
  }
  collection.Await("the replicas are verified without a marker", [&] {
    return collection.Ctl({"status", "--verify"}).code == 0;
  });

  collection.Change([](Settings* settings) { settings->more = ""; });
  AwaitNewestFormat(collection);
  ExpectFixtureRecords(collection);
  EXPECT_EQ(ProfileOf(collection, "buckeroo"), "A") << "format 1 did not record who wrote it";
  PutProfile(collection, "plumless", "A");
  EXPECT_EQ(ProfileOf(collection, "buckeroo"), "absent");

  // Keyless and keyed records move together.
  collection.Change([](Settings* settings) {
    settings->shards = 1;
    settings->rebalance = true;
  });
  collection.Await("one shard is left", [&] { return collection.storages().size() == 1; });
  collection.AwaitWhole();
  ExpectFixtureRecords(collection);
}

TEST(Formats, DataOfLaterFormatsOpensWhole) {
  for (int format = kShardingKeyFormat; format <= static_cast<int>(kMaxFormat); ++format) {
    Collection collection({.shards = 2, .replicas = 1, .routers = 1, .buckets = 1});
    ASSERT_NO_FATAL_FAILURE(StartFromFixture(collection, format));
    AwaitNewestFormat(collection);
    ExpectFixtureRecords(collection);
    EXPECT_EQ(ProfileOf(collection, "buckeroo"), "absent") << format;
    if (format < static_cast<int>(kRestoreFormat)) continue;
    EXPECT_EQ(collection.Conditions()["Restored"].status, "True");
    EXPECT_EQ(collection.Ctl({"call", "fixture.put", "new", "\"from the backup\""}).code, 0);
  }
}

TEST(Formats, ALogWithATableChunkOrARestoredTableIsReplayed) {
  for (const auto& [fixture, shards] : {std::pair("tables", 2), std::pair("restored", 1)}) {
    SCOPED_TRACE(fixture);
    Collection collection({.shards = shards, .replicas = 1, .routers = 1, .buckets = 1});
    ASSERT_NO_FATAL_FAILURE(StartFromFixture(collection, kTableChunkFormat, fixture));
    for (char digit = '0'; digit <= '9'; ++digit) {
      const std::string customer = std::string("customer-") + digit;
      EXPECT_TRUE(ProfileOf(collection, customer) == std::string(100'000, digit)) << customer;
    }
  }
}

TEST(Formats, ExpiriesRangeDeletesAndARefillOpenFromTheStoreAndTheLog) {
  // Only the second has the settled time in its entries and its state header.
  for (const char* kind : {"ttl", "ttl-settled"}) {
    Collection collection({.shards = 1, .replicas = 1, .routers = 1, .buckets = 2});
    ASSERT_NO_FATAL_FAILURE(StartFromFixture(collection, kMutateFormat, kind));
    for (const char* customer : {"stored", "logged", "refilled"})
      ExpectFixtureLogins(collection, customer);
  }
}

TEST(Formats, AClosedSpaceAndAPurgeOpenFromTheStoreAndTheLog) {
  Collection collection({.shards = 1, .replicas = 1, .routers = 1, .buckets = 1});
  ASSERT_NO_FATAL_FAILURE(StartFromFixture(collection, kSpaceStateFormat, "dropped"));
  EXPECT_EQ(ValueOrReason(collection, GetCall("customer-1", "customers", "profile")), "closed");
  EXPECT_EQ(ProfileOf(collection, "stored"), "absent");
  EXPECT_EQ(ProfileOf(collection, "logged"), "absent");
  EXPECT_EQ(ProfileOf(collection, "namesake"), "new");
}

TEST(Formats, AStoredTokenResumesInAJournalFromTheStoreAndTheLog) {
  Collection collection(
      {.shards = 1, .replicas = 1, .routers = 1, .buckets = 1, .more = "  changes: {}\n"});
  ASSERT_NO_FATAL_FAILURE(StartFromFixture(collection, kJournalFormat, "journal"));
  FeedReader reader(collection, {});
  std::filesystem::copy_file(collection.dir() + "/watch.token", reader.token_file());
  reader.Start();
  reader.AwaitRecords({{{"stored", "accounts", "profile"}, "first"},
                       {{"logged", "accounts", "profile"}, "second"}});
  EXPECT_EQ(reader.Seen("put"), 3);

  // That token states no deployment. A new one does, so a copy of the collection rejects it.
  EXPECT_EQ(reader.Stop(SIGTERM), 0);
  std::string token;
  ASSERT_TRUE(absl::Base64Unescape(ReadText(reader.token_file()), &token));
  EXPECT_EQ(router::OpenWatchToken(token).value().deployment(),
            collection.AwaitInfo(collection.storages()[0].name).deployment());
}

TEST(Formats, IncrementsAndTouchesInTheLogApplyOnceToTheStore) {
  Collection collection({.shards = 1, .replicas = 1, .routers = 1, .buckets = 1});
  ASSERT_NO_FATAL_FAILURE(StartFromFixture(collection, kIncrementFormat, "counters"));
  EXPECT_EQ(ProfileOf(collection, "stored"), "42");
  EXPECT_EQ(ProfileOf(collection, "logged"), "-7");
  EXPECT_EQ(ValueOrReason(collection, GetCall("stored", "logins", "touched")), "T");
  EXPECT_EQ(collection.Ctl({"get", "logins", "stored", "touched", "--expiry"}).text.substr(0, 10),
            "3000-01-01");
}

TEST(Formats, ShardingKeysWithOneHashKeepTheirRecordsThroughASplit) {
  Collection collection({.replicas = 1, .routers = 1, .buckets = 1});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  PutProfile(collection, "plumless", "A");
  EXPECT_EQ(ProfileOf(collection, "buckeroo"), "absent");
  std::map<std::string, std::string> profiles;
  for (int i = 0; i < 16; ++i) {
    profiles[CollidingKey("customer", i)] = std::to_string(i);
    profiles[std::string(100, 'x') + std::to_string(i)] = std::to_string(i);
  }
  for (const auto& [customer, value] : profiles) PutProfile(collection, customer, value);

  collection.Change([](Settings* settings) { settings->shards = 2; });
  collection.Await("the shard is split", [&] {
    const auto info = collection.Info("t-shard-1-0");
    return info && info->buckets().active() == 1;
  });
  collection.AwaitWhole();  // The only router restarts once more after the split.
  for (const auto& [customer, value] : profiles) EXPECT_EQ(ProfileOf(collection, customer), value);
  v1::ClientCall keyless = GetCall("", "accounts", "profile");
  keyless.mutable_target()->set_routing_value(0x4ddb0c25);  // The CRC-32 of both keys.
  EXPECT_EQ(ValueOrReason(collection, keyless), "A");
  PutProfile(collection, "buckeroo", "B");
  EXPECT_EQ(ValueOrReason(collection, keyless), "AMBIGUOUS_KEY");
}

}  // namespace
}  // namespace etalon::e2e
