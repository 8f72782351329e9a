#include "common/address.h"

#include <gtest/gtest.h>

#include <string>

namespace etalon {
namespace {

TEST(Address, JoinAndSplitAreInverse) {
  const struct {
    std::string host;
    std::uint16_t port;
    std::string address;
  } cases[] = {{"127.0.0.1", 0, "127.0.0.1:0"},
               {"orders.shop.svc", 65535, "orders.shop.svc:65535"},
               {"::", 9400, "[::]:9400"},
               {"fd00:10:244::5", 7100, "[fd00:10:244::5]:7100"},
               {"fe80::1%eth0", 1, "[fe80::1%eth0]:1"}};
  for (const auto& one : cases) {
    EXPECT_EQ(JoinHostPort(one.host, one.port), one.address);
    const Result<HostPort> split = SplitHostPort(one.address);
    ASSERT_TRUE(split.ok()) << one.address;
    EXPECT_EQ(split->host, one.host);
    EXPECT_EQ(split->port, one.port);
  }
}

TEST(Address, IncompleteAndAmbiguousAddressesAreRejected) {
  for (const char* address :
       {"", "7100", ":7100", "host:", "host:65536", "host:-1", "host:80s", "::1", "::1:7100",
        "[::1]", "[::1]7100", "[::1:7100", "[]:7100", "[:7100", "[[::1]]:7100"}) {
    EXPECT_EQ(SplitHostPort(address).status().code(), Code::kInvalidArgument) << address;
  }
}

}  // namespace
}  // namespace etalon
