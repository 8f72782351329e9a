// Whole objects against testdata/: a change of what is applied restarts people's pods, so it is
// seen in the diff of a file. ETALON_UPDATE_GOLDEN=1 writes the files anew.
#include "operator/resources/resources.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "kube/objects/objects.h"
#include "operator/resources/jobs.h"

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

// The intent digests in the golden files of this owner are those of released operators.
Owner Upgraded(Owner owner) {
  owner.old_defaults_version = "0.2.0";
  return owner;
}

Owner Secured(Owner owner) {
  owner.secured = true;
  return owner;
}

Owner OnOpenShift() {
  Owner owner = Orders();
  owner.spec["storage"] =
      Json::parse(R"({"antiAffinity": "Preferred", "pod": {"securityContext": {},
    "topologySpreadConstraints": [{"maxSkew": 2, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}],
    "volumes": [{"name": "scratch", "emptyDir": {}}], "volumeMounts": [{"name": "scratch", "mountPath": "/tmp"}]}})");
  owner.spec["router"]["pod"]["securityContext"]["runAsUser"] = 1000680000;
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
  ExpectGolden("storage-set", StorageSet(Upgraded(Orders()), "shard-0", uid, 3));
  ExpectGolden("storage-set-openshift", StorageSet(OnOpenShift(), "shard-0", uid, 3));
  ExpectGolden("storage-set-particular", StorageSet(Upgraded(Particular()), "shard-0", uid, 3));
  ExpectGolden("storage-set-secured", StorageSet(Secured(Orders()), "shard-0", uid, 3));
  ExpectGolden("routers-secured-openshift", RouterDeployment(Secured(OnOpenShift()), {2, 12}));
  ExpectGolden("storage-service", StorageService(Orders()));
  ExpectGolden("storage-budget", StorageBudget(Orders(), "shard-0", uid, 3));
  ExpectGolden("account", StorageAccount(Orders()));
  ExpectGolden("routers", RouterDeployment(Upgraded(Orders()), {2, 12}));
  ExpectGolden("routers-openshift", RouterDeployment(OnOpenShift(), {2, 12}));
  ExpectGolden("router-headless-service", HeadlessRouterService(Particular()));
  ExpectGolden("router-service", RouterService(Particular()));
  ExpectGolden("router-budget", RouterBudget(Orders()));
  ExpectGolden("record", Record(Orders(), "orders-form-1", "form", "{}"));
  ExpectGolden("newest",
               Newest(Orders(), R"({"version": "7", "shards": [{"name": "shard-0", "replicas": [
      {"name": "orders-shard-0-0", "address": "pod:7100", "zone": "a"}]}]})"));
}

TEST(Resources, GoldenJobs) {
  const BackupLocation s3{.url = "s3://bucket/$(HOME)",
                          .endpoint = "https://s3.example.com",
                          .credentials_secret = "s3-keys"};
  const JobContext secured{Orders(), JobSettings(Orders()), {"seed-0:7100", "seed-1:7100"}, true};
  ExpectGolden("backup-schedule",
               BackupCronJob(secured, {.location = s3, .schedule = "0 3 * * *", .keep_last = 7}));
  ExpectGolden("archiver",
               ArchiverDeployment(secured, {.location = s3, .continuous = ContinuousSpec()}));
  const JobContext openshift{Orders(), JobSettings(OnOpenShift()), {"seed-0:7100"}};
  ExpectGolden("restore-job-openshift",
               RestoreJob(openshift, "orders-restore",
                          {BackupLocation{.url = "-daily", .claim_name = "backups"}, "", "old"}));
}

TEST(Resources, AWorkLocationInTheClaimOfTheSourceIsMountedOnce) {
  const RestoreSpec restore{.location = BackupLocation{.url = "daily", .claim_name = "c"},
                            .time = "latest",
                            .work_location = BackupLocation{.url = "work", .claim_name = "c"}};
  const std::string job = RestoreJob({Orders(), JobSettings(Orders())}, "r", restore).dump();
  EXPECT_NE(job.find("--work-location=/etalon/backups/work"), std::string::npos);
  EXPECT_EQ(job.find("claimName"), job.rfind("claimName"));
}

TEST(Resources, AUserCanMoveTheTemporaryFilesOfJobs) {
  Owner owner = Orders();
  owner.spec["jobs"]["pod"] = Json::parse(R"({"env": [{"name": "TMPDIR", "value": "/large"}]})");
  Json job = RestoreJob({owner, JobSettings(owner)}, "restore", {BackupLocation{"s3://b"}});
  EXPECT_EQ(job["spec"]["template"]["spec"]["containers"][0]["env"].back()["value"], "/large");
}

TEST(Resources, JobsOfACollectionBackup) {
  kube::Meta resource;
  resource.name = "a.b" + std::string(250, 'c');
  resource.uid = "12345678-0000";
  EXPECT_EQ(BackupJobName(resource), "a-b" + std::string(37, 'c') + "-backup-12345678");
  Owner owner = Orders();
  owner.spec["router"]["pod"] = Json::parse(R"({"imagePullSecrets": [{"name": "mirror"}]})");
  owner.spec["jobs"]["pod"] = Json::parse(R"({"env": [{"name": "PROXY", "value": "private"}]})");
  EXPECT_EQ(LastingJobSettings(JobSettings(owner)),
            Json::parse(R"({"image": "etalon/etalonctl:0.2.0",
      "pod": {"imagePullSecrets": [{"name": "mirror"}], "serviceAccountName": "default"}})"));

  const JobContext context{owner, JobSettings(owner), {"seed:7100"}, true};
  const BackupLocation cloud{
      .url = "s3://b", .ambient_credentials = true, .service_account = "aws"};
  Json job = DeletionJob(context, resource, cloud, "the-id");
  EXPECT_EQ(job["metadata"]["ownerReferences"][0]["uid"], resource.uid);
  Json& pod = job["spec"]["template"]["spec"];
  EXPECT_EQ(pod["containers"][0]["args"],
            Json::parse(R"(["backup", "delete", "--s3-ambient-credentials",
                "--result-file=/dev/termination-log", "--", "s3://b", "the-id"])"));
  EXPECT_EQ(pod["serviceAccountName"], "aws");
  EXPECT_FALSE(pod.contains("automountServiceAccountToken"));
  EXPECT_EQ(pod["volumes"].size(), 1u) << "it does not get the admin's Secret";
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

TEST(Resources, StorageSettingsBecomeVariables) {
  Owner owner = Upgraded(Orders());
  owner.spec["storage"] = Json::parse(R"({"memoryBudget": "0.5Gi", "diskReserve": 1000,
    "electionTimeoutMilliseconds": 2000, "syncTimeoutMilliseconds": 5000,
    "pod": {"env": [{"name": "ETALON_RESERVE_BYTES", "value": "1"}]}})");
  Json set = StorageSet(owner, "shard-0", ShardUid(1), 3);
  Json& env = set["spec"]["template"]["spec"]["containers"][0]["env"];
  env.erase(0);  // POD_NAME
  EXPECT_EQ(env, Json::parse(R"([{"name": "ETALON_RESERVE_BYTES", "value": "1000"},
    {"name": "ETALON_MEMORY_BYTES", "value": "536870912"},
    {"name": "ETALON_ELECTION_TIMEOUT_MS", "value": "2000"},
    {"name": "ETALON_SYNC_TIMEOUT_MS", "value": "5000"}])"));
}

TEST(Resources, AddressesNeedNoSearchList) {
  EXPECT_EQ(StorageAddress(Orders(), "orders-shard-0-1"),
            "orders-shard-0-1.orders-storages.shop.svc.cluster.local:7100");
}

TEST(Resources, NoBudgetKeepsTheOnlyReplica) {
  Owner one = Orders();
  EXPECT_TRUE(NeedsBudget(one, 1));
  one.spec["replicasPerShard"] = 1;
  EXPECT_FALSE(NeedsBudget(one, 1));
  EXPECT_TRUE(NeedsBudget(one, 2)) << "both are still voters";
}

TEST(Resources, TheBudgetLeavesAQuorumWhileMembersChange) {
  const auto spare = [](Owner owner, int in_spec, std::uint32_t running) {
    owner.spec["replicasPerShard"] = in_spec;
    return StorageBudget(owner, "shard-0", ShardUid(1), running)["spec"]["maxUnavailable"];
  };
  EXPECT_EQ(spare(Orders(), 3, 3), 1);
  EXPECT_EQ(spare(Orders(), 5, 5), 2);
  EXPECT_EQ(spare(Orders(), 3, 5), 1);
  EXPECT_EQ(spare(Orders(), 1, 3), 0);
  EXPECT_EQ(spare(Upgraded(Orders()), 5, 5), 1) << "its pods are ready before they catch up";
}

TEST(Resources, AMalformedAffinityIsLeftToTheApiServer) {
  for (const char* text :
       {R"({"podAntiAffinity": "yes"})",
        R"({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": 1}})"}) {
    Owner owner = Orders();
    owner.spec["storage"]["pod"]["affinity"] = Json::parse(text);
    EXPECT_EQ(StorageSet(owner, "shard-0", ShardUid(1), 3)["spec"]["template"]["spec"]["affinity"],
              Json::parse(text));
  }
}

TEST(Resources, TheLargestTopologyFitsInAConfigMap) {
  Owner owner = Orders();
  owner.name = std::string(40, 'c');
  owner.ns = std::string(63, 'n');
  Json topology;
  for (int shard = 0; shard < 1024; ++shard) {
    Json replicas;
    for (int i = 0; i < 5; ++i) {
      const std::string name =
          owner.name + "-shard-" + std::to_string(shard) + "-" + std::to_string(i);
      replicas.push_back({{"name", name}, {"address", StorageAddress(owner, name)}});
    }
    topology["shards"].push_back(
        {{"name", "shard-" + std::to_string(shard)}, {"replicas", replicas}});
  }
  const std::string text = topology.dump();
  ASSERT_GT(text.size(), 1u << 20);
  for (const Json& map : {Record(owner, "t", "topology", text), Newest(owner, text)}) {
    EXPECT_LT(map.dump().size(), 256u << 10);
    EXPECT_TRUE(kube::Decode<kube::ConfigMap>(map)->data.at(kRecordKey).Text() == text);
  }
}

TEST(Resources, NamesOfClaimsAreReadFromTheEnd) {
  const auto place = ParseClaimName("data-a-shard-0-shard-12-3");
  ASSERT_TRUE(place.has_value());
  EXPECT_EQ(place->collection, "a-shard-0");
  EXPECT_EQ(place->shard, "shard-12");
  EXPECT_EQ(place->ordinal, 3u);
  for (const char* name : {"", "data-", "data-a-shard-0", "data-a-shard-01-0", "logs-a-shard-0-0",
                           "data-a-shard-0-x", "data-a-shard-", "data-a-shard-0-0-0"})
    EXPECT_FALSE(ParseClaimName(name).has_value()) << name;
}

TEST(Resources, AHungStorageDoesNotGetTheGracePeriodOfItsPod) {
  const auto probe = [](const char* version) {
    Owner owner = Orders();
    owner.spec["version"] = version;
    const Json set = StorageSet(owner, "shard-0", ShardUid(1), 3);
    return set["spec"]["template"]["spec"]["containers"][0]["livenessProbe"];
  };
  EXPECT_EQ(probe("0.4.0").value("terminationGracePeriodSeconds", 0), 2);
  EXPECT_FALSE(probe("0.3.0").contains("terminationGracePeriodSeconds"));
}

}  // namespace
}  // namespace etalon::controller
