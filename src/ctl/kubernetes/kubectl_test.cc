#include "ctl/kubernetes/kubectl.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ctl/kubernetes/testing/fake_kubectl.h"

namespace etalon::ctl {
namespace {

TEST(Kubectl, PassesTheSelectionToEveryCommand) {
  const FakeKubectl fake;
  const Kubectl kubectl = fake.kubectl({"orders", "shop", "prod", "/config"});
  ASSERT_TRUE(kubectl.ListPods(/*only_routers=*/true).ok());
  ASSERT_TRUE(kubectl.Scale(4).ok());
  EXPECT_THAT(
      fake.Calls(),
      testing::ElementsAre(
          "get pods --selector=etalon.dev/collection=orders,app.kubernetes.io/component=router "
          "--output=json --namespace=shop --context=prod --kubeconfig=/config",
          "scale shardedcollections.sharding.etalon.dev/orders --replicas=4 --namespace=shop "
          "--context=prod --kubeconfig=/config"));
}

TEST(Kubectl, RejectsInvalidCollectionNames) {
  for (const char* name : {"", "a,b=c", "a/b", "Orders"})
    EXPECT_EQ(Kubectl::For({name}).status().code(), Code::kInvalidArgument) << name;
}

TEST(Kubectl, ErrorsCarryItsMessage) {
  const FakeKubectl fake;
  fake.Write("error", "Error from server (Forbidden): pods is forbidden\n");
  EXPECT_EQ(fake.kubectl().ListPods().status().ToString(),
            "PERMISSION_DENIED: kubectl cannot list the pods of orders: Error from server "
            "(Forbidden): pods is forbidden");
  fake.Write("error", "error: context \"x\" does not exist\n");
  EXPECT_THAT(fake.kubectl().GetCollection().status().message(),
              testing::EndsWith("context \"x\" does not exist"));
}

TEST(Kubectl, TellsAnAbsentSecretFromAForbiddenOne) {
  const FakeKubectl fake;
  fake.Write("output", R"({"data": {"username": "YXBw"}})");
  EXPECT_THAT(*fake.kubectl().GetSecretData("orders-user-app"),
              testing::ElementsAre(testing::Pair("username", "YXBw")));
  EXPECT_THAT(fake.Calls(),
              testing::ElementsAre("get secret/orders-user-app --ignore-not-found --output=json"));
  fake.Write("output", "");
  EXPECT_EQ(fake.kubectl().GetSecretData("orders-user-app").status().code(), Code::kNotFound);
  fake.Write("error", "Error from server (Forbidden): secrets \"orders-user-app\" is forbidden\n");
  EXPECT_EQ(fake.kubectl().GetSecretData("orders-user-app").status().code(),
            Code::kPermissionDenied);
}

TEST(Kubectl, ReportsOutputThatIsNotJson) {
  const FakeKubectl fake;
  fake.Write("output", "<html>");
  EXPECT_EQ(fake.kubectl().GetCollection().status().code(), Code::kInternal);
}

}  // namespace
}  // namespace etalon::ctl
