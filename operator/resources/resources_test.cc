// Whole objects against testdata/: a change of what is applied restarts people's pods, so it is
// seen in the diff of a file. ETALON_UPDATE_GOLDEN=1 writes the files anew.
#include "operator/resources/resources.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace etalon::controller {
namespace {

Owner Orders() {
  Owner owner;
  owner.ns = "shop";
  owner.name = "orders";
  owner.uid = "5b0e1a0c-0000-4000-8000-000000000001";
  owner.collection = CollectionId(0xc0ffee);
  owner.spec = Json::parse(R"({"version": "0.2.0", "shardNum": 2, "replicasPerShard": 3})");
  return owner;
}

Owner Particular() {
  Owner owner = Orders();
  owner.spec["storage"] = Json::parse(R"({
    "image": "mirror/storage@sha256:00",
    "dataVolumeClaim": {"storageClassName": "fast", "accessModes": ["ReadWriteOncePod"],
                        "resources": {"requests": {"storage": "1Ti"}}},
    "resources": {"requests": {"cpu": "2"}},
    "pod": {"labels": {"team": "shop", "etalon.dev/collection": "ours wins"}, "annotations": {"a": "b"},
            "nodeSelector": {"disk": "nvme"}, "priorityClassName": "high",
            "tolerations": [{"key": "db", "operator": "Exists"}],
            "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
                {"topologyKey": "rack", "labelSelector": {"matchLabels": {"db": "other"}}}]}},
            "imagePullSecrets": [{"name": "mirror"}], "serviceAccountName": "shop-storage",
            "env": [{"name": "TZ", "value": "UTC"}]}})");
  owner.spec["router"] =
      Json::parse(R"({"service": {"type": "LoadBalancer", "annotations": {"lb": "internal"}}})");
  return owner;
}

void ExpectGolden(const std::string& name, const Json& object) {
  const std::string path = std::string(ETALON_TESTDATA) + "/" + name + ".json";
  const std::string text = object.dump(2) + "\n";
  if (std::getenv("ETALON_UPDATE_GOLDEN") != nullptr) std::ofstream(path) << text;
  std::stringstream golden;
  golden << std::ifstream(path).rdbuf();
  EXPECT_EQ(text, golden.str()) << path;
}

TEST(Resources, Golden) {
  const ShardUid uid(0xabc);
  ExpectGolden("storage-set", StorageSet(Orders(), "shard-0", uid, 3));
  ExpectGolden("storage-set-particular", StorageSet(Particular(), "shard-0", uid, 3));
  ExpectGolden("storage-service", StorageService(Orders()));
  ExpectGolden("storage-budget", StorageBudget(Orders(), "shard-0", uid));
  ExpectGolden("account", StorageAccount(Orders()));
  ExpectGolden("routers", RouterDeployment(Orders(), {2, 12}));
  ExpectGolden("router-service", RouterService(Particular()));
  ExpectGolden("router-budget", RouterBudget(Orders()));
  ExpectGolden("record", Record(Orders(), "orders-form-1", "form", "{}"));
  ExpectGolden("newest",
               Newest(Orders(), R"({"version": "7", "shards": [{"name": "shard-0", "replicas": [
      {"name": "orders-shard-0-0", "address": "pod:7100", "zone": "a"}]}]})"));
}

TEST(Resources, TheDigestFollowsTheContentAndNothingElse) {
  const Json a = StorageSet(Orders(), "shard-0", ShardUid(1), 3);
  EXPECT_EQ(IntentOf(a), IntentOf(StorageSet(Orders(), "shard-0", ShardUid(1), 3)));
  EXPECT_NE(IntentOf(a), IntentOf(StorageSet(Orders(), "shard-0", ShardUid(1), 2)));
  Owner scaled = Orders();
  scaled.spec["shardNum"] = 9;
  EXPECT_EQ(IntentOf(a), IntentOf(StorageSet(scaled, "shard-0", ShardUid(1), 3)))
      << "more shards restart no pod";
}

TEST(Resources, AddressesNeedNoSearchList) {
  EXPECT_EQ(StorageAddress(Orders(), "orders-shard-0-1"),
            "orders-shard-0-1.orders-storages.shop.svc.cluster.local:7100");
}

TEST(Resources, NoBudgetKeepsTheOnlyReplica) {
  Owner one = Orders();
  EXPECT_TRUE(NeedsBudget(one));
  one.spec["replicasPerShard"] = 1;
  EXPECT_FALSE(NeedsBudget(one));
}

}  // namespace
}  // namespace etalon::controller
