// TTLs, range deletes and previous values at apply.
#include <google/protobuf/text_format.h>

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "common/random.h"
#include "engine/bucket/testing/keyed.h"
#include "engine/bucket/txn.h"

namespace etalon::bucket::testing {
namespace {

class MutateTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kStart = 1'800'000'000'000;

  MutateTest() { a_.wall_millis = kStart; }

  // The space "orders" has a default TTL of a second, and "accounts" has no TTL.
  static v1::FormRequest Form(std::uint32_t format = kMaxFormat) {
    v1::FormRequest form = KeyedForm(format);
    form.mutable_topology()->mutable_spaces(0)->set_default_ttl_millis(1000);
    return form;
  }
  // Each change is in text format. Its space is "orders" unless it names one.
  static v1::Call Mutate(const std::vector<std::string>& changes,
                         const std::string& owner = kPlumless) {
    v1::MutateArgs args;
    for (const std::string& text : changes) {
      v1::Change& change = *args.add_changes();
      EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &change)) << text;
      if (change.space().empty() && !change.delete_all()) change.set_space("orders");
    }
    v1::Call call;
    call.set_function("mutate");
    call.set_args(args.SerializeAsString());
    return By(owner, call);
  }
  static v1::Call Keyless(v1::Call call) {
    call.clear_sharding_key();
    return call;
  }
  static std::string KeyOf(const std::string& key) {
    return store::DataKey(RoutingValue(HashOf(kPlumless)), kBuckets, SpaceId(1), key, kPlumless);
  }
  void Write(const v1::Call& call) {
    const Status status = a_.Do(call).status;
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
  std::string ResultOf(const v1::Call& call) {
    const CallOutcome outcome = a_.Do(call);
    v1::MutateResult result;
    EXPECT_TRUE(result.ParseFromString(outcome.result));
    return outcome.status.ok() ? result.ShortDebugString() : outcome.status.ToString();
  }
  void AdvanceTo(std::uint64_t millis) {
    a_.wall_millis = kStart + millis;
    a_.Apply({a_.Entry()});
  }
  // Those of the one-letter keys that have a record.
  std::string Present(const std::string& keys, const std::string& owner = kPlumless) const {
    std::string found;
    for (const char key : keys) {
      if (Lookup(a_, owner, std::string(1, key)) != "absent") found += key;
    }
    return found;
  }

  Shard a_{Form()};
};

TEST_F(MutateTest, RecordsExpireAtTheirTimesAndStayExpired) {
  Write(By(kPlumless, PutCall(0, "a", "")));
  Write(Mutate({"key: 'b' put: 'v' expiry { ttl_millis: 5 }",
                "key: 'c' put: '' expiry { never: true }",
                "key: 'd' put: '' expiry { at_millis: 1800000002000 }"}));
  AdvanceTo(4);
  Write(Mutate({"key: 'b' update: 'w' expiry { keep: true }"}));
  EXPECT_EQ(Lookup(a_, kPlumless, "b"), "w");
  AdvanceTo(5);
  EXPECT_EQ(Present("abcd"), "acd");
  AdvanceTo(1000);
  EXPECT_EQ(Present("abcd"), "cd");
  AdvanceTo(2000);
  a_.Restart();
  AdvanceTo(0);
  EXPECT_EQ(Present("abcd"), "c");
  EXPECT_EQ(a_.Do(Mutate({"key: 'a' update: ''"})).status.reason(), Reason::kKeyNotFound);
  Write(Mutate({"key: 'a' insert: '' expiry { keep: true }"}));
  EXPECT_EQ(Present("a"), "a");
}

TEST_F(MutateTest, ATtlNeedsAKnownTimeAndCountsFromTheBase) {
  v1::LogEntry entry = a_.Entry({Mutate({"key: 'a' put: ''"})});
  entry.set_ttl_base_micros((kStart + 60'000) * 1000);
  a_.Apply({entry});
  AdvanceTo(60'999);
  EXPECT_EQ(Present("a"), "a");
  a_.wall_millis = 0;
  EXPECT_EQ(a_.Do(Mutate({"key: 'b' put: ''"})).status.code(), Code::kUnavailable);
  Write(Mutate({"space: 'accounts' key: 'b' put: ''"}));
}

TEST_F(MutateTest, RemovalSparesARecordThatWasWrittenAgain) {
  Write(Mutate({"key: 'a' put: ''", "key: 'b' put: ''"}));
  AdvanceTo(1000);
  v1::Control remove;
  remove.mutable_remove_expired()->set_time_micros((kStart + 1000) * 1000);
  for (const char* key : {"a", "b", "c"}) remove.mutable_remove_expired()->add_keys(KeyOf(key));
  a_.Apply({a_.Entry({Mutate({"key: 'b' put: ''"})}), a_.Entry(remove)});
  EXPECT_FALSE(a_.store.map.contains(KeyOf("a")));
  EXPECT_EQ(Present("ab"), "b");
}

TEST_F(MutateTest, TheTimeOfAFrozenBucketStops) {
  const RoutingValue value(HashOf(kPlumless));
  ASSERT_TRUE(a_.Do(OpenCommand(kB, 0, {{a_.sm->BucketAt(value), 1}})).ok());
  const TransferId id = a_.Opened();
  ASSERT_TRUE(a_.Do(StepCommand(v1::TransferStep::SENDING, id)).ok());
  AdvanceTo(5000);
  EXPECT_EQ(UnixMillis(a_.sm->SettledTime(value)), kStart);
  ASSERT_TRUE(a_.Do(StepCommand(v1::TransferStep::ABORT, id)).ok());
  EXPECT_EQ(UnixMillis(a_.sm->SettledTime(value)), kStart + 5000);
}

TEST_F(MutateTest, ARangeDeleteActsInOrderAndOnlyOnItsOwnRecords) {
  for (const char* owner : {kPlumless, kBuckeroo}) {
    Write(Mutate({"key: 'a' put: ''", "key: 'b' put: ''", "key: 'e' put: ''",
                  "key: '\\xff' put: ''", "space: 'accounts' put: ''"},
                 owner));
  }
  Write(Mutate({"key: 'c' put: ''", "delete_range { start: 'b' end: 'e' }", "key: 'd' put: ''",
                "delete_range { prefix: '\\xff' }", "delete_range { start: 'z' end: 'a' }"}));
  EXPECT_EQ(Present("abcde\xff"), "ade");
  const v1::Call insert = Mutate({"space: 'accounts' insert: ''"});
  EXPECT_EQ(a_.Do(insert).status.reason(), Reason::kKeyExists);
  EXPECT_TRUE(a_.DoAll({Mutate({"delete_all: true"}), insert})[1].status.ok());
  EXPECT_EQ(Present("abcde"), "");
  EXPECT_EQ(Present("abcde\xff", kBuckeroo), "abe\xff");
}

TEST_F(MutateTest, ARangeDeleteDoesNotGuessTheOwnerOfKeylessRecords) {
  Write(Keyless(Mutate({"key: 'a' put: ''"})));
  Write(Mutate({"key: 'b' put: ''"}));
  const v1::Call erase = Mutate({"delete_all: true"});
  EXPECT_EQ(a_.Do(erase).status.reason(), Reason::kAmbiguousKey);
  EXPECT_EQ(Present("ab"), "ab");
  Write(Keyless(erase));
  EXPECT_EQ(Present("ab"), "b");
  Write(Keyless(Mutate({"key: 'a' put: '' expiry { at_millis: 1 }"})));
  Write(erase);
  EXPECT_EQ(Present("ab"), "");
}

TEST_F(MutateTest, ARetryReturnsTheFirstPreviousValue) {
  Write(Mutate({"key: 'a' put: 'old'"}));
  v1::Call call = WithId(Mutate({"key: 'a' put: 'new' previous: PREVIOUS_VALUE",
                                 "key: 'b' delete: true previous: PREVIOUS_FOUND"}),
                         7, 1);
  call.set_max_result_bytes(1);
  const Status unreserved = a_.Do(call).status;
  ASSERT_EQ(unreserved.code(), Code::kAborted);
  call.set_max_result_bytes(static_cast<std::uint32_t>(unreserved.hint().number.value_or(0)));
  for (int attempt = 0; attempt < 2; ++attempt, a_.Restart()) {
    v1::MutateResult result;
    ASSERT_TRUE(result.ParseFromString(a_.Do(call).result));
    ASSERT_EQ(result.previous_size(), 2);
    EXPECT_EQ(result.previous(0).value(), "old");
    EXPECT_EQ(result.previous(0).expires_at_millis(), kStart + 1000);
    EXPECT_FALSE(result.previous(1).found());
  }
}

TEST_F(MutateTest, TooManyPreviousValuesChangeNothing) {
  Write(By(kPlumless, PutCall(0, "a", std::string(kMaxValueBytes, 'v'))));
  const std::string take = "key: 'a' delete: true previous: PREVIOUS_VALUE";
  EXPECT_EQ(a_.Do(Mutate({take, take})).status.reason(), Reason::kTooLarge);
  EXPECT_GT(a_.Do(Mutate({take})).result.size(), kMaxValueBytes);
}

TEST_F(MutateTest, ACounterKeepsTheExpiryOfItsCreation) {
  const v1::Call add = Mutate({"key: 'a' increment: 2 expiry { ttl_millis: 10 }"});
  EXPECT_EQ(ResultOf(add), "counters: 2");
  AdvanceTo(9);
  EXPECT_EQ(ResultOf(add), "counters: 4");
  EXPECT_EQ(Lookup(a_, kPlumless, "a"), "4");
  EXPECT_EQ(Lookup(a_, kBuckeroo, "a"), "absent");
  AdvanceTo(10);
  EXPECT_EQ(ResultOf(Mutate({"key: 'a' increment: -3"})), "counters: -3");
  AdvanceTo(1010);
  EXPECT_EQ(Present("a"), "");
  EXPECT_EQ(ResultOf(Mutate({"space: 'accounts' increment: 0"})), "counters: 0");
}

TEST_F(MutateTest, AFailedIncrementChangesNothingAndIsRemembered) {
  const std::vector<std::tuple<std::string, std::string, Reason>> cases = {
      {"9223372036854775807", "1", Reason::kCounterOverflow},
      {"-1", "-9223372036854775808", Reason::kCounterOverflow},
      {"9223372036854775808", "-1", Reason::kNotANumber},
      {"", "1", Reason::kNotANumber},
      {"1.0", "1", Reason::kNotANumber},
      {" 1", "1", Reason::kNotANumber},
      {"1\n", "1", Reason::kNotANumber},
      {"+1", "1", Reason::kNotANumber},
      {std::string("1\0", 2), "1", Reason::kNotANumber}};
  std::uint64_t sequence = 0;
  for (const auto& [value, increment, reason] : cases) {
    Write(By(kPlumless, PutCall(0, "a", value)));
    const v1::Call call =
        WithId(Mutate({"key: 'b' put: ''", "key: 'a' increment: " + increment}), 7, ++sequence);
    EXPECT_EQ(a_.Do(call).status.reason(), reason) << value;
    EXPECT_EQ(Lookup(a_, kPlumless, "a"), value);
    Write(Mutate({"key: 'a' delete: true"}));
    EXPECT_EQ(a_.Do(call).status.reason(), reason) << value;
    EXPECT_EQ(Present("ab"), "");
  }
  EXPECT_EQ(ResultOf(Mutate({"key: 'a' increment: -9223372036854775808"})),
            "counters: -9223372036854775808");
}

TEST_F(MutateTest, ARetryOfAnUpdateReturnsTheFirstResult) {
  const v1::Call call = WithId(Mutate({"key: 'a' increment: 1", "key: 'b' touch: true"}), 7, 1);
  for (int attempt = 0; attempt < 2; ++attempt, a_.Restart()) {
    EXPECT_EQ(ResultOf(call), "counters: 1 touched: false");
    Write(Mutate({"key: 'b' put: ''"}));
  }
  EXPECT_EQ(Lookup(a_, kPlumless, "a"), "1");
}

TEST_F(MutateTest, ATouchChangesOnlyTheExpiryAndCreatesNothing) {
  Write(Keyless(Mutate({"key: 'a' put: 'v'"})));
  Write(Mutate({"key: 'b' put: 'w' expiry { never: true }", "key: 'c' put: ''"}));
  AdvanceTo(500);
  EXPECT_EQ(ResultOf(Mutate({"key: 'a' touch: true expiry { never: true }", "key: 'b' touch: true",
                             "key: 'd' touch: true"})),
            "touched: true touched: true touched: false");
  AdvanceTo(1499);
  EXPECT_EQ(ResultOf(Mutate({"key: 'c' touch: true"})), "touched: false");
  EXPECT_EQ(Lookup(a_, kPlumless, "b"), "w");
  AdvanceTo(1500);
  EXPECT_EQ(Present("abcd"), "a");
  EXPECT_EQ(Lookup(a_, kPlumless, "a"), "v");
}

TEST_F(MutateTest, AnUpdateSeesTheChangesBeforeIt) {
  Write(Mutate({"key: 'a' put: '10'", "key: 'b' put: '20'", "key: 'c' put: '30'"}));
  EXPECT_EQ(
      ResultOf(Mutate({"key: 'x' touch: true", "key: 'a' increment: 1", "key: 'a' increment: 1",
                       "delete_range { end: 'c' }", "key: 'a' touch: true", "key: 'b' increment: 1",
                       "key: 'c' delete: true", "key: 'c' increment: 2",
                       "key: 'd' put: '5' expiry { at_millis: 1 }",
                       "key: 'd' increment: 3 expiry { never: true }",
                       "key: 'd' put: 'kept' expiry { keep: true }"})),
      "counters: 11 counters: 12 counters: 1 counters: 2 counters: 3 touched: false touched: "
      "false");
  EXPECT_EQ(Present("abcdx"), "bcd");
  AdvanceTo(1000);
  EXPECT_EQ(Present("abcdx"), "d");
}

TEST_F(MutateTest, TouchedValuesNeedReservedMemory) {
  Write(By(kPlumless, PutCall(0, "a", std::string(kMaxValueBytes, 'v'))));
  const std::string touch = "key: 'a' touch: true expiry { never: true }";
  EXPECT_EQ(a_.Do(Mutate({touch, touch})).status.reason(), Reason::kTooLarge);
  v1::Call call = WithId(Mutate({touch}), 7, 1);
  call.set_max_result_bytes(kMaxValueBytes - 1);
  const Status unreserved = a_.Do(call).status;
  ASSERT_EQ(unreserved.code(), Code::kAborted);
  call.set_max_result_bytes(static_cast<std::uint32_t>(unreserved.hint().number.value_or(0)));
  EXPECT_EQ(ResultOf(call), "touched: true");
}

TEST_F(MutateTest, AnUpdateNeedsItsFormatAndOneShardingKey) {
  for (const char* change : {"increment: 1", "touch: true"}) {
    EXPECT_EQ(Shard(Form(kIncrementFormat - 1)).sm->CheckArguments(Mutate({change})).reason(),
              Reason::kFormatTooOld);
    EXPECT_EQ(a_.sm->CheckArguments(Keyless(Mutate({change}))).reason(), Reason::kMalformed);
    EXPECT_EQ(a_.sm->CheckArguments(Mutate({"put: '' string_key: 'buckeroo'", change})).reason(),
              Reason::kMalformed);
  }
}

TEST_F(MutateTest, NoOptionIsIgnored) {
  for (const char* change :
       {"", "delete: false", "space: 'accounts' put: '' expiry { never: true }",
        "put: '' expiry {}", "put: '' expiry { ttl_millis: 0 }",
        "put: '' expiry { at_millis: 1800000000000000 }", "delete: true expiry { keep: true }",
        "key: 'a' delete_range {}", "put: '' previous: 3",
        "delete_range {} previous: PREVIOUS_FOUND", "space: 'orders' delete_all: true",
        "touch: false", "space: 'accounts' touch: true",
        "space: 'accounts' increment: 1 expiry { never: true }"}) {
    EXPECT_EQ(a_.sm->CheckArguments(Mutate({change})).code(), Code::kInvalidArgument) << change;
  }
  EXPECT_FALSE(a_.sm->CheckArguments(Mutate({"delete: true", "insert: ''"})).ok());
  const Shard old(KeyedForm(kMutateFormat - 1));
  EXPECT_EQ(old.sm->CheckArguments(Mutate({"put: ''"})).reason(), Reason::kFormatTooOld);
  EXPECT_EQ(StateMachine::FormState(Form(kMutateFormat - 1)).status().reason(),
            Reason::kFormatTooOld);
  v1::Topology without_ttl = KeyedForm().topology();
  without_ttl.set_version(2);
  EXPECT_EQ(a_.Do(TopologyCommand(without_ttl)).reason(), Reason::kInvalidCfg);
}

TEST_F(MutateTest, ALeaderRejectsFieldsOfATransactionThatApplyIgnores) {
  v1::Call expiring = Mutate({"key: 'a' put: '' expiry { never: true }"});
  expiring.set_function("txn");
  v1::TxnArgs args;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
      "conditions { space: 'orders' key: 'a' value: 'other' } mutations { space: 'orders' key: 'b' "
      "}",
      &args));
  for (const v1::Call& call : {expiring, By(kPlumless, TxnCall(0, args))}) {
    EXPECT_EQ(a_.sm->CheckArguments(call).reason(), Reason::kMalformed);
    Write(call);
  }
  EXPECT_EQ(Present("ab"), "ab");
}

TEST_F(MutateTest, ATtlThatAnOlderLeaderLoggedStopsTheReplica) {
  Shard old(KeyedForm(kMutateFormat - 1));
  v1::Topology topology = Form().topology();
  topology.set_version(2);
  const std::vector<std::string> log = {old.Entry(TopologyCommand(topology)).SerializeAsString()};
  EXPECT_EQ(old.sm->Apply(old.Entries(log), NoMembers).status().reason(), Reason::kNewerFormat);
}

// Replicas group entries into store writes differently.
TEST_F(MutateTest, OutcomesDoNotDependOnWhichChangesArePending) {
  Random random(1);
  const auto key = [&] { return "'" + std::to_string(random.Below(6)) + "'"; };
  Shard single(Form());
  for (int round = 0; round < 150; ++round) {
    std::vector<v1::LogEntry> group;
    for (int i = 0; i < 12; ++i) {
      std::string change = "previous: PREVIOUS_VALUE key: " + key();
      change += random.Below(4) == 0 ? " delete: true" : " put: " + key();
      if (random.Below(3) == 0) change = "delete_range { start: " + key() + " end: " + key() + "}";
      const v1::Call call = Mutate({change}, random.Below(2) == 0 ? kPlumless : kBuckeroo);
      a_.wall_millis += 40;
      group.push_back(a_.Entry({random.Below(3) == 0 ? Keyless(call) : call}));
    }
    const std::vector<EntryOutcome> outcomes = a_.Apply(group);
    for (std::size_t i = 0; i < group.size(); ++i) {
      const CallOutcome expected = single.Apply({group[i]})[0].calls[0];
      ASSERT_EQ(outcomes[i].calls[0].status.ToString(), expected.status.ToString());
      ASSERT_EQ(outcomes[i].calls[0].result, expected.result);
    }
    ASSERT_EQ(a_.store.map, single.store.map);
  }
}

}  // namespace
}  // namespace etalon::bucket::testing
