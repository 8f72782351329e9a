// Backups and restores on a simulated Kubernetes. It has no Job controller, so the tests create the
// pods of Jobs and end them.
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "operator/resources/jobs.h"
#include "sim/operator/tampering.h"
#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

constexpr char kBackupId[] = "20260101-000100-1a2b3c4d";
constexpr char kBackupResult[] = R"({"id": "20260101-000100-1a2b3c4d", "records": 7, "bytes": 900,
    "storedBytes": 300, "uploadedBytes": 100, "startedMillis": 1000, "finishedMillis": 3500})";
constexpr char kLocationText[] = R"({"url": "daily", "claimName": "backups"})";

class BackupsTest : public OperatorTest {
 protected:
  static Json Scheduled() {
    Json spec = Spec(1, 1);
    spec["backup"] = {{"location", Json::parse(kLocationText)}, {"schedule", "0 3 * * *"}};
    return spec;
  }
  void Settle(int seconds = 5) { world.RunFor(std::chrono::seconds(seconds)); }
  void RestartOperator() {
    kube.KillOperator();
    kube.StartOperator();
    Settle(20);
  }

  void Request(const std::string& name, Json spec = Json::object()) {
    spec["collection"] = "orders";
    Json object = ForeignObject(kube::kBackups, name, Disguise::kNone);
    object["spec"] = std::move(spec);
    ASSERT_EQ(kube.server.Create(kube::kBackups, object).status, 201);
    Settle();
  }
  // "Phase: message"
  std::string StateOf(const std::string& name) const {
    const Json backup = Get(kube::kBackups, name);
    return TextAt(backup, {"status", "phase"}) + ": " + TextAt(backup, {"status", "message"});
  }
  Json BackupStatus() const { return At(kube.Object("orders"), {"status", "backup"}); }
  std::vector<std::string> JobsNamed(const std::string& prefix) const {
    std::vector<std::string> out;
    for (const auto& [key, job] : kube.server.All(kube::kJobs)) {
      if (key.name.starts_with(prefix)) out.push_back(key.name);
    }
    return out;
  }
  Json JobNamed(const std::string& prefix) const {
    const std::vector<std::string> names = JobsNamed(prefix);
    EXPECT_THAT(names, SizeIs(1)) << prefix;
    return names.empty() ? Json() : Get(kube::kJobs, names[0]);
  }

  // Creates an object from the template of its owner, and returns its name.
  std::string Instantiate(const kube::Resource& resource, const Json& owner, const char* field) {
    Json object = At(owner, {"spec", field});
    object["apiVersion"] = kube::ApiVersion(resource);
    object["kind"] = resource.kind;
    object["metadata"]["generateName"] = TextAt(owner, {"metadata", "name"}) + "-";
    object["metadata"]["namespace"] = KubeWorld::kNamespace;
    object["metadata"]["ownerReferences"] = Json::array({OwnerReference(owner)});
    return TextAt(kube.server.Create(resource, object).body, {"metadata", "name"});
  }
  Json RunSchedule() {
    return Get(kube::kJobs,
               Instantiate(kube::kJobs, Get(kube::kCronJobs, "orders-backup"), "jobTemplate"));
  }
  void SetCondition(const Json& job, const std::string& type, const std::string& reason) {
    const Json condition = {{"type", type},
                            {"status", "True"},
                            {"reason", reason},
                            {"lastTransitionTime", kube.server.TimeText(world.now())}};
    (void)kube.server.Patch(kube::kJobs, kube::KeyOf(job),
                            {{"status", {{"conditions", Json::array({condition})}}}}, "status");
  }
  // The operator sees the end of the Job before that of its pod.
  void EndJob(const Json& job, int exit_code, const std::string& message) {
    SetCondition(job, exit_code == 0 ? "Complete" : "Failed", "PodFailurePolicy");
    Settle(2);
    Json container = {{"name", controller::kJobContainer}};
    container["state"]["terminated"] = {{"exitCode", exit_code}, {"message", message}};
    const Json status = {{"phase", exit_code == 0 ? "Succeeded" : "Failed"},
                         {"containerStatuses", Json::array({container})}};
    (void)kube.server.Patch(kube::kPods, {"shop", Instantiate(kube::kPods, job, "template")},
                            {{"status", status}}, "status");
    Settle();
  }
  // Runs a pod whose first container never ends, and returns its name.
  std::string EndBesideSidecar(Json job, int exit_code, const std::string& message) {
    Json& containers = job["spec"]["template"]["spec"]["containers"];
    containers.insert(containers.begin(), Json{{"name", "mesh"}, {"image", "mesh:1"}});
    std::string pod = Instantiate(kube::kPods, job, "template");
    Settle();
    kube.kubelets().EndContainer({"shop", pod}, controller::kJobContainer, exit_code, message);
    Settle(2);
    return pod;
  }
  // `list` and `container` say which container of a new, failed pod has ended.
  void FailPod(const Json& job, const char* list, const char* container, int exit_code,
               const std::string& message) {
    Json status = {{"phase", "Failed"}};
    status[list][0]["name"] = container;
    status[list][0]["state"]["terminated"] = {{"exitCode", exit_code},
                                              {"message", message},
                                              {"finishedAt", kube.server.TimeText(world.now())}};
    Tamper(kube::kPods, Instantiate(kube::kPods, job, "template"), {{"status", status}});
  }
  void Tamper(const kube::Resource& resource, const std::string& name, const Json& patch) {
    EXPECT_EQ(
        kube.server.Patch(resource, {"shop", name}, patch, patch.contains("status") ? "status" : "")
            .status,
        200);
    Settle();
  }
  void Copy(const std::string& from, const std::string& to) {
    Json object = Get(kube::kBackups, from);
    object["metadata"]["name"] = to;
    for (const char* field : {"uid", "resourceVersion"}) object["metadata"].erase(field);
    ASSERT_EQ(kube.server.Create(kube::kBackups, object).status, 201);
    Settle();
  }
  controller::BackupMetrics Metrics() const {
    return kube.candidate().controller()->Collections().at(0).backup;
  }
  void Delete(const kube::Resource& resource, const std::string& name) {
    (void)kube.server.Delete(resource, {"shop", name});
    Settle();
  }
};

TEST_F(BackupsTest, ABackupWaitsForItsCollectionAndRunsOnce) {
  kube.StartOperator();
  Request("first");
  Request("impatient", {{"deadlineSeconds", 2}});
  EXPECT_EQ(StateOf("first"), "Pending: waiting for the collection orders, which does not exist");
  EXPECT_THAT(StateOf("impatient"), HasSubstr("Failed: it did not start before its deadline"));
  ASSERT_TRUE(Start(Scheduled()));
  Request("second");
  EXPECT_EQ(StateOf("first"), "Running: ");

  EndJob(JobNamed("second-backup"), 0, kBackupResult);
  EXPECT_EQ(StateOf("second"), "Completed: ") << "the first one does not hold it up";
  EXPECT_EQ(Get(kube::kBackups, "second")["status"]["backupID"], kBackupId);
  EXPECT_EQ(BackupStatus()["lastSuccess"]["durationMilliseconds"], 2500);

  const std::string token =
      "--request=" + TextAt(Get(kube::kBackups, "first"), {"metadata", "uid"});
  for (int i = 0; i < 3; ++i) {
    EXPECT_THAT(JobNamed("first").dump(), HasSubstr(token)) << "each Job asks for the same backup";
    for (const std::string& job : JobsNamed("")) Delete(kube::kJobs, job);
  }
  EXPECT_EQ(StateOf("first"), "Failed: its Job was deleted before its result was known");
  kube.server.ForgetWrites();
  RestartOperator();
  EXPECT_EQ(kube.Written(), "");
  const controller::BackupMetrics metrics =
      kube.candidate().controller()->Collections().at(0).backup;
  EXPECT_EQ(metrics.stored_bytes, 300);
  EXPECT_GT(metrics.last_success, metrics.schedule_start);
  Delete(kube::kBackups, "second");
  EXPECT_TRUE(Get(kube::kBackups, "second").is_null());
  EXPECT_THAT(JobsNamed(""), IsEmpty()) << "the data stays";
}

TEST_F(BackupsTest, APartialBackupIsNotTheLastSuccess) {
  ASSERT_TRUE(Start(Scheduled()));
  for (const char* name : {"whole", "partial", "lost"}) Request(name, {{"allowPartial", true}});
  Json job = JobNamed("whole-backup");
  EXPECT_THAT(job["spec"]["template"]["spec"]["containers"][0]["args"].dump(),
              HasSubstr("--allow-partial"));
  EndJob(job, 0, R"({"id": "whole", "partial": false, "storedBytes": 300})");
  EndJob(JobNamed("partial-backup"), 0,
         R"({"id": "p", "partial": true, "missingBuckets": 4, "warning": "0-3 are missing"})");
  EndJob(JobNamed("lost-backup"), 0, "");

  EXPECT_FALSE(Get(kube::kBackups, "whole")["status"].contains("partial"));
  EXPECT_EQ(StateOf("partial"), "Completed: 0-3 are missing");
  EXPECT_EQ(Get(kube::kBackups, "partial")["status"]["missingBuckets"], 4);
  for (const char* name : {"partial", "lost"}) {
    EXPECT_EQ(Get(kube::kBackups, name)["status"]["partial"], true) << name;
  }
  EXPECT_EQ(BackupStatus()["lastSuccess"]["backupID"], "whole");
  EXPECT_EQ(kube.candidate().controller()->Collections().at(0).backup.stored_bytes, 300);
}

TEST_F(BackupsTest, TheDataIsDeletedEvenAfterItsCollection) {
  ASSERT_TRUE(Start(Scheduled()));
  for (const std::string name : {"deleted", "refused", "terminating"}) {
    Request(name, {{"deletionPolicy", "Delete"}});
    EndJob(JobNamed(name + "-backup"), 0, kBackupResult);
  }
  Delete(kube::kCollections, "orders");

  Delete(kube::kBackups, "deleted");
  Json job = JobNamed("deleted-delete");
  Json& container = job["spec"]["template"]["spec"]["containers"][0];
  EXPECT_EQ(container["image"], "etalon/etalonctl:0.4.0");
  EXPECT_EQ(container["args"].back(), kBackupId);
  EndJob(job, 0, "");
  EXPECT_TRUE(Get(kube::kBackups, "deleted").is_null());

  Delete(kube::kBackups, "refused");
  EndJob(JobNamed("refused-delete"), 1, R"({"error": "access denied"})");
  EXPECT_THAT(StateOf("refused"), HasSubstr("not deleted yet: access denied"));

  kube.server.Forbid(
      kube::kJobs, kube::Method::kPost,
      "unable to create new content in namespace shop because it is being terminated");
  Delete(kube::kBackups, "terminating");
  EXPECT_TRUE(Get(kube::kBackups, "terminating").is_null());
  Settle(3600);
  EXPECT_TRUE(Get(kube::kBackups, "refused").is_null());
}

TEST_F(BackupsTest, AStuckScheduledRunIsExplainedAndRemoved) {
  ASSERT_TRUE(Start(Scheduled()));
  Settle();
  EndJob(RunSchedule(), 0, kBackupResult);
  kube.SetMissingImages({"etalon/etalonctl:0.4.0"});
  const Json job = RunSchedule();
  const std::string pod = Instantiate(kube::kPods, job, "template");
  Settle(10);
  EXPECT_THAT(TextAt(BackupStatus(), {"message"}), HasSubstr("cannot start: ImagePullBackOff"));

  SetCondition(job, "FailureTarget", "DeadlineExceeded");
  Delete(kube::kPods, pod);
  Settle(130);
  EXPECT_TRUE(Get(kube::kJobs, kube::KeyOf(job).name).is_null());
  Set("/backup", nullptr);
  RestartOperator();
  EXPECT_THAT(kube.server.All(kube::kCronJobs), IsEmpty());
  Json status = BackupStatus();
  EXPECT_EQ(status["lastSuccess"]["backupID"], kBackupId);
  EXPECT_THAT(TextAt(status, {"lastFailure", "message"}),
              HasSubstr("the deadline has passed; pod " + pod + " cannot start"));
  EXPECT_THAT(status, SizeIs(2)) << status;
}

TEST_F(BackupsTest, AForeignCronJobIsLeftAlone) {
  const Json foreign = ForeignObject(kube::kCronJobs, "orders-backup", Disguise::kOperatorLabels);
  const Json before = kube.server.Create(kube::kCronJobs, foreign).body;
  ASSERT_TRUE(Start(Scheduled()));
  Settle();
  EXPECT_THAT(TextAt(BackupStatus(), {"message"}), HasSubstr("orders-backup already exists"));
  EXPECT_TRUE(BackupStatus().contains("scheduledSince")) << "the alert must fire";
  Set("/backup", nullptr);
  Settle(40);
  EXPECT_EQ(Get(kube::kCronJobs, "orders-backup"), before);
  EXPECT_TRUE(BackupStatus().is_null()) << BackupStatus();
}

TEST_F(BackupsTest, CollectionsAreManagedWithoutThePermissionsForBackups) {
  const std::vector<kube::Resource> kinds = {kube::kJobs, kube::kCronJobs, kube::kBackups};
  for (const kube::Resource& kind : kinds) kube.server.Forbid(kind, kube::Method::kGet, "no role");
  ASSERT_TRUE(Start(Scheduled()));
  Settle();
  EXPECT_EQ(kube.candidate().WhyNotReady(), "");
  EXPECT_THAT(TextAt(BackupStatus(), {"message"}), HasSubstr("cannot watch Jobs: no role"));
  for (const kube::Resource& kind : kinds) kube.server.Forbid(kind, kube::Method::kGet, "");
  Settle(60);
  EXPECT_THAT(kube.server.All(kube::kCronJobs), SizeIs(1));
  EXPECT_FALSE(BackupStatus().contains("message"));
}

TEST_F(BackupsTest, ARejectedCronJobIsReportedUntilItIsAccepted) {
  kube.server.Forbid(kube::kCronJobs, kube::Method::kPost, "exceeded quota");
  ASSERT_TRUE(Start(Scheduled()));
  EXPECT_TRUE(Says("Stalled", "True: the CronJob of spec.backup cannot be written"));
  EXPECT_TRUE(Says("Stalled", "exceeded quota"));
  std::string events;
  for (const auto& [key, event] : kube.server.All(kube::kEvents)) events += event->dump();
  EXPECT_THAT(events, HasSubstr("ScheduleRejected"));
  kube.server.Forbid(kube::kCronJobs, kube::Method::kPost, "");
  EXPECT_TRUE(Says("Stalled", "False", std::chrono::minutes(1)));
}

TEST_F(BackupsTest, TheRestoredConditionShowsWhatIsWrongWithTheJob) {
  kube.StartOperator();
  kube.SetMissingImages({"etalon/etalonctl:0.4.0"});
  Json spec = Scheduled();
  spec["restoreFrom"]["location"] = Json::parse(kLocationText);
  kube.Make("orders", spec);
  Settle(20);
  Request("early");
  Instantiate(kube::kPods, JobNamed("orders-restore"), "template");
  EXPECT_TRUE(Says("Restored", "cannot start: ImagePullBackOff", std::chrono::seconds(40)));
  EXPECT_THAT(kube.server.All(kube::kCronJobs), IsEmpty());
  EXPECT_THAT(StateOf("early"), HasSubstr("to be created or restored"));

  Set("/jobs/image", "mirror/etalonctl:0.3.0");
  Settle(10);
  const Json second = JobNamed("orders-restore");
  EXPECT_THAT(second.dump(), HasSubstr("mirror/etalonctl"));
  EndJob(second, 3, R"({"error": "a file is missing", "code": "DATA_LOSS"})");
  EXPECT_TRUE(Says("Restored", "the restore failed: a file is missing"));
  Settle(20);
  EXPECT_THAT(JobsNamed("orders-restore"), Contains(::testing::EndsWith("-1")));
  EXPECT_THAT(JobsNamed("orders-restore"), SizeIs(1));

  Set("/restoreFrom", nullptr);
  Settle(10);
  EXPECT_THAT(JobsNamed(""), IsEmpty());
  EXPECT_FALSE(kube.IsReady("orders"));
}

TEST_F(BackupsTest, ASidecarHoldsUpNeitherABackupNorItsDeletion) {
  ASSERT_TRUE(Start(Scheduled()));
  Request("meshed", {{"deletionPolicy", "Delete"}});
  std::string pod = EndBesideSidecar(JobNamed("meshed"), 4, R"({"error": "no leader"})");
  Settle(40);
  EXPECT_TRUE(Get(kube::kPods, pod).is_null()) << "only then does the Job try again";
  EXPECT_EQ(StateOf("meshed"), "Running: an attempt failed: no leader");
  EndBesideSidecar(JobNamed("meshed"), 0, kBackupResult);
  EXPECT_EQ(StateOf("meshed"), "Completed: ");
  RestartOperator();
  EXPECT_THAT(JobsNamed(""), IsEmpty());
  EXPECT_EQ(BackupStatus()["lastSuccess"]["backupID"], kBackupId);

  Delete(kube::kBackups, "meshed");
  pod = EndBesideSidecar(JobNamed("meshed-delete"), 4, "");
  Settle(40);
  EXPECT_TRUE(Get(kube::kPods, pod).is_null());
  EndBesideSidecar(JobNamed("meshed-delete"), 0, "");
  EXPECT_TRUE(Get(kube::kBackups, "meshed").is_null());

  Request("denied");
  EndBesideSidecar(JobNamed("denied"), 1, R"({"error": "access denied"})");
  Settle(10);
  EXPECT_EQ(StateOf("denied"), "Failed: access denied");
  EXPECT_THAT(JobsNamed(""), IsEmpty());
}

TEST_F(BackupsTest, ASidecarDoesNotBlockTheSchedule) {
  ASSERT_TRUE(Start(Scheduled()));
  Settle();
  const std::string pod = EndBesideSidecar(RunSchedule(), 4, "");
  Settle(40);
  EXPECT_TRUE(Get(kube::kPods, pod).is_null());
  EndBesideSidecar(JobNamed(""), 1, R"({"error": "access denied"})");
  Set("/paused", true);
  EndBesideSidecar(RunSchedule(), 0, kBackupResult);
  Settle(10);
  EXPECT_THAT(JobsNamed(""), IsEmpty());
  EXPECT_EQ(BackupStatus()["lastFailure"]["message"], "access denied");
  EXPECT_EQ(BackupStatus()["lastSuccess"]["backupID"], kBackupId);
}

TEST_F(BackupsTest, ASidecarDoesNotHideTheFailureOfARestore) {
  kube.StartOperator();
  Json spec = Spec(1, 1);
  spec["restoreFrom"]["location"] = Json::parse(kLocationText);
  kube.Make("orders", spec);
  Settle(20);
  EndBesideSidecar(JobNamed(""), 4, R"({"error": "no leader"})");
  EXPECT_TRUE(Says("Restored", "the restore failed: no leader"));
  Settle(20);
  EXPECT_THAT(JobsNamed(""), ::testing::ElementsAre(::testing::EndsWith("-1")));
  Set("/restoreFrom/skipDamaged", true);
  Settle(10);
  EXPECT_THAT(JobNamed("").dump(), HasSubstr("--skip-damaged"));
}

TEST_F(BackupsTest, TheStatusTellsWhatOtherToolsDoToTheJob) {
  ASSERT_TRUE(Start(Scheduled()));
  Request("one");
  const Json first = JobNamed("");
  const std::string name = kube::KeyOf(first).name;
  Tamper(kube::kJobs, name,
         Json::parse(R"({"spec": {"suspend": true}, "metadata": {"ownerReferences": null}})"));
  EXPECT_EQ(StateOf("one"), "Pending: the Job is suspended");
  Tamper(kube::kJobs, name, Json::parse(R"({"metadata": {"labels": null}})"));
  EXPECT_EQ(Get(kube::kBackups, "one")["status"]["lostJobs"], 1);
  FailPod(JobNamed(""), "initContainerStatuses", "mesh-init", 2, "");
  EXPECT_EQ(StateOf("one"),
            "Running: an attempt failed: init container mesh-init: exited with code 2");
  FailPod(JobNamed(""), "containerStatuses", controller::kJobContainer, 0, kBackupResult);
  Settle();
  EXPECT_EQ(StateOf("one"), "Completed: ") << "only another container has failed";
  EXPECT_THAT(JobsNamed(""), IsEmpty());
}

TEST_F(BackupsTest, AResultOutlastsItsPod) {
  ASSERT_TRUE(Start(Scheduled()));
  Settle();
  const Json job = RunSchedule();
  const std::string pod = EndBesideSidecar(job, 0, kBackupResult);
  SetCondition(job, "Complete", "");
  Delete(kube::kPods, pod);
  Settle(60);
  EXPECT_EQ(BackupStatus()["lastSuccess"]["backupID"], kBackupId);
  EXPECT_THAT(JobsNamed(""), SizeIs(1)) << "a Job that ends by itself stays";
}

TEST_F(BackupsTest, ACopyNeitherTakesNorDeletesABackup) {
  ASSERT_TRUE(Start(Scheduled()));
  Request("original", {{"deletionPolicy", "Delete"}});
  Copy("original", "early");
  EndJob(JobNamed(""), 0, kBackupResult);
  Copy("original", "late");
  EXPECT_THAT(StateOf("early"), HasSubstr("Failed: this is a copy"));
  EXPECT_THAT(StateOf("late"), HasSubstr("Completed: this is a copy"));
  EXPECT_EQ(Get(kube::kBackups, "late")["status"]["originalBackupID"], kBackupId);
  EXPECT_FALSE(Get(kube::kBackups, "late")["status"].contains("backupID"));
  Delete(kube::kBackups, "late");
  EXPECT_TRUE(Get(kube::kBackups, "late").is_null());
  EXPECT_THAT(JobsNamed(""), SizeIs(1));
}

TEST_F(BackupsTest, StrippedMetadataAndStatusComeBack) {
  ASSERT_TRUE(Start(Scheduled()));
  Request("one", {{"deletionPolicy", "Delete"}});
  EndJob(JobNamed(""), 0, kBackupResult);
  Delete(kube::kJobs, JobsNamed("").at(0));
  Tamper(kube::kBackups, "one",
         Json::parse(R"({"metadata": {"annotations": null, "finalizers": null}})"));
  Tamper(kube::kBackups, "one", {{"status", nullptr}});
  const Json backup = Get(kube::kBackups, "one");
  EXPECT_EQ(TextAt(backup, {"status", "backupID"}), kBackupId);
  EXPECT_THAT(JobsNamed(""), IsEmpty());
  Delete(kube::kBackups, "one");
  EXPECT_THAT(JobNamed("one-delete").dump(),
              HasSubstr("--request=" + TextAt(backup, {"metadata", "uid"})));
}

TEST_F(BackupsTest, AnOldEtalonctlGetsNoNewFlagAndMakesNoUnencryptedBackup) {
  Json spec = Scheduled();
  spec["version"] = "0.2.0";
  ASSERT_TRUE(Start(spec));
  Request("plain");
  EXPECT_THAT(JobNamed("").dump(), Not(HasSubstr("--request")));
  Delete(kube::kJobs, JobsNamed("").at(0));
  EXPECT_EQ(StateOf("plain"), "Failed: its Job was deleted before its result was known");
  Request("verified", {{"verify", true}});
  EXPECT_THAT(StateOf("verified"), HasSubstr("Failed: verify needs etalonctl 0.3.0"));
  Set("/backup/location/encryptionKeySecretRef", {{"name", "vault"}, {"key", "k"}});
  Request("secret");
  EXPECT_THAT(StateOf("secret"), HasSubstr("Failed: location.encryptionKeySecretRef needs"));
  EXPECT_THAT(TextAt(BackupStatus(), {"message"}), HasSubstr("encryptionKeySecretRef needs"));
  EXPECT_EQ(Get(kube::kCronJobs, "orders-backup")["spec"]["suspend"], true);
  EXPECT_TRUE(BackupStatus().contains("scheduledSince")) << "the alert must fire";

  Set("/jobs/image", "etalon/etalonctl:0.3.0");
  Request("new", {{"deletionPolicy", "Delete"}, {"verify", true}});
  EXPECT_THAT(JobNamed("").dump(), HasSubstr("--verify"));
  EXPECT_THAT(JobNamed("").dump(), Not(HasSubstr("--request")));
  EndJob(JobNamed(""), 0, kBackupResult);
  Set("/jobs", nullptr);
  Delete(kube::kBackups, "new");
  EXPECT_THAT(JobNamed("new-delete").dump(),
              ::testing::AllOf(HasSubstr("etalonctl:0.3.0"), HasSubstr("--encryption-key")));
}

TEST_F(BackupsTest, FailedChecksLastUntilTheSameCheckPasses) {
  constexpr char kVerified[] = R"({"id": "v", "verified": true, "damagedFiles": 0})";
  Json spec = Scheduled();
  spec["backup"]["retention"]["keepLast"] = 1;
  ASSERT_TRUE(Start(spec));
  Settle();
  EndJob(RunSchedule(), 0,
         R"({"id": "a", "verified": true, "damagedFiles": 1, "retentionFailed": true})");
  Delete(kube::kJobs, JobsNamed("").at(0));
  RestartOperator();
  Request("elsewhere", {{"location", {{"url", "other"}, {"claimName", "other"}}}});
  EndJob(JobNamed("elsewhere"), 0, kVerified);
  EXPECT_EQ(Metrics().verification_failed, 1);
  Request("manual");
  EndJob(JobNamed("manual"), 0, kVerified);
  EXPECT_EQ(Metrics().verification_failed, 0);
  EXPECT_EQ(Metrics().retention_failed, 1);

  EndJob(RunSchedule(), 3, R"({"error": "a bad checksum", "verificationFailed": true})");
  EndJob(RunSchedule(), 0, kBackupResult);
  EXPECT_EQ(BackupStatus()["verification"]["message"], "a bad checksum");
  EXPECT_EQ(Metrics().retention_failed, 0);
  EndJob(RunSchedule(), 0, R"({"id": "b", "warning": "retention failed: denied"})");
  EXPECT_EQ(Metrics().retention_failed, 1);
  Set("/backup/retention", nullptr);
  Settle();
  EXPECT_FALSE(Metrics().retention_failed.has_value());
}

TEST_F(BackupsTest, ANewOperatorKeepsTheListOfDamagedBuckets) {
  kube.StartOperator();
  Json spec = Spec(1, 1);
  spec["restoreFrom"] = Json::object();
  kube.Make("orders", spec);
  ASSERT_TRUE(Says("Restored", "waiting for a backup"));
  kube.KillOperator();
  const std::string list = "; buckets that lack the records of damaged files (2): 3-4";
  Json status = kube.Object("orders")["status"];
  for (Json& condition : status["conditions"]) {
    if (condition["type"] == "Restored") condition["message"] = "earlier" + list;
  }
  Tamper(kube::kCollections, "orders", {{"status", status}});
  kube.StartOperator();
  EXPECT_TRUE(Says("Restored", "spec.restoreFrom.location" + list));
}

class ArchiveTest : public BackupsTest {
 protected:
  static Json Continuous() {
    Json spec = Spec(1, 1);
    spec["changes"] = Json::object();
    spec["backup"] = {{"location", Json::parse(kLocationText)}, {"continuous", Json::object()}};
    return spec;
  }
  Json Archiver() const { return Get(kube::kDeployments, "orders-archiver"); }
  // No archiver runs here. This sends its report, and lets an interval pass.
  void Report(std::uint64_t window, bool needs_base) {
    storage::Node& node = *kube.storage("orders-shard-0-0");
    v1::NodeMessage message;
    message.set_collection(node.identity().collection.value());
    v1::JournalRequest& request =
        *message.mutable_admin_call()->mutable_request()->mutable_read_journal();
    request.set_kind(v1::JournalRequest::REPORT);
    request.mutable_cursor()->set_shard(node.identity().shard.value());
    request.mutable_archive()->set_archived_millis(archived_millis_ += 30'000);
    request.mutable_archive()->set_window(window);
    request.mutable_archive()->set_needs_base(needs_base);
    node.OnMessage("archiver", Lane::kControl, message.SerializeAsString());
    Settle(30);
  }

  std::uint64_t archived_millis_ = 0;
};

TEST_F(ArchiveTest, TheDeploymentFollowsTheSpecAndIsRepaired) {
  ASSERT_TRUE(Start(Continuous()));
  Set("/backup/location/url", "hourly");
  Settle();
  EXPECT_THAT(Archiver().dump(), HasSubstr("/etalon/backups/hourly"));
  Set("/jobs/image", "ctl:next");
  Settle();
  Tamper(kube::kDeployments, "orders-archiver", {{"spec", {{"replicas", 0}}}});
  EXPECT_EQ(Archiver()["spec"]["replicas"], 1);
  EXPECT_THAT(Archiver().dump(), HasSubstr("ctl:next"));
  Request("manual");
  EXPECT_THAT(JobNamed("manual").dump(), HasSubstr("--keep-changes-seconds=691200"));
  Set("/backup/continuous", nullptr);
  Settle();
  EXPECT_TRUE(Archiver().is_null());
  EXPECT_FALSE(kube.Object("orders")["status"].contains("archive"));
  EXPECT_EQ(kube.Condition("orders", "Archiving"), "");
}

TEST_F(ArchiveTest, ABaseIsRetriedAndAHealthyArchiveCausesNoWrites) {
  ASSERT_TRUE(Start(Continuous()));
  Report(1, true);
  EXPECT_THAT(JobNamed("orders-base").dump(), HasSubstr("--require-base"));
  EndJob(JobNamed("orders-base"), 4, R"({"error": "the store is down"})");
  Report(1, true);
  EXPECT_TRUE(Says("Archiving", "it failed: the store is down"));
  EXPECT_TRUE(kube.IsReady("orders"));
  const Json second = JobNamed("orders-base");
  EndJob(second, 0, kBackupResult);
  RestartOperator();
  EXPECT_EQ(JobNamed("orders-base")["metadata"]["uid"], second["metadata"]["uid"]);
  Report(1, false);
  EXPECT_TRUE(Says("Archiving", "True"));
  EXPECT_THAT(JobsNamed(""), IsEmpty());
  EXPECT_EQ(BackupStatus()["lastSuccess"]["backupID"], kBackupId);
  kube.server.ForgetWrites();
  RestartOperator();
  for (int i = 0; i < 4; ++i) Report(1, false);
  EXPECT_THAT(kube.Written(), Not(HasSubstr("deployments")));
  EXPECT_THAT(kube.Written(), Not(HasSubstr("archivedUntil\":\"")));
  kube.server.ForgetWrites();
  Report(1, false);
  EXPECT_EQ(kube.Written(), "");
}

TEST_F(ArchiveTest, AForeignDeploymentStaysAndTheCollectionIsReady) {
  const Json foreign = ForeignObject(kube::kDeployments, "orders-archiver", Disguise::kNone);
  ASSERT_EQ(kube.server.Create(kube::kDeployments, foreign).status, 201);
  ASSERT_TRUE(Start(Continuous()));
  EXPECT_TRUE(Says("Archiving", "the archiver does not run"));
  Settle(60);
  EXPECT_TRUE(kube.IsReady("orders"));
  Set("/backup", nullptr);
  Settle();
  EXPECT_EQ(Archiver()["spec"], foreign["spec"]);
}

TEST_F(ArchiveTest, ARejectedTimeIsShownAndCanBeCorrected) {
  Json spec = Continuous();
  spec["restoreFrom"] = {{"location", Json::parse(kLocationText)}, {"time", "2030-01-01 0:00 Z"}};
  kube.StartOperator();
  kube.Make("orders", spec);
  ASSERT_TRUE(Says("Restored", "rebuilding the state"));
  EndJob(JobNamed("orders-restore"), 1, R"({"error": "the nearest valid time is T"})");
  for (const char* type : {"Restored", "Stalled"})
    EXPECT_TRUE(Says(type, "nearest valid time is T"));
  EXPECT_TRUE(Archiver().is_null());
  Set("/restoreFrom/time", "latest");
  Settle();
  EXPECT_THAT(JobNamed("orders-restore").dump(), HasSubstr("--time=latest"));
  EXPECT_THAT(kube.Condition("orders", "Restored"), Not(HasSubstr("nearest")));
}

}  // namespace
}  // namespace etalon::sim
