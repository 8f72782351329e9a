#include "engine/bucket/request_ids.h"

#include "common/bytes.h"
#include "common/random.h"
#include "engine/bucket/testing/shard.h"
#include "proto/request_ttl.h"

namespace etalon::bucket::testing {
namespace {

std::size_t Results(const Shard& s) {
  return LiveResults(s.sm->requests(), s.sm->log_time()).size();
}

// Keys of the store that have to do with request IDs.
std::size_t Stored(const Shard& s) {
  std::size_t n = 0;
  for (const auto& [key, value] : s.store.map) {
    n += ParseRequestKey(key) || key.starts_with(store::MetaKey("state/results/")) ||
         key.starts_with(store::MetaKey("state/request/"));
  }
  return n;
}

// The source's steps of an open transfer, until nothing is left of it.
void SendAway(Shard& s, const TransferId& x) {
  for (const auto kind : {v1::TransferStep::SENDING, v1::TransferStep::SENT,
                          v1::TransferStep::SOURCE_GARBAGE, v1::TransferStep::REMOVE}) {
    ASSERT_TRUE(s.Do(StepCommand(kind, x)).ok());
  }
}

TEST(RequestIdsTest, ARetryReturnsTheFirstResult) {
  Shard s;
  const v1::Call insert = WithId(PutCall(1, "k", "1", "insert"), 7, 1);
  const v1::Call again = WithId(PutCall(1, "k", "2", "insert"), 7, 2);
  // In one group, before anything is in the store.
  auto done = s.DoAll({insert, insert, again, again});
  EXPECT_TRUE(done[0].status.ok());
  EXPECT_TRUE(done[1].status.ok()) << done[1].status.ToString();
  EXPECT_EQ(done[2].status.reason(), Reason::kKeyExists);
  EXPECT_EQ(done[3].status.ToString(), done[2].status.ToString());
  EXPECT_TRUE(s.Do(DeleteCall(1, "k")).status.ok());
  s.Restart();
  EXPECT_TRUE(s.Do(insert).status.ok());
  EXPECT_EQ(s.Get(1, "k"), std::nullopt) << "the retry must not apply again";
  EXPECT_EQ(s.Do(again).status.reason(), Reason::kKeyExists);
  // Other clients and other buckets have their own.
  EXPECT_TRUE(s.Do(WithId(PutCall(1, "k", "3", "insert"), 8, 1)).status.ok());
  EXPECT_TRUE(s.Do(WithId(PutCall(2, "k", "3", "insert"), 7, 1)).status.ok());
  EXPECT_EQ(s.sm->live_request_ids(), 4u);
}

TEST(RequestIdsTest, FailedConditionsAreKeptWithTheirNumber) {
  Shard s;
  v1::TxnArgs args;
  for (const char* key : {"a", "b"}) {
    v1::Condition& condition = *args.add_conditions();
    condition.set_space("orders");
    condition.set_key(key);
    condition.set_kind(key[0] == 'a' ? v1::Condition::ABSENT : v1::Condition::EXISTS);
  }
  const v1::Call call = WithId(TxnCall(1, args), 7, 1);
  const Status first = s.Do(call).status;
  EXPECT_EQ(first.hint().number, 1u);
  EXPECT_TRUE(s.Do(PutCall(1, "b", "x")).status.ok());
  const Status retry = s.Do(call).status;
  EXPECT_EQ(retry.ToString(), first.ToString());
  EXPECT_EQ(retry.hint(), first.hint());
}

TEST(RequestIdsTest, RefusalsAreNotKept) {
  Shard s;
  const v1::Call call = WithId(PutCall(1, "k", "v"), 7, 1);
  ASSERT_TRUE(s.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
  const TransferId x = s.Opened();
  ASSERT_TRUE(s.Do(StepCommand(v1::TransferStep::SENDING, x)).ok());
  EXPECT_EQ(s.Do(call).status.reason(), Reason::kTransferIsInProgress);
  ASSERT_TRUE(s.Do(StepCommand(v1::TransferStep::ABORT, x)).ok());
  v1::Call wrong = call;
  wrong.set_epoch(9);
  EXPECT_EQ(s.Do(wrong).status.reason(), Reason::kWrongBucket);
  v1::Call malformed = call;
  malformed.set_args("\xff");
  EXPECT_EQ(s.Do(malformed).status.reason(), Reason::kMalformed);
  EXPECT_EQ(s.sm->live_request_ids(), 0u);
  EXPECT_TRUE(s.Do(call).status.ok());
  EXPECT_EQ(s.Get(1, "k"), "v");
}

TEST(RequestIdsTest, LifeIsCountedInLogTime) {
  Shard s;
  EXPECT_TRUE(s.Do(WithId(PutCall(1, "k", "v", "insert"), 7, 1, 100)).status.ok());
  s.now += 99;
  EXPECT_TRUE(s.Do(WithId(PutCall(1, "k", "v", "insert"), 7, 1, 100)).status.ok());
  s.now += 1;
  EXPECT_EQ(s.Do(WithId(PutCall(1, "k", "v", "insert"), 7, 1, 100)).status.reason(),
            Reason::kKeyExists)
      << "its life is over";
  EXPECT_EQ(Results(s), 1u) << "the new result";

  // Default and cap.
  Shard t;
  t.DoAll({WithId(PutCall(1, "k", "v"), 7, 1), WithId(PutCall(1, "k", "v"), 7, 2, 10'000'000)});
  t.now += kDefaultLifeMillis - 1;
  t.DoAll({});
  EXPECT_EQ(t.sm->live_request_ids(), 2u);
  t.now += 1;
  t.DoAll({});
  EXPECT_EQ(t.sm->live_request_ids(), 1u);
  t.now = 1000 + kMaxLifeMillis;
  t.DoAll({});
  EXPECT_EQ(t.sm->live_request_ids(), 0u);
  EXPECT_EQ(Stored(t), 0u);
}

TEST(RequestIdsTest, LogTimeNeverGoesBack) {
  Shard s;
  s.now = 5000;
  s.DoAll({});
  s.now = 10;
  EXPECT_TRUE(s.Do(WithId(PutCall(1, "k", "v"), 7, 1, 100)).status.ok());
  EXPECT_EQ(s.sm->log_time(), LogTime(5000));
  s.now = 5100;
  s.DoAll({});
  EXPECT_EQ(s.sm->live_request_ids(), 0u);
  s.now = UINT64_MAX;
  EXPECT_TRUE(s.Do(WithId(PutCall(1, "k", "v"), 7, 1, 100)).status.ok()) << "no overflow";
}

TEST(RequestIdsTest, ExpiryIsBoundedPerEntryAndComesToAnEnd) {
  Shard s;
  std::vector<v1::Call> calls;
  for (std::uint64_t i = 0; i < 200; ++i) {
    calls.push_back(WithId(PutCall(i, "k", "v"), 7, i + 1, 50));
  }
  for (std::size_t i = 0; i < calls.size(); i += 40) {
    s.DoAll({calls.begin() + static_cast<std::ptrdiff_t>(i),
             calls.begin() + static_cast<std::ptrdiff_t>(i + 40)});
  }
  EXPECT_EQ(s.sm->live_request_ids(), 200u);
  s.now += 50;  // to the millisecond
  s.DoAll({});
  EXPECT_EQ(s.sm->live_request_ids(), 120u) << "two entries of 40: no less than 64";
  EXPECT_EQ(Stored(s), 3u) << "a list an entry";
  s.Restart();
  // What is over but still there does not count.
  EXPECT_EQ(s.Do(WithId(PutCall(199, "k", "v", "insert"), 7, 200)).status.reason(),
            Reason::kKeyExists);
  for (int i = 0; i < 4; ++i) s.DoAll({});
  EXPECT_EQ(s.sm->live_request_ids(), 1u);
}

TEST(RequestIdsTest, TheyTravelWithTheirBucketAndItsRemainingLife) {
  Shard a;
  const v1::Call call = WithId(PutCall(1, "k", "v", "insert"), 7, 1, 1000);
  const v1::Call other = WithId(PutCall(2, "k", "v", "insert"), 7, 2, 1000);
  a.DoAll({call, other});
  a.now += 400;
  a.DoAll({});
  ASSERT_TRUE(a.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
  const TransferId x = a.Opened();
  v1::ChunkPayload payload = a.Copy({1});
  ASSERT_EQ(payload.records_size(), 2);
  int results = 0;
  for (const v1::ChunkRecord& record : payload.records()) {
    if (!ParseRequestKey(record.key())) continue;
    ++results;
    EXPECT_EQ(record.life_millis(), 600u);
  }
  EXPECT_EQ(results, 1);

  Shard b(kB);
  b.now = 50'000;
  ASSERT_TRUE(b.Do(ReceivingCommand(x, 0, {{1, 1}})).ok());
  ASSERT_TRUE(b.Do(ChunkCutter(x).Cut(payload, true)).ok());
  b.now += 599;
  ASSERT_TRUE(b.Do(StepCommand(v1::TransferStep::ACTIVATE, x)).ok());
  EXPECT_TRUE(b.Do(call).status.ok()) << "answered with the result of the source";
  b.Restart();
  EXPECT_TRUE(b.Do(call).status.ok());
  b.now += 1;
  EXPECT_EQ(b.Do(call).status.reason(), Reason::kKeyExists);

  // The source forgets those of the bucket, and only those.
  ASSERT_NO_FATAL_FAILURE(SendAway(a, x));
  EXPECT_EQ(a.sm->live_request_ids(), 1u);
  EXPECT_EQ(Results(a), 1u);
  EXPECT_TRUE(a.Do(other).status.ok());
}

TEST(RequestIdsTest, ResultsWrittenDuringATransferAreTold) {
  Shard a;
  ASSERT_TRUE(a.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
  const v1::Call call = WithId(PutCall(1, "k", "v", "update"), 7, 1, 50);
  EXPECT_FALSE(a.Do(call).status.ok()) << "a failed condition is a result, too";
  ASSERT_EQ(a.observer.keys.size(), 1u);
  EXPECT_EQ(ParseRequestKey(a.observer.keys[0]), KeyOfRequest(call, kBuckets));
  EXPECT_FALSE(a.Do(call).status.ok());
  a.now += 60;
  a.DoAll({});
  EXPECT_EQ(a.sm->live_request_ids(), 0u);
  EXPECT_EQ(a.observer.keys.size(), 1u) << "neither a retry nor the end of life is told";
}

TEST(RequestIdsTest, WhatLeftWithItsBucketIsNotWaitedFor) {
  Shard a;
  std::vector<v1::Call> calls;
  for (std::uint64_t i = 0; i < 100; ++i) {
    calls.push_back(WithId(PutCall(1, "k", "v"), 7, i + 1, 10));
  }
  calls.push_back(WithId(PutCall(2, "k", "v"), 7, 1, 20));
  ASSERT_TRUE(a.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
  const TransferId x = a.Opened();
  a.DoAll(calls);
  ASSERT_NO_FATAL_FAILURE(SendAway(a, x));
  EXPECT_EQ(a.sm->live_request_ids(), 1u);
  a.now += 20;
  a.DoAll({});  // the list of those that left
  a.DoAll({});
  EXPECT_EQ(a.sm->live_request_ids(), 0u);
}

// The lists that a restart reads still name what left; a later one takes it back.
TEST(RequestIdsTest, WhatLeftDoesNotComeBackWithARestart) {
  Shard a;
  const v1::Call call = WithId(PutCall(1, "k", "v", "insert"), 7, 1, 1000);
  ASSERT_TRUE(a.Do(call).status.ok());
  ASSERT_TRUE(a.Do(WithId(PutCall(2, "k", "v"), 7, 2, 10)).status.ok());
  ASSERT_TRUE(a.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
  ASSERT_NO_FATAL_FAILURE(SendAway(a, a.Opened()));
  a.now += 999;
  a.DoAll({});
  a.Restart();
  EXPECT_EQ(Results(a), 0u);
  const TransferId back{kB, Term(1), LogIndex(9)};
  ASSERT_TRUE(a.Do(ReceivingCommand(back, 0, {{1, 2}})).ok());
  ASSERT_TRUE(a.Do(ChunkCutter(back).Cut({}, true)).ok());
  ASSERT_TRUE(a.Do(StepCommand(v1::TransferStep::ACTIVATE, back)).ok());
  EXPECT_TRUE(a.Do(call).status.ok()) << "applied anew";
  EXPECT_EQ(a.Get(1, "k"), "v");
  a.Restart();  // now two lists name it
  EXPECT_TRUE(a.Do(call).status.ok()) << "the first result";
  a.now += 1000;
  a.DoAll({});
  EXPECT_EQ(a.sm->live_request_ids(), 0u);
  EXPECT_EQ(Stored(a), 0u);
}

v1::ChunkPayload OneResult(const v1::Call& call, std::uint64_t life_millis, Reason reason) {
  v1::RequestResult result;
  result.set_reason(static_cast<v1::Reason>(reason));
  v1::ChunkPayload payload;
  v1::ChunkRecord& record = *payload.add_records();
  record.set_key(StoreKey(*KeyOfRequest(call, kBuckets)));
  record.set_value(EncodeRequestValue(LogTime(1), result.SerializeAsString()));
  record.set_life_millis(life_millis);
  return payload;
}

// Each apply is compared with a restart: the older list must not bring the older result back.
TEST(RequestIdsTest, OneThatArrivesAgainReplacesTheFirst) {
  const v1::Call call = WithId(PutCall(1, "k", "v"), 7, 1);
  const TransferId x{kA, Term(1), LogIndex(9)};
  Shard b(kB);
  ChunkCutter cutter(x);
  ASSERT_TRUE(b.Do(ReceivingCommand(x, 0, {{1, 1}})).ok());
  ASSERT_TRUE(b.Do(cutter.Cut(OneResult(call, 0, Reason::kNone))).ok());
  EXPECT_EQ(Stored(b), 0u) << "its life was over";
  ASSERT_TRUE(b.Do(cutter.Cut(OneResult(call, 1000, Reason::kKeyExists))).ok());
  ASSERT_TRUE(b.Do(cutter.Cut(OneResult(call, 10, Reason::kNone), true)).ok());
  ASSERT_TRUE(b.Do(StepCommand(v1::TransferStep::ACTIVATE, x)).ok());
  b.now += 9;
  EXPECT_TRUE(b.Do(call).status.ok());
  EXPECT_EQ(b.Get(1, "k"), std::nullopt) << "it is not applied again";
  b.now += 1;
  b.DoAll({});
  EXPECT_EQ(Results(b), 0u);
  b.now += 990;
  b.DoAll({});
  EXPECT_EQ(b.sm->live_request_ids() + Stored(b), 0u);
}

TEST(RequestIdsTest, ATombstoneOrADeadOneRemovesItAtTheTarget) {
  const v1::Call call = WithId(PutCall(1, "k", "v"), 7, 1);
  const TransferId x{kA, Term(1), LogIndex(9)};
  Shard b(kB);
  ChunkCutter cutter(x);
  ASSERT_TRUE(b.Do(ReceivingCommand(x, 0, {{1, 1}})).ok());
  for (const bool tombstone : {false, true}) {
    v1::ChunkPayload payload = OneResult(call, 10, Reason::kNone);
    ASSERT_TRUE(b.Do(cutter.Cut(payload)).ok());
    EXPECT_EQ(Results(b), 1u);
    payload.mutable_records(0)->set_tombstone(tombstone);
    if (!tombstone) payload.mutable_records(0)->set_life_millis(0);
    ASSERT_TRUE(b.Do(cutter.Cut(payload)).ok());
    EXPECT_EQ(Results(b), 0u);
  }
}

// Whatever is put, forgotten and expired in whatever order: a map says what is live, and a replica
// that starts anew before every entry writes what one does that never stops.
TEST(RequestIdsTest, TheJournalIsAsGoodAsMemory) {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    MapStore stores[2];
    RequestIds replicas[2];
    std::map<RequestKey, std::pair<LogTime, std::string>> model;
    std::uint64_t now = 1;
    for (std::uint64_t entry = 1; entry < 100; ++entry) {
      replicas[1] = RequestIds();
      ASSERT_TRUE(replicas[1].Load(*stores[1].NewSnapshot()).ok());
      now += random.Below(5);
      Changes changes[2];
      const std::size_t enough = random.Below(4);
      for (int r : {0, 1}) replicas[r].Expire(LogTime(now), enough, changes[r]);
      for (std::uint64_t n = random.Below(4); n > 0; --n) {
        const RoutingValue value(random.Below(2));
        const RequestKey key{store::PlaceOf(value, kBuckets), 7, random.Below(3)};
        const LogTime end(now + random.Below(40));
        const std::string result(random.Below(2), 'r');
        model[key] = {end, result};
        for (RequestIds& ids : replicas) ids.Put(key, end, result);
      }
      if (random.Below(10) == 0) {
        const store::KeyRange range = store::BucketRange({0, 1}, kBuckets);
        std::erase_if(model, [&](const auto& id) { return range.Contains(StoreKey(id.first)); });
        for (RequestIds& ids : replicas) ids.Forget(range);
      }
      for (int r : {0, 1}) {
        replicas[r].EndEntry(LogIndex(entry), changes[r]);
        ASSERT_TRUE(stores[r].Write(std::move(changes[r].batch())).ok());
        const auto live = LiveResults(replicas[r], LogTime(now));
        std::erase_if(model, [&](const auto& id) { return id.second.first <= LogTime(now); });
        ASSERT_EQ(live, model) << "seed " << seed << ", entry " << entry << ", replica " << r;
      }
      ASSERT_EQ(stores[0].map, stores[1].map) << "seed " << seed << ", entry " << entry;
    }
  }
}

TEST(RequestIdsTest, AnEntryWritesOneListAndNoRecordForItsResults) {
  Shard s;
  std::vector<v1::Call> calls;
  for (std::uint64_t i = 1; i <= 64; ++i) calls.push_back(WithId(PutCall(i, "k", "v"), 7, i));
  s.DoAll(calls);
  EXPECT_EQ(Results(s), 64u);
  EXPECT_EQ(Stored(s), 1u);
}

TEST(RequestIdsTest, AWalkIsInOrderAndEndsThoughResultsKeepComing) {
  RequestIds ids;
  const auto key = [](std::uint64_t value, std::uint64_t sequence) {
    return RequestKey{store::PlaceOf(RoutingValue(value), kBuckets), 7, sequence};
  };
  std::vector<RequestKey> wanted;
  for (std::uint64_t i = 0; i < 100; ++i) {
    for (const std::uint64_t value : {0u, 1u, 1 + kBuckets, 2u}) {
      ids.Put(key(value, i), LogTime(5), "");
    }
    wanted.push_back(key(1, i));
  }
  RequestIds::Walk walk(ids, store::BucketRange({1, 1}, kBuckets));
  std::vector<RequestKey> found;
  while (const auto next = walk.Next(LogTime(0))) {
    found.push_back(*next);
    ASSERT_LE(found.size(), wanted.size());
    ids.Put(key(1, 100 + found.size()), LogTime(5), "");
  }
  EXPECT_EQ(found, wanted);
}

TEST(RequestIdsTest, ResultsThatAnOlderProgramKeptAsRecordsCountUntilTheyExpire) {
  Shard s;
  const v1::Call call = WithId(PutCall(1, "k", "v"), 7, 1);
  const v1::Call left = WithId(PutCall(2, "k", "v"), 7, 2);  // its record went with its bucket
  v1::RequestResult result;
  result.set_reason(static_cast<v1::Reason>(Reason::kKeyExists));
  s.store.map[StoreKey(*KeyOfRequest(call, kBuckets))] =
      EncodeRequestValue(LogTime(2000), result.SerializeAsString());
  for (const std::uint64_t end : {1500u, 2000u}) {  // it had a result before
    std::string name = store::MetaKey("state/request/");
    PutBe64(&name, end);
    PutBe64(&name, 1);
    for (const v1::Call* each : {&call, &left}) {
      const RequestKey key = *KeyOfRequest(*each, kBuckets);
      for (const std::uint64_t n : {key.place, key.client, key.sequence}) {
        PutBe64(&s.store.map[name], n);
      }
    }
  }
  s.Restart();
  EXPECT_EQ(Results(s), 1u);
  s.now = 1999;
  EXPECT_EQ(s.Do(call).status.reason(), Reason::kKeyExists);
  s.now = 2000;
  s.DoAll({});
  EXPECT_EQ(s.sm->live_request_ids(), 0u);
  EXPECT_EQ(Stored(s), 0u);
}

// Or it would matter whether a replica has started before or after their bucket left.
TEST(RequestIdsTest, ListsOfAnOlderProgramAreCountedWithWhatIsGone) {
  Shard s;
  for (const std::uint64_t entry : {1u, 2u}) {
    std::string name = store::MetaKey("state/request/");
    PutBe64(&name, 1500);
    PutBe64(&name, entry);
    s.store.map[name] = std::string(100 * sizeof(RequestKey), '\0');
  }
  s.Restart();
  s.now = 1500;
  s.DoAll({});
  EXPECT_EQ(Stored(s), 1u);
}

TEST(RequestIdsTest, AListThatIsCutOrOfAnUnknownKindIsDamage) {
  Shard s;
  s.Do(WithId(PutCall(1, "k", "v", "update"), 7, 1));
  const auto list = s.store.map.lower_bound(store::MetaKey("state/results/"));
  const std::string whole = list->second;
  std::vector<std::string> damaged = {"x" + whole.substr(1), whole + "f1234"};
  for (std::size_t size = 1; size < whole.size(); ++size) damaged.push_back(whole.substr(0, size));
  for (const std::string& bytes : damaged) {
    list->second = bytes;
    EXPECT_EQ(StateMachine::Load(s.store, s.observer).status().code(), Code::kDataLoss);
  }
}

TEST(RequestIdsTest, ARebaseDividesThemByRoutingValue) {
  Shard s;
  s.DoAll({WithId(PutCall(1, "k", "v"), 7, 1), WithId(PutCall(1 + kBuckets, "k", "v"), 7, 2)});
  ASSERT_TRUE(s.Do(RebaseCommand(1)).ok());
  ASSERT_TRUE(s.Do(OpenCommand(kB, 1, {{1 + kBuckets, 1}})).ok());
  const TransferId x = s.Opened();
  EXPECT_EQ(s.Copy({1 + kBuckets}).records_size(), 2);
  ASSERT_NO_FATAL_FAILURE(SendAway(s, x));
  EXPECT_EQ(s.sm->live_request_ids(), 1u);
  EXPECT_TRUE(s.Do(WithId(PutCall(1, "k", "v", "insert"), 7, 1)).status.ok());
}

TEST(RequestIdsTest, ANewIdReadsNothing) {
  Shard s;
  s.store.reads = 0;
  s.DoAll({});
  const int check = s.store.reads;  // of the test itself
  s.DoAll({WithId(PutCall(1, "k", "v"), 7, 1)});
  EXPECT_EQ(s.store.reads, 2 * check);
}

TEST(RequestIdsTest, Keys) {
  const v1::Call call = WithId(PutCall(13, "k", "v"), 0x1122334455667788, 9);
  const auto key = KeyOfRequest(call, kBuckets);
  ASSERT_TRUE(key.has_value());
  EXPECT_EQ(ParseRequestKey(StoreKey(*key)), key);
  EXPECT_FALSE(ParseRequestKey(StoreKey(*key) + "x").has_value());
  EXPECT_FALSE(
      ParseRequestKey(store::DataKey(RoutingValue(13), kBuckets, SpaceId(1), std::string(16, 'x')))
          .has_value());
  EXPECT_FALSE(KeyOfRequest(PutCall(13, "k", "v"), kBuckets).has_value());
  std::string_view rest;
  EXPECT_FALSE(ParseRequestValue("1234567", &rest).ok());
}

}  // namespace
}  // namespace etalon::bucket::testing
