#include "common/deployment.h"

#include <gtest/gtest.h>

namespace etalon {
namespace {

TEST(Deployment, IdsNeverChange) {
  // Published test vectors of 64-bit FNV-1a.
  EXPECT_EQ(DeploymentNamed("a").value(), 0xaf63dc4c8601ec8cu);
  EXPECT_EQ(DeploymentNamed("foobar").value(), 0x85944171f73967e8u);
}

TEST(Deployment, AnUnstatedDeploymentMatchesEveryOther) {
  EXPECT_TRUE(AreDifferentDeployments(DeploymentNamed("shop"), DeploymentNamed("staging")));
  EXPECT_FALSE(AreDifferentDeployments(DeploymentNamed("shop"), DeploymentNamed("shop")));
  EXPECT_FALSE(AreDifferentDeployments(DeploymentNamed("shop"), DeploymentNamed("")));
  EXPECT_FALSE(AreDifferentDeployments(DeploymentNamed(""), DeploymentNamed("shop")));
}

TEST(Deployment, NamespaceOfADnsName) {
  EXPECT_EQ(NamespaceOfDnsName("o-shard-0-1.o-storages.shop.svc.cluster.local:7100"), "shop");
  EXPECT_EQ(NamespaceOfDnsName("o-shard-0-1.o-storages.svc.svc.cluster.local:7100"), "svc");
  EXPECT_EQ(NamespaceOfDnsName("o-shard-0-1.o-storages.shop.svc.svc.example:7100"), "shop");
  EXPECT_EQ(NamespaceOfDnsName("127.0.0.1:7100"), "");
  EXPECT_EQ(NamespaceOfDnsName("[::1]:7100"), "");
}

TEST(Deployment, NamespaceOfAPod) {
  EXPECT_EQ(NamespaceOfResolvConf("# search old.svc.cluster.local\n"
                                  "nameserver 10.96.0.10\n"
                                  "search shop.svc.k8s.example svc.k8s.example k8s.example\n"
                                  "options ndots:5\n"),
            "shop");
  EXPECT_EQ(NamespaceOfResolvConf("search example.org other.svc.cluster.local\n"), "");
  EXPECT_EQ(NamespaceOfResolvConf("search\nnameserver 10.96.0.10"), "");
}

}  // namespace
}  // namespace etalon
