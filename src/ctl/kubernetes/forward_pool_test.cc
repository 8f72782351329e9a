#include "ctl/kubernetes/forward_pool.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "ctl/kubernetes/testing/fake_kubectl.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::ctl {
namespace {

TEST(ForwardPool, OpensAForwardOnceOnLoopback) {
  const FakeKubectl fake;
  ForwardPool pool(fake.kubectl(), 2);
  for (int i = 0; i < 2; ++i) {
    const auto forward = pool.Get("a");
    ASSERT_TRUE(forward.ok()) << forward.status().ToString();
    EXPECT_EQ((*forward)->address(), "127.0.0.1:41234");
  }
  EXPECT_THAT(fake.Calls(), testing::ElementsAre("port-forward pod/a :7100 --address=127.0.0.1"));
}

TEST(ForwardPool, WhenFullClosesTheIdleForwardThatWasUsedLast) {
  const FakeKubectl fake;
  ForwardPool pool(fake.kubectl(), 3);
  const std::weak_ptr<PortForward> a = *pool.Get("a");
  const std::weak_ptr<PortForward> b = *pool.Get("b");
  const std::shared_ptr<PortForward> held = *pool.Get("c");
  ASSERT_TRUE(pool.Get("d").ok());
  EXPECT_FALSE(a.expired());
  EXPECT_TRUE(b.expired());
  EXPECT_EQ(*pool.Get("c"), held);
  EXPECT_TRUE(pool.Get("b").ok());
}

TEST(ForwardPool, ReopensAForwardThatHasEnded) {
  const FakeKubectl fake;
  ForwardPool pool(fake.kubectl(), 2);
  const auto first = *pool.Get("a");
  fake.Write("a.gone", "");
  ASSERT_TRUE(BecomesTrue([&] { return !first->open(); }));
  fake.Remove("a.gone");
  ASSERT_TRUE(BecomesTrue([&] { return pool.Get("a").ok(); }));
  EXPECT_EQ(fake.Calls().size(), 2U);
}

TEST(ForwardPool, RepeatsTheErrorDuringTheBackoff) {
  const FakeKubectl fake;
  ForwardPool pool(fake.kubectl(), 2, std::chrono::hours(1));
  fake.Write("a.gone", "");
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(pool.Get("a").status().message(),
              "kubectl cannot forward a port to a: pod not found");
  const std::weak_ptr<PortForward> b = *pool.Get("b");
  pool.Discard("b", DeadlineExceeded("no response"));
  EXPECT_TRUE(b.expired());
  EXPECT_EQ(pool.Get("b").status().message(), "no response");
  EXPECT_EQ(fake.Calls().size(), 2U);
}

}  // namespace
}  // namespace etalon::ctl
