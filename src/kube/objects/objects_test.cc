#include "kube/objects/objects.h"

#include <gtest/gtest.h>

namespace etalon::kube {
namespace {

using nlohmann::json;

json PodJson() {
  return json::parse(R"({
    "metadata": {
      "namespace": "shop", "name": "orders-0", "uid": "u1", "resourceVersion": "17",
      "generation": 3, "deletionTimestamp": "2026-12-17T14:40:28Z",
      "labels": {"app": "orders"},
      "annotations": {"a": "b", "kubectl.kubernetes.io/last-applied-configuration": "{}"},
      "ownerReferences": [{"uid": "other"}, {"uid": "set", "controller": true}]},
    "spec": {
      "nodeName": "n1",
      "initContainers": [{"name": "setup", "image": "i"},
                         {"name": "sidecar", "image": "s:1", "restartPolicy": "Always"}],
      "containers": [{"name": "storage", "image": "e:1"}]},
    "status": {
      "phase": "Running", "podIP": "10.0.0.1",
      "conditions": [{"type": "Ready", "status": "True"},
                     {"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
                      "message": "no node is large enough"}],
      "initContainerStatuses": [
        {"name": "setup", "state": {"terminated": {"exitCode": 0}}},
        {"name": "sidecar", "ready": true, "state": {"running": {}},
         "lastState": {"terminated": {"exitCode": 137, "reason": "OOMKilled"}}}],
      "containerStatuses": [
        {"name": "storage", "ready": false, "restartCount": 4,
         "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 40s"}},
         "lastState": {"terminated": {"exitCode": 2, "reason": "Error", "message": "no disk"}}}]}
  })");
}

TEST(ObjectsTest, Pod) {
  const Result<Pod> pod = Decode<Pod>(PodJson());
  ASSERT_TRUE(pod.ok()) << pod.status().ToString();
  EXPECT_EQ(pod->meta.key(), (ObjectKey{"shop", "orders-0"}));
  EXPECT_EQ(pod->meta.uid + pod->meta.resource_version, "u117");
  EXPECT_EQ(pod->meta.generation, 3);
  EXPECT_EQ(pod->meta.owner_uid, "set");
  EXPECT_TRUE(pod->meta.deleting);
  EXPECT_EQ(pod->meta.Label("app"), "orders");
  EXPECT_EQ(pod->meta.Label("none"), "");
  EXPECT_EQ(pod->meta.annotations.size(), 1u) << "kubectl's copy of the object is not kept";
  EXPECT_EQ(pod->node + pod->ip + pod->phase, "n110.0.0.1Running");
  EXPECT_TRUE(pod->ready);
  EXPECT_EQ(pod->unschedulable, "no node is large enough");

  ASSERT_EQ(pod->containers.size(), 2u) << "the init container that ends is none of them";
  const Container* storage = pod->Find("storage");
  ASSERT_NE(storage, nullptr);
  EXPECT_EQ(storage->image, "e:1");
  EXPECT_EQ(storage->restarts, 4);
  EXPECT_EQ(storage->waiting, "CrashLoopBackOff: back-off 40s");
  EXPECT_FALSE(storage->running || storage->ready);
  EXPECT_EQ(storage->last_end->message, "no disk");
  EXPECT_EQ(pod->Find("sidecar")->last_end->exit_code, 137);
  EXPECT_TRUE(pod->Find("sidecar")->running);
  EXPECT_EQ(pod->Find("setup"), nullptr);
}

TEST(ObjectsTest, AbsentAndNullAreDefaults) {
  const json least = {{"metadata", {{"name", "a"}, {"labels", nullptr}}}, {"spec", nullptr}};
  EXPECT_EQ(Decode<Pod>(least)->containers.size(), 0u);
  EXPECT_EQ(Decode<StatefulSet>(least)->replicas, 0);
  EXPECT_EQ(Decode<Deployment>(least)->updated, 0);
  EXPECT_TRUE(Decode<ConfigMap>(least)->data.empty());
  EXPECT_EQ(Decode<Claim>(least)->resizing, "");
  EXPECT_FALSE(Decode<Node>(least)->ready);
  EXPECT_EQ(Decode<Other>(least)->meta.name, "a");
  EXPECT_EQ(Decode<Collection>(least)->spec.Text(), "{}");
}

TEST(ObjectsTest, WrongTypesAreNamed) {
  const auto fault = [](const char* at, const json& value) {
    json pod = PodJson();
    pod[json::json_pointer(at)] = value;
    return Decode<Pod>(pod).status().message();
  };
  EXPECT_EQ(fault("/status/containerStatuses/0/restartCount", "4"),
            "Pod shop/orders-0: status.containerStatuses.0.restartCount is string, not an integer "
            "in the allowed range");
  EXPECT_EQ(fault("/status/containerStatuses/0/restartCount", 1LL << 40),
            "Pod shop/orders-0: status.containerStatuses.0.restartCount is number, not an integer "
            "in the allowed range");
  EXPECT_EQ(fault("/spec", "x"), "Pod shop/orders-0: spec is string, not an object");
  EXPECT_EQ(fault("/spec/containers", json::object()),
            "Pod shop/orders-0: spec.containers is object, not a list");
  EXPECT_EQ(fault("/metadata/labels/app", 1),
            "Pod shop/orders-0: metadata.labels.app is number, not a string");
  EXPECT_EQ(
      fault("/metadata/generation", UINT64_MAX),
      "Pod shop/orders-0: metadata.generation is number, not an integer in the allowed range");
  EXPECT_EQ(fault("/metadata/name", ""), "Pod shop/: it has no metadata.name");
  EXPECT_EQ(Decode<Pod>(json(5)).status().message(), "Pod : it is number, not an object");
}

TEST(ObjectsTest, OthersThatTheOperatorLooksAt) {
  json set = {{"metadata", {{"name", "s"}}},
              {"spec", {{"replicas", 3}, {"volumeClaimTemplates", json::array()}}},
              {"status", {{"observedGeneration", 2}, {"updateRevision", "s-7"}}}};
  for (const char* size : {"10Gi", "1Gi"}) {
    set["spec"]["volumeClaimTemplates"].push_back(
        {{"spec", {{"resources", {{"requests", {{"storage", size}}}}}}}});
  }
  EXPECT_EQ(Decode<StatefulSet>(set)->claim.storage, "10Gi");
  EXPECT_EQ(Decode<StatefulSet>(set)->update_revision, "s-7");

  const json claim = json::parse(R"({"metadata": {"name": "c"},
      "spec": {"resources": {"requests": {"storage": "20Gi"}}},
      "status": {"phase": "Bound", "capacity": {"storage": "10Gi"}, "conditions": [
        {"type": "ControllerResizeError", "status": "True", "message": "quota"},
        {"type": "FileSystemResizePending", "status": "True"}]}})");
  EXPECT_EQ(Decode<Claim>(claim)->request.storage + Decode<Claim>(claim)->capacity, "20Gi10Gi");
  EXPECT_EQ(Decode<Claim>(claim)->resizing, "ControllerResizeError: quota");

  const json map = {{"metadata", {{"name", "m"}}}, {"data", {{"a", "1"}, {"b", "2"}}}};
  EXPECT_EQ(Decode<ConfigMap>(map)->data.at("b").Text(), "2");
}

}  // namespace
}  // namespace etalon::kube
