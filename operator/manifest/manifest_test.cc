#include "operator/manifest/manifest.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace etalon::controller {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

std::string With(const std::string& spec_lines, const std::string& metadata = "{name: orders}") {
  return "apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\nmetadata: " +
         metadata +
         "\nspec:\n  version: 0.2.0\n  shardBy: {field: customer_id, type: Int64, hash: "
         "Murmur3}\n" +
         spec_lines;
}

TEST(Manifest, TheLeastThatIsNeeded) {
  const Manifest parsed = ParseManifest(With("  shardNum: 3\n"));
  ASSERT_THAT(parsed.errors, IsEmpty());
  const CollectionSpec& spec = *parsed.spec;
  EXPECT_EQ(spec.name, "orders");
  EXPECT_EQ(spec.shard_num, 3u);
  EXPECT_EQ(spec.bucket_count, 3000u);
  EXPECT_EQ(spec.replicas_per_shard, 3u);
  EXPECT_EQ(spec.routers, 2u);
  EXPECT_EQ(spec.rebalancing.max_transfer_bytes_per_second, 200u << 20);
  EXPECT_EQ(spec.Override("shard-7").weight, 100u);
  EXPECT_FALSE(spec.paused);
}

constexpr char kWhole[] = R"(---
apiVersion: v1
kind: ConfigMap
metadata: {name: other}
---
apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata:
  name: orders
  namespace: shop
  labels: {team: x}
  annotations: {etalon.dev/adopt: 00ab, other: thing}
spec:
  version: 0.2.0
  shardNum: 4
  bucketCount: 1024
  shardBy: {field: id, type: String, hash: VshardCrc32c}
  replicasPerShard: 5
  spaces: [{name: orders}, {name: accounts}]
  shards:
  - {name: shard-0, weight: 150, policy: Balanced}
  - {name: shard-1, weight: 0}
  - {name: shard-2, policy: Locked}
  - {name: shard-3, policy: Draining}
  rebalancing:
    mode: Manual
    shard: shard-1
    maxFreezeMilliseconds: 7
    disbalanceThresholdPercent: 2.5
    maxSendingPerShard: 3
    maxReceivingPerShard: 9
    maxTransferBytesPerSecond: 1Gi
    pace: Full
    balanceBy: Bytes
  resharding: {strategy: Split}
  scaleDown: {policy: Forbid}
  paused: true
  maxFormat: 1
  storage:
    image: x
    dataVolumeClaim: {storageClassName: fast}
    volumeRetention: {whenScaled: Retain}
    resources: {}
    pod: {labels: {}}
  router: {replicas: 5, image: "", resources: {}, pod: {}, configUpdate: Live, service: {type: ClusterIP}}
  sidecar: {image: "", resources: {}}
  zones:
    topologyKey: topology.kubernetes.io/zone
    leader: a
    distances: [{from: a, to: b, distance: 10}]
    assignments:
    - {node: local, zone: a, replicas: [orders-shard-0-0, orders-router-0]}
    - {zone: b, replicas: [orders-shard-0-1]}
  functionsConfigMapRef: {name: f}
status: {anything: [1]}
)";

TEST(Manifest, EveryField) {
  const Manifest parsed = ParseManifest(kWhole);
  ASSERT_THAT(parsed.errors, IsEmpty());
  const CollectionSpec& spec = *parsed.spec;
  EXPECT_EQ(spec.adopt, CollectionId(0xab));
  EXPECT_EQ(spec.bucket_count, 1024u);
  EXPECT_EQ(spec.key_type, v1::KEY_TYPE_STRING);
  EXPECT_EQ(spec.hash, v1::HASH_VSHARD_CRC32C);
  EXPECT_THAT(spec.spaces, ElementsAre("orders", "accounts"));
  EXPECT_EQ(spec.Override("shard-0").weight, 150u);
  EXPECT_EQ(spec.Override("shard-1").weight, 0u);
  EXPECT_EQ(spec.Override("shard-2").policy, ShardPolicy::kLocked);
  EXPECT_EQ(spec.Override("shard-3").policy, ShardPolicy::kDraining);
  EXPECT_EQ(spec.rebalancing.mode, RebalancingMode::kManual);
  EXPECT_EQ(spec.rebalancing.shard, "shard-1");
  EXPECT_EQ(spec.rebalancing.max_freeze_millis, 7u);
  EXPECT_EQ(spec.rebalancing.disbalance_threshold_percent, 2.5);
  EXPECT_EQ(spec.rebalancing.max_sending, 3u);
  EXPECT_EQ(spec.rebalancing.max_receiving, 9u);
  EXPECT_EQ(spec.rebalancing.max_transfer_bytes_per_second, 1u << 30);
  EXPECT_EQ(spec.rebalancing.pace, RebalancingPace::kFull);
  EXPECT_EQ(spec.rebalancing.balance_by, BalanceBy::kBytes);
  EXPECT_EQ(spec.strategy, ReshardingStrategy::kSplit);
  EXPECT_EQ(spec.scale_down, ScaleDownPolicy::kForbid);
  EXPECT_TRUE(spec.paused);
  EXPECT_EQ(spec.max_format, 1u);
  EXPECT_EQ(spec.storage_image, "x");
  EXPECT_EQ(spec.routers, 5u);
  EXPECT_EQ(spec.config_update, ConfigUpdate::kLive);
  EXPECT_EQ(spec.functions_ref, "f");
  EXPECT_EQ(spec.leader_zone, "a");
  EXPECT_THAT(spec.distances, ElementsAre(ZoneDistance{"a", "b", 10}));
  EXPECT_EQ(spec.zones.at("orders-router-0"), "a");
  EXPECT_EQ(spec.zones.at("orders-shard-0-1"), "b");
}

struct Refusal {
  const char* manifest_lines;
  const char* sentence;  // part of the only error
};

TEST(Manifest, RefusesWithASentenceThatNamesTheField) {
  const Refusal refusals[] = {
      {"  shardNum: 0\n", "spec.shardNum: must be 1 to 1024, got \"0\""},
      {"  shardNum: 1025\n", "spec.shardNum: must be 1 to 1024"},
      {"  shardNum: -3\n", "spec.shardNum: must be 1 to 1024"},
      {"  shardNum: \"3\"\n", "spec.shardNum: must be a whole number"},
      {"  shardNum: 3.5\n", "spec.shardNum: must be a whole number"},
      {"  shardNum: [3]\n", "spec.shardNum: must be a single value"},
      {"  shardNum: 99999999999999999999\n", "spec.shardNum: must be 1 to 1024"},
      {"", "spec.shardNum: is required"},
      {"  shardNum: 3\n  bucketCount: 1048577\n", "spec.bucketCount: must be 1 to 1048576"},
      {"  shardNum: 3\n  replicasPerShard: 2\n", "spec.replicasPerShard: must be 1, 3 or 5, got 2"},
      {"  shardNum: 3\n  replicasPerShard: 4\n", "spec.replicasPerShard: must be 1, 3 or 5, got 4"},
      {"  shardNum: 3\n  shards: [{name: shard-0}, {name: shard-0}]\n",
       "shard shard-0 is listed twice"},
      {"  shardNum: 3\n  shards: [{name: first}]\n",
       "spec.shards[0].name: \"first\" is not a shard name"},
      {"  shardNum: 3\n  shards: [{name: shard-01}]\n", "is not a shard name"},
      {"  shardNum: 3\n  shards: [{name: shard-0, weight: -1}]\n",
       "spec.shards[0].weight: must be 0 to 1000000"},
      {"  shardNum: 3\n  shards: [{name: shard-0, policy: Off}]\n",
       "spec.shards[0].policy: must be one of Balanced, Locked, Draining"},
      {"  shardNum: 3\n  shards: [{name: shard-0, wieght: 1}]\n",
       "spec.shards[0].\"wieght\": unknown field"},
      {"  shardNum: 3\n  spaces: [{name: a}, {name: a}]\n", "space a is declared twice"},
      {"  shardNum: 3\n  spaces: [{name: a, ttl: 60}]\n", "spec.spaces[0].ttl: must be a map"},
      {"  shardNum: 3\n  spaces: [{name: a, ttl: {defaultSeconds: 0}}]\n",
       "must be 1 to 3155760000"},
      {"  shardNum: 3\n  spaces: [{name: a, ttl: {seconds: 1}}]\n", "ttl.\"seconds\""},
      {"  shardNum: 3\n  spaces: [{name: a, state: dropped}]\n",
       "spec.spaces[0].state: must be one of Open, Closed, Dropped"},
      {"  shardNum: 3\n  dropGraceSeconds: 2592001\n", "must be 0 to 2592000"},
      {"  shardNum: 3\n  changes: true\n", "spec.changes: must be a map"},
      {"  shardNum: 3\n  changes: {retentionSeconds: 9}\n", "retentionSeconds: must be 10 to"},
      {"  shardNum: 3\n  changes: {retiredShardSeconds: -1}\n",
       "retiredShardSeconds: must be 0 to"},
      {"  shardNum: 3\n  changes: {maxBytesPerShard: 1M}\n", "must be a size of at least 1Mi"},
      {"  shardNum: 3\n  changes: {consumers: [Search]}\n", "\"Search\" must have 1 to 63"},
      {"  shardNum: 3\n  changes: {consumers: [a, a]}\n", "consumers: a is listed twice"},
      {"  shardNum: 3\n  changes: {consumers: [a, b, c, d, e, f, g, h, i, j, k, l, m, o, p, q, "
       "r]}\n",
       "spec.changes.consumers: at most 16"},
      {"  shardNum: 3\n  changes: {retention: 60}\n", "changes.\"retention\": unknown field"},
      {"  shardNum: 3\n  spaces: {name: a}\n", "spec.spaces: must be a list"},
      {"  shardNum: 3\n  rebalancing: {mode: Off}\n",
       "spec.rebalancing.mode: must be one of Automatic, Manual, Disabled"},
      {"  shardNum: 3\n  rebalancing: {mode: Manual}\n",
       "spec.rebalancing.shard: must name the shard"},
      {"  shardNum: 3\n  rebalancing: {maxTransferBytesPerSecond: fast}\n",
       "must be a quantity of bytes"},
      {"  shardNum: 3\n  rebalancing: {disbalanceThresholdPercent: -1}\n", "must be 0 to 100"},
      {"  shardNum: 3\n  functionsConfigMapRef: {}\n",
       "spec.functionsConfigMapRef.name: must name"},
      {"  shardNum: 3\n  paused: maybe\n", "spec.paused: must be true or false"},
      {"  shardNum: 3\n  scaleDown: Drain\n", "spec.scaleDown: must be a map of fields"},
      {"  shardNum: 3\n  shardnum: 4\n", "spec.\"shardnum\": unknown field"},
      {"  shardNum: 3\n  router: {replica: 1}\n", "spec.router.\"replica\": unknown field"},
      {"  shardNum: 3\n  shardNum: 4\n", "spec.shardNum: is given twice"},
      {"  shardNum: 3\n  zones: {assignments: [{zone: a, replicas: [x]}, {zone: b, replicas: "
       "[x]}]}\n",
       "x is assigned to two zones"},
      {"  shardNum: 3\n  zones: {distances: [{from: a, to: b}]}\n", "distance: is required"},
  };
  for (const Refusal& refusal : refusals) {
    const Manifest parsed = ParseManifest(With(refusal.manifest_lines));
    EXPECT_FALSE(parsed.spec.has_value()) << refusal.manifest_lines;
    ASSERT_EQ(parsed.errors.size(), 1u)
        << refusal.manifest_lines << ::testing::PrintToString(parsed.errors);
    EXPECT_THAT(parsed.errors[0], HasSubstr(refusal.sentence));
  }
}

TEST(Manifest, AnEmptyMapTurnsTheChangeFeedOn) {
  const auto read = [](const std::string& line) {
    return ParseManifest(With("  shardNum: 1\n" + line)).spec.value().changes;
  };
  EXPECT_EQ(read(""), std::nullopt);
  EXPECT_EQ(read("  changes:\n"), std::nullopt);  // Kubernetes drops the key.
  EXPECT_EQ(read("  changes: {}\n"), (ChangesSpec{21600, std::uint64_t{2} << 30, {}, 600}));
  EXPECT_EQ(read("  changes: {retentionSeconds: 10, maxBytesPerShard: 1Mi, consumers: [b-1, 2a], "
                 "retiredShardSeconds: 0}\n"),
            (ChangesSpec{10, 1U << 20, {"2a", "b-1"}, 0}));
}

TEST(Manifest, AllErrorsAtOnce) {
  const Manifest parsed =
      ParseManifest(With("  shardNum: 0\n  replicasPerShard: 2\n  wrong: 1\n", "{name: Orders}"));
  EXPECT_THAT(parsed.errors,
              ElementsAre(StartsWith("metadata.name: must contain only lowercase letters"),
                          StartsWith("spec.shardNum:"), StartsWith("spec.replicasPerShard:"),
                          StartsWith("spec.\"wrong\":")));
}

TEST(Manifest, Names) {
  const auto errors = [](const std::string& metadata) {
    return ParseManifest(With("  shardNum: 1\n", metadata)).errors;
  };
  EXPECT_THAT(errors("{name: a}"), IsEmpty());
  EXPECT_THAT(errors("{name: null}"), ElementsAre(HasSubstr("is required")));
  EXPECT_THAT(errors("{name: " + std::string(40, 'a') + "}"), IsEmpty());
  EXPECT_THAT(errors("{name: " + std::string(41, 'a') + "}"),
              ElementsAre(HasSubstr("at most 40 characters, got 41")));
  for (const char* name : {"1a", "a-", "a_b", "-a", "a.b"}) {
    EXPECT_THAT(errors(std::string("{name: ") + name + "}"),
                ElementsAre(StartsWith("metadata.name: must contain only lowercase letters")));
  }
  EXPECT_THAT(errors("{name: a, annotations: {etalon.dev/adopt: xyz}}"),
              ElementsAre(HasSubstr("etalon.dev/adopt: must be a collection ID")));
}

TEST(Manifest, Int64KeysHaveNoVshardHash) {
  const Manifest parsed = ParseManifest(
      "apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\nmetadata: {name: a}\n"
      "spec: {version: 1, shardNum: 1, shardBy: {field: f, type: Int64, hash: VshardCrc32c}}\n");
  EXPECT_THAT(parsed.errors,
              ElementsAre(HasSubstr("spec.shardBy.hash: VshardCrc32c hashes String keys only")));
}

// What clients are told of it has to be a text that they can read.
TEST(Manifest, TheShardingKeyIsOneField) {
  for (const char* field : {"''", "f(a)", "customer id"}) {
    const Manifest parsed = ParseManifest(
        std::string(
            "apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\n"
            "metadata: {name: a}\n"
            "spec: {version: 1, shardNum: 1, shardBy: {type: String, hash: Crc32, field: ") +
        field + "}}\n");
    EXPECT_THAT(parsed.errors,
                ElementsAre(HasSubstr("spec.shardBy.field: must be a single field name without")));
  }
}

TEST(Manifest, WhatIsNoManifest) {
  EXPECT_THAT(ParseManifest("").errors,
              ElementsAre(HasSubstr("must contain exactly one ShardedCollection, found 0")));
  EXPECT_THAT(ParseManifest("a: [").errors, ElementsAre(HasSubstr("is not valid YAML")));
  EXPECT_THAT(ParseManifest(",").errors, ElementsAre(HasSubstr("or an unterminated document")));
  const std::string one = With("  shardNum: 1\n");
  EXPECT_THAT(ParseManifest(one + "---\n" + one).errors, ElementsAre(HasSubstr("found 2")));
  EXPECT_THAT(ParseManifest("kind: ShardedCollection\n").errors,
              ElementsAre(StartsWith("apiVersion:"), StartsWith("metadata: is required"),
                          StartsWith("spec: is required")));
  EXPECT_THAT(ParseManifest(std::string(kMaxManifestBytes + 1, ' ')).errors,
              ElementsAre(HasSubstr("bytes; the limit is")));
}

TEST(Manifest, CreationAndChange) {
  CollectionSpec spec =
      *ParseManifest(With("  shardNum: 3\n  bucketCount: 3\n  spaces: [{name: a}]\n")).spec;
  EXPECT_THAT(CheckCreation(spec), IsEmpty());
  EXPECT_THAT(CheckChange(spec, spec), IsEmpty());
  CollectionSpec more = spec;
  more.shard_num = 4;
  more.spaces.push_back("b");
  EXPECT_THAT(CheckCreation(more), ElementsAre(HasSubstr("at most bucketCount (3)")));
  EXPECT_THAT(CheckChange(spec, more),
              IsEmpty());  // more shards than bucketCount are made by splits
  CollectionSpec other = spec;
  other.name = "b";
  other.bucket_count = 4;
  other.hash = v1::HASH_CRC32;
  other.spaces.clear();
  EXPECT_THAT(CheckChange(spec, other),
              ElementsAre(StartsWith("metadata.name"), StartsWith("spec.bucketCount"),
                          StartsWith("spec.shardBy")));
  EXPECT_THAT(CheckChange(more, spec), IsEmpty()) << "a rollback omits a space";
}

TEST(Manifest, AbandonedShards) {
  const auto parse = [](const std::string& value) {
    return ParseManifest(
        With("  shardNum: 1\n", "{name: a, annotations: {etalon.dev/abandon: " + value + "}}"));
  };
  EXPECT_THAT(parse("' '").spec.value().abandon, IsEmpty());
  EXPECT_THAT(parse("0000000000000010").spec.value().abandon, ElementsAre(ShardUid(16)));
  EXPECT_THAT(parse("'00000000000000Ab , 0000000000000001,'").spec.value().abandon,
              ElementsAre(ShardUid(1), ShardUid(0xab)));
  for (const char* value : {"1", "shard-1", "0000000000000000", "0x00000000000001",
                            "'0000000000000001 0000000000000002'", "[0000000000000001]"}) {
    EXPECT_THAT(parse(value).errors, ElementsAre(HasSubstr("etalon.dev/abandon: must"))) << value;
  }
}

}  // namespace
}  // namespace etalon::controller
