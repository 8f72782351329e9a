// The format in force decides what an entry does, and a replica stops at what it cannot apply.
#include <string>
#include <vector>

#include "engine/bucket/testing/keyed.h"

namespace etalon::bucket::testing {
namespace {

// The status of applying these bytes as the next entry.
Status ApplyBytes(Shard& shard, const std::string& bytes) {
  const LogIndex before = shard.sm->applied_index();
  const std::vector<std::string> group = {bytes};
  Status status = shard.sm->Apply(shard.Entries(group), NoMembers).status();
  if (!status.ok()) {
    shard.Restart();
    EXPECT_EQ(shard.sm->applied_index(), before);
  }
  return status;
}

TEST(FormatsTest, AShardIsBootstrappedInTheRequestedFormat) {
  EXPECT_EQ(Shard(KeyedForm(0)).sm->version(), kFirstFormat);
  EXPECT_EQ(Shard(KeyedForm(kMaxFormat)).sm->version(), kMaxFormat);
  EXPECT_EQ(StateMachine::FormState(KeyedForm(kMaxFormat + 1)).status().reason(),
            Reason::kFormatTooOld);
}

TEST(FormatsTest, TheFormatIsNeverLowered) {
  Shard s(KeyedForm());
  ASSERT_TRUE(s.Do(RaiseCommand(kFirstFormat)).ok());
  EXPECT_EQ(s.sm->version(), kMaxFormat);
}

// A program of format 1 does not know these fields, and its replicas must stay identical.
TEST(FormatsTest, FormatOneStoresTheSameWithAndWithoutShardingKeys) {
  Shard with(KeyedForm(kFirstFormat));
  Shard without(KeyedForm(kFirstFormat));
  v1::TxnArgs txn;
  txn.add_mutations()->set_space("orders");
  ASSERT_TRUE(without.Do(TxnCall(HashOf(kPlumless), txn)).status.ok());
  txn.mutable_mutations(0)->set_string_key("another key");
  const v1::Call call = By(kPlumless, TxnCall(0, txn));
  ASSERT_TRUE(with.Do(call).status.ok());
  EXPECT_EQ(with.store.map, without.store.map);
  for (const auto& [key, value] : with.store.map) {
    EXPECT_EQ(key.find("state/kinds/"), std::string::npos);
  }
  EXPECT_EQ(with.sm->CheckArguments(call).reason(), Reason::kFormatTooOld);
}

TEST(FormatsTest, AReplicaStopsAtACallThatItDoesNotKnow) {
  v1::TxnArgs txn;
  txn.add_conditions()->set_kind(static_cast<v1::Condition::Kind>(17));
  for (const v1::Call& unknown : {PutCall(1, "k", "v", "put2"), TxnCall(1, txn)}) {
    Shard s;
    const std::vector<v1::Call> calls = {PutCall(1, "before", "v"), unknown};
    const Status status = ApplyBytes(s, s.Entry(calls).SerializeAsString());
    EXPECT_EQ(status.reason(), Reason::kNewerFormat);
    EXPECT_NE(status.message().find("Run a newer version"), std::string::npos);
    EXPECT_EQ(s.Get(1, "before"), std::nullopt);
  }
}

TEST(FormatsTest, AReplicaStopsAtACommandOrFieldThatItDoesNotKnow) {
  Shard s;
  const std::string field_99("\x98\x06\x01");
  EXPECT_EQ(ApplyBytes(s, s.Entry().SerializeAsString() + field_99).reason(), Reason::kNewerFormat);
  v1::Control pin = PinCommand({0});
  ASSERT_TRUE(pin.mutable_pin()->MergeFromString(field_99));
  EXPECT_EQ(ApplyBytes(s, s.Entry(pin).SerializeAsString()).reason(), Reason::kNewerFormat);
  const v1::Control step = StepCommand(static_cast<v1::TransferStep::Kind>(15), {});
  EXPECT_EQ(ApplyBytes(s, s.Entry(step).SerializeAsString()).reason(), Reason::kNewerFormat);

  // Clients and the operator can send any field, and must not be able to stop a shard with it.
  v1::Call call = PutCall(1, "k", "v");
  call.mutable_args()->append(field_99);
  EXPECT_TRUE(s.Do(call).status.ok());
  v1::Topology topology = TestTopology();
  topology.set_version(2);
  ASSERT_TRUE(topology.MergeFromString(field_99));
  EXPECT_TRUE(s.Do(TopologyCommand(topology)).ok());
}

// Copies the bucket of kPlumless to `target` and returns the status of the chunk.
Status CopyBucket(Shard& source, Shard& target) {
  const auto bucket = static_cast<std::uint32_t>(HashOf(kPlumless) % kBuckets);
  EXPECT_TRUE(source.Do(OpenCommand(kB, 0, {{bucket, 1}})).ok());
  const TransferId id = source.Opened();
  EXPECT_TRUE(target.Do(ReceivingCommand(id, 0, {{bucket, 1}})).ok());
  return target.Do(ChunkCutter(id).Cut(source.Copy({bucket}), true));
}

TEST(FormatsTest, KeylessRecordsThatArriveAreFoundByTheirKeys) {
  Shard source(KeyedForm(kFirstFormat));
  Shard target(KeyedForm(kMaxFormat, kB));
  ASSERT_TRUE(source.Do(By(kPlumless, PutCall(0, "k", "old"))).status.ok());
  ASSERT_TRUE(CopyBucket(source, target).ok());
  target.Restart();
  EXPECT_EQ(Lookup(target, kPlumless, "k"), "old");
}

TEST(FormatsTest, KeyedRecordsArriveOnlyInFormatTwo) {
  for (const std::uint32_t format : {kFirstFormat, kMaxFormat}) {
    Shard source(KeyedForm());
    Shard target(KeyedForm(format, kB));
    ASSERT_TRUE(source.Do(By(kPlumless, PutCall(0, "k", "A"))).status.ok());
    EXPECT_EQ(CopyBucket(source, target).ok(), format == kMaxFormat);
    EXPECT_EQ(Lookup(target, HashOf(kPlumless), std::nullopt, "k"),
              format == kMaxFormat ? "A" : "absent");
  }
}

}  // namespace
}  // namespace etalon::bucket::testing
