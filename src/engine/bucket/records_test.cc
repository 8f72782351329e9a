#include "engine/bucket/records.h"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "engine/bucket/testing/keyed.h"
#include "proto/functions.h"

namespace etalon::bucket::testing {
namespace {

std::string Keyless(const Shard& shard, const std::string& key) {
  return Lookup(shard, HashOf(kPlumless), std::nullopt, key);
}

// Crc32 hashes the first 100 bytes only.
std::string LongKey(std::size_t number) { return std::string(100, 'x') + std::to_string(number); }

TEST(RecordsTest, ShardingKeysWithOneHashHaveSeparateRecords) {
  ASSERT_EQ(HashOf(kPlumless), HashOf(kBuckeroo));
  Shard s(KeyedForm());
  ASSERT_TRUE(s.Do(By(kPlumless, PutCall(0, "profile", "A"))).status.ok());
  EXPECT_EQ(Lookup(s, kBuckeroo, "profile"), "absent");
  EXPECT_EQ(s.Do(By(kBuckeroo, PutCall(0, "profile", "B", "update"))).status.reason(),
            Reason::kKeyNotFound);
  ASSERT_TRUE(s.Do(By(kBuckeroo, PutCall(0, "profile", "B", "insert"))).status.ok());
  EXPECT_EQ(Lookup(s, kPlumless, "profile"), "A");
  EXPECT_EQ(Lookup(s, kBuckeroo, "profile"), "B");
  ASSERT_TRUE(s.Do(By(kBuckeroo, DeleteCall(0, "profile"))).status.ok());
  EXPECT_EQ(Lookup(s, kPlumless, "profile"), "A");
}

TEST(RecordsTest, TheShardingKeyCannotRunIntoTheRecordKey) {
  Shard s(KeyedForm());
  const std::string space("\0\1", 2);
  ASSERT_TRUE(s.Do(By(LongKey(1), PutCall(0, space + "k", "short"))).status.ok());
  ASSERT_TRUE(s.Do(By(LongKey(1) + space, PutCall(0, "k", "long"))).status.ok());
  EXPECT_EQ(Lookup(s, LongKey(1), space + "k"), "short");
  EXPECT_EQ(Lookup(s, LongKey(1) + space, "k"), "long");
}

TEST(RecordsTest, EmptyAndHugeShardingKeys) {
  Shard s(KeyedForm());
  const std::string huge(kMaxShardingKeyBytes, '\xff');
  for (const std::string& sharding_key : {std::string(), huge}) {
    ASSERT_TRUE(s.Do(By(sharding_key, PutCall(0, "", "v"))).status.ok());
    EXPECT_EQ(Lookup(s, sharding_key, ""), "v");
    EXPECT_EQ(Lookup(s, HashOf(sharding_key), std::nullopt, ""), "v");
  }
  EXPECT_EQ(s.sm->CheckArguments(By(huge + "x", PutCall(0, "k", "v"))).reason(), Reason::kTooLarge);
  v1::TxnArgs txn;
  for (int i = 0; i < 33; ++i) txn.add_mutations()->set_space("orders");
  EXPECT_EQ(s.sm->CheckArguments(By(huge, TxnCall(0, txn))).reason(), Reason::kTooLarge);
}

TEST(RecordsTest, ABlindPutReadsNothing) {
  Shard s(KeyedForm(kFirstFormat));
  ASSERT_TRUE(s.Do(By(kPlumless, PutCall(0, "k", "old"))).status.ok());
  ASSERT_TRUE(s.Do(RaiseCommand()).ok());
  const std::vector<std::string> entry = {
      s.Entry(std::vector<v1::Call>{By(kPlumless, PutCall(0, "k", "new"))}).SerializeAsString()};
  s.store.reads = 0;
  ASSERT_TRUE(s.sm->Apply(s.Entries(entry), NoMembers).ok());
  EXPECT_EQ(s.store.reads, 0);
  EXPECT_EQ(s.sm->Checksum()->records(), 1U);
}

TEST(RecordsTest, NewDataDoesNotLookForKeylessRecords) {
  Shard s(KeyedForm());
  s.store.reads = 0;
  EXPECT_EQ(Lookup(s, kPlumless, "k"), "absent");
  EXPECT_EQ(s.store.reads, 1);
}

TEST(RecordsTest, AKeylessRecordServesEveryKeyOfItsHashUntilOneWritesIt) {
  Shard s(KeyedForm(kFirstFormat));
  for (const char* key : {"kept", "written", "deleted"}) {
    ASSERT_TRUE(s.Do(By(kPlumless, PutCall(0, key, "old"))).status.ok());
  }
  ASSERT_TRUE(s.Do(RaiseCommand()).ok());
  s.Restart();
  EXPECT_EQ(Lookup(s, kPlumless, "kept"), "old");
  EXPECT_EQ(Lookup(s, kBuckeroo, "kept"), "old");
  EXPECT_EQ(s.Do(By(kPlumless, PutCall(0, "kept", "x", "insert"))).status.reason(),
            Reason::kKeyExists);
  ASSERT_TRUE(s.Do(By(kPlumless, PutCall(0, "written", "new", "update"))).status.ok());
  EXPECT_EQ(Lookup(s, kPlumless, "written"), "new");
  EXPECT_EQ(Lookup(s, kBuckeroo, "written"), "absent");
  ASSERT_TRUE(s.Do(By(kPlumless, DeleteCall(0, "deleted"))).status.ok());
  EXPECT_EQ(Keyless(s, "deleted"), "absent");
}

TEST(RecordsTest, ACallWithoutAShardingKeyReachesTheOnlyRecord) {
  Shard s(KeyedForm());
  const std::uint64_t hash = HashOf(kPlumless);
  ASSERT_TRUE(s.Do(By(kPlumless, PutCall(0, "k", "A"))).status.ok());
  ASSERT_TRUE(s.Do(By(kBuckeroo, PutCall(0, "other", "B"))).status.ok());
  EXPECT_EQ(Keyless(s, "k"), "A");
  ASSERT_TRUE(s.Do(PutCall(hash, "k", "A2")).status.ok());
  EXPECT_EQ(Lookup(s, kPlumless, "k"), "A2");
  EXPECT_EQ(Lookup(s, kBuckeroo, "k"), "absent");

  ASSERT_TRUE(s.Do(By(kBuckeroo, PutCall(0, "k", "B"))).status.ok());
  EXPECT_EQ(Keyless(s, "k"), "AMBIGUOUS_KEY");
  EXPECT_EQ(s.Do(PutCall(hash, "k", "x")).status.reason(), Reason::kAmbiguousKey);
  EXPECT_EQ(s.Do(DeleteCall(hash, "k")).status.reason(), Reason::kAmbiguousKey);
  EXPECT_EQ(Lookup(s, kPlumless, "k"), "A2");
  EXPECT_EQ(Lookup(s, kBuckeroo, "k"), "B");
}

TEST(RecordsTest, TheSearchAmongShardingKeysIsBounded) {
  Shard s(KeyedForm());
  const std::uint64_t hash = HashOf(LongKey(0));
  std::vector<v1::Call> calls = {PutCall(hash, "keyless", "L")};
  for (std::size_t i = 0; i < kMaxKeysOfRoutingValue; ++i) {
    calls.push_back(By(LongKey(i), PutCall(0, std::to_string(i), "v")));
  }
  s.DoAll(calls);
  EXPECT_EQ(Lookup(s, hash, std::nullopt, "77"), "v");
  ASSERT_TRUE(s.Do(By(LongKey(1000), PutCall(0, "k", "v"))).status.ok());
  EXPECT_EQ(Lookup(s, hash, std::nullopt, "77"), "AMBIGUOUS_KEY");
  EXPECT_EQ(Lookup(s, hash, std::nullopt, "keyless"), "L");
  EXPECT_EQ(Lookup(s, LongKey(77), "77"), "v");
}

// A transaction without a sharding key that has `count` puts.
v1::Call KeylessPuts(std::uint64_t value, int count, bool distinct_keys) {
  v1::TxnArgs txn;
  for (int i = 0; i < count; ++i) {
    v1::Mutation& mutation = *txn.add_mutations();
    mutation.set_space("orders");
    if (distinct_keys) mutation.set_key(std::to_string(i));
  }
  return TxnCall(value, txn);
}

TEST(RecordsTest, TheWorkOfAKeylessTransactionIsBounded) {
  Shard s(KeyedForm());
  const std::string huge(kMaxShardingKeyBytes, 'h');
  ASSERT_TRUE(s.Do(By(huge, PutCall(0, "", "v"))).status.ok());
  EXPECT_EQ(s.Do(KeylessPuts(HashOf(huge), 40, false)).status.reason(), Reason::kTooLarge);
  EXPECT_EQ(Lookup(s, huge, ""), "v");

  std::vector<v1::Call> calls;
  calls.reserve(100);
  for (std::size_t i = 0; i < 100; ++i) calls.push_back(By(LongKey(i), PutCall(0, "k", "v")));
  s.DoAll(calls);
  EXPECT_TRUE(s.Do(KeylessPuts(HashOf(LongKey(0)), 10, true)).status.ok());
  EXPECT_EQ(s.Do(KeylessPuts(HashOf(LongKey(0)), 1000, true)).status.reason(), Reason::kTooLarge);
}

TEST(RecordsTest, ARetryOfAnAmbiguousWriteIsNotApplied) {
  Shard s(KeyedForm());
  s.DoAll({By(kPlumless, PutCall(0, "k", "A")), By(kBuckeroo, PutCall(0, "k", "B"))});
  const v1::Call write = WithId(PutCall(HashOf(kPlumless), "k", "x"), 1, 1);
  EXPECT_EQ(s.Do(write).status.reason(), Reason::kAmbiguousKey);
  ASSERT_TRUE(s.Do(By(kBuckeroo, DeleteCall(0, "k"))).status.ok());
  s.Restart();
  EXPECT_EQ(s.Do(write).status.reason(), Reason::kAmbiguousKey);
  EXPECT_EQ(Lookup(s, kPlumless, "k"), "A");
}

TEST(RecordsTest, Int64KeysOfEveryHashAreKeptApart) {
  // Pairs with equal hashes are found by search: there is one among about 100,000 keys.
  for (const auto& [hash, function] :
       {std::pair(v1::HASH_MURMUR3, placement::HashFunction::kMurmur3),
        std::pair(v1::HASH_CRC32, placement::HashFunction::kCrc32)}) {
    std::map<std::uint64_t, std::int64_t> seen;
    Random random(1);
    std::int64_t key = 0;
    std::uint64_t value = 0;
    do {
      key = static_cast<std::int64_t>(random.Next());
      value = placement::HashKey(placement::KeyType::kInt64, function, key)->value();
    } while (seen.emplace(value, key).second);
    v1::FormRequest form = TestForm(kA);
    form.set_format(kMaxFormat);
    form.mutable_topology()->mutable_shard_by()->set_hash(hash);
    Shard s(form);
    v1::TxnArgs txn;
    txn.add_mutations()->set_put("of the call");
    txn.add_mutations()->set_put("of the other");
    txn.mutable_mutations(1)->set_int_key(seen[value]);
    for (v1::Mutation& mutation : *txn.mutable_mutations()) mutation.set_space("orders");
    v1::Call call = TxnCall(value, txn);
    call.set_sharding_key(IntKeyBytes(key));
    ASSERT_TRUE(s.sm->CheckArguments(call).ok());
    ASSERT_TRUE(s.Do(call).status.ok());
    EXPECT_EQ(Lookup(s, value, IntKeyBytes(key), ""), "of the call");
    EXPECT_EQ(Lookup(s, value, IntKeyBytes(seen[value]), ""), "of the other");
  }
}

TEST(RecordsTest, ALeaderRejectsShardingKeysThatDoNotFit) {
  Shard s(KeyedForm());
  v1::Call call = By(kPlumless, PutCall(0, "k", "v"));
  call.set_routing_value(call.routing_value() + kBuckets);
  EXPECT_EQ(s.sm->CheckArguments(call).code(), Code::kInvalidArgument);
  v1::TxnArgs txn;
  v1::Mutation& mutation = *txn.add_mutations();
  mutation.set_space("orders");
  const auto check = [&] { return s.sm->CheckArguments(By(kPlumless, TxnCall(0, txn))).code(); };
  mutation.set_int_key(1);
  EXPECT_EQ(check(), Code::kInvalidArgument);
  mutation.set_string_key(kBuckeroo);
  EXPECT_EQ(check(), Code::kOk);
  mutation.set_routing_value(HashOf(kBuckeroo));
  EXPECT_EQ(check(), Code::kInvalidArgument);
}

// The rules of records.h over the records of one routing value, written for clarity.
class OwnerModel {
 public:
  using Owner = std::optional<std::string>;

  // The owner of the record that is meant; false if there are several.
  bool Find(const Owner& owner, const std::string& key, Owner* found) const {
    *found = owner && records_.contains({owner, key}) ? owner : std::nullopt;
    int matches = 0;
    for (const auto& [name, value] : records_) {
      if (owner || name.second != key) continue;
      *found = name.first;
      ++matches;
    }
    return matches <= 1;
  }
  std::string Get(const Owner& owner, const std::string& key) const {
    Owner found;
    if (!Find(owner, key, &found)) return "AMBIGUOUS_KEY";
    const auto it = records_.find({found, key});
    return it == records_.end() ? "absent" : it->second;
  }
  bool Mutate(const Owner& owner, const v1::Mutation& mutation) {
    Owner found;
    if (!Find(owner, mutation.key(), &found)) return false;
    records_.erase({found, mutation.key()});
    if (!mutation.delete_()) records_[{owner ? owner : found, mutation.key()}] = mutation.put();
    return true;
  }
  std::size_t size() const { return records_.size(); }

 private:
  std::map<std::pair<Owner, std::string>, std::string> records_;
};

// A random transaction, and the reason that it ends with.
std::pair<v1::Call, Reason> DrawTxn(Random& random, bool keyed, OwnerModel* model) {
  const auto draw = [&](auto* item) -> OwnerModel::Owner {
    item->set_space("orders");
    item->set_key(std::to_string(random.Below(3)));
    const std::uint64_t owner = random.Below(4);
    if (owner == 0) {
      item->set_routing_value(HashOf(LongKey(0)));
      return std::nullopt;
    }
    if (owner > 1) item->set_string_key(LongKey(owner));
    return keyed ? OwnerModel::Owner(LongKey(owner)) : std::nullopt;
  };
  v1::TxnArgs txn;
  Reason reason = Reason::kNone;
  if (random.Chance(1, 3)) {
    v1::Condition& condition = *txn.add_conditions();
    const OwnerModel::Owner owner = draw(&condition);
    const std::string value = model->Get(owner, condition.key());
    if (value == "absent") reason = Reason::kConditionFailed;
    if (value == "AMBIGUOUS_KEY") reason = Reason::kAmbiguousKey;
  }
  OwnerModel after = *model;
  for (std::uint64_t n = 1 + random.Below(3); n > 0; --n) {
    v1::Mutation& mutation = *txn.add_mutations();
    const OwnerModel::Owner owner = draw(&mutation);
    mutation.set_delete_(random.Chance(3, 5));
    if (!mutation.delete_()) mutation.set_put(std::to_string(random.Next()));
    if (reason == Reason::kNone && !after.Mutate(owner, mutation)) reason = Reason::kAmbiguousKey;
  }
  if (reason == Reason::kNone) *model = after;
  return {By(LongKey(1), TxnCall(0, txn)), reason};
}

TEST(RecordsTest, RandomTransactionsFollowTheModelHoweverEntriesAreGrouped) {
  std::map<Reason, int> reasons;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Random random(seed);
    OwnerModel model;
    Shard single(KeyedForm(kFirstFormat));
    Shard grouped(KeyedForm(kFirstFormat));
    for (int round = 0; round < 25; ++round) {
      const bool keyed = round >= 2;
      if (round == 2) {
        ASSERT_TRUE(single.Do(RaiseCommand()).ok() && grouped.Do(RaiseCommand()).ok());
      }
      std::vector<v1::LogEntry> group;
      for (std::uint64_t n = 1 + random.Below(12); n > 0; --n) {
        const auto [call, reason] = DrawTxn(random, keyed, &model);
        ASSERT_EQ(single.Do(call).status.reason(), reason) << "seed " << seed;
        group.push_back(grouped.Entry(std::vector<v1::Call>{call}));
        ++reasons[reason];
      }
      grouped.Apply(group);
      if (random.Chance(1, 4)) grouped.Restart();
      ASSERT_EQ(grouped.store.map, single.store.map) << "seed " << seed;
      ASSERT_EQ(single.sm->Checksum()->records(), model.size());
      for (const char* key : {"0", "1", "2"}) {
        ASSERT_EQ(Lookup(grouped, HashOf(LongKey(0)), std::nullopt, key),
                  model.Get(std::nullopt, key));
        for (std::size_t owner = 1; keyed && owner < 4; ++owner) {
          ASSERT_EQ(Lookup(grouped, LongKey(owner), key), model.Get(LongKey(owner), key));
        }
      }
    }
  }
  for (const Reason reason : {Reason::kNone, Reason::kConditionFailed, Reason::kAmbiguousKey}) {
    EXPECT_GT(reasons[reason], 20) << ReasonName(reason);
  }
}

}  // namespace
}  // namespace etalon::bucket::testing
