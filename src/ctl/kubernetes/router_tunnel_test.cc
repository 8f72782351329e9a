#include "ctl/kubernetes/router_tunnel.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>

#include "ctl/kubernetes/testing/fake_kubectl.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::ctl {
namespace {

bool AlwaysResponds(const std::string&) { return true; }

TEST(RouterTunnel, KeepsItsPortWhenTheRouterIsReplaced) {
  const FakeKubectl fake;
  fake.SetRouters({"old"});
  RouterTunnel tunnel(fake.kubectl(), AlwaysResponds);
  EXPECT_EQ(*tunnel.Open(), "127.0.0.1:41234");
  fake.SetRouters({});
  fake.Write("old.gone", "");
  ASSERT_TRUE(BecomesTrue([&] { return fake.Calls("get pods").size() >= 2; }));
  fake.SetRouters({"new"});
  EXPECT_TRUE(BecomesTrue([&] { return !fake.Calls("port-forward pod/new 41234:7100").empty(); }));
  EXPECT_EQ(*tunnel.Open(), "127.0.0.1:41234");
}

TEST(RouterTunnel, LeavesARouterThatStopsResponding) {
  const FakeKubectl fake;
  fake.SetRouters({"a", "b"});
  std::atomic<int> probes = 0;
  RouterTunnel tunnel(
      fake.kubectl(), [&](const std::string&) { return ++probes > 2; },
      std::chrono::milliseconds(1));
  ASSERT_TRUE(tunnel.Open().ok());
  ASSERT_TRUE(BecomesTrue([&] { return probes > 4; }));
  EXPECT_EQ(fake.Calls("port-forward pod/a").size(), 1U);
  EXPECT_EQ(fake.Calls("port-forward pod/b").size(), 1U);
}

TEST(RouterTunnel, TriesTheNextRouterAndExplainsWhyNoneWorks) {
  const FakeKubectl fake;
  RouterTunnel tunnel(fake.kubectl(), AlwaysResponds);
  EXPECT_TRUE(tunnel.Open().status().message().starts_with("no router of orders is running"));
  fake.SetRouters({"a"});
  fake.Write("a.gone", "");
  EXPECT_TRUE(tunnel.Open().status().message().ends_with("pod not found"));
  fake.SetRouters({"a", "b"});
  EXPECT_TRUE(tunnel.Open().ok());
}

}  // namespace
}  // namespace etalon::ctl
