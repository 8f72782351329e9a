// Scans of several pages through routers: a page is known to the replica that served the one before
// it, and to nobody else.
#include <gtest/gtest.h>

#include "sim/cluster/cluster.h"

namespace etalon::sim {
namespace {

using std::chrono::seconds;

constexpr int kRecords = 7;

v1::ClientRequest Request(const std::string& customer, const std::string& function, v1::Mode mode,
                          const google::protobuf::Message& args) {
  v1::ClientRequest request;
  v1::ClientCall& call = *request.mutable_call();
  call.mutable_target()->set_string_key(customer);
  call.set_mode(mode);
  call.set_function(function);
  call.set_args(args.SerializeAsString());
  return request;
}

class Scans : public ::testing::TestWithParam<v1::Mode> {};

TEST_P(Scans, OfSeveralPagesFinish) {
  SimWorld world(23);
  Cluster cluster(world, {});
  ASSERT_TRUE(cluster.Form(seconds(30)));
  std::vector<std::string> customers;
  for (int c = 0; c < 12; ++c) customers.push_back("customer-" + std::to_string(c));
  for (const std::string& customer : customers) {
    for (int r = 0; r < kRecords; ++r) {
      v1::PutArgs put;
      put.set_space("accounts");
      put.set_key("account-" + std::to_string(r));
      const auto answer = cluster.AskRouter(cluster.AnyRouter(),
                                            Request(customer, "put", v1::MODE_RW, put), seconds(5));
      ASSERT_TRUE(answer && answer->call().status().code() == 0);
    }
  }
  world.RunFor(seconds(1));  // followers have them too
  for (const std::string& customer : customers) {
    v1::ScanArgs scan;
    scan.set_space("accounts");
    scan.set_limit(2);
    int records = 0;
    do {
      const auto answer = cluster.AskRouter(
          cluster.AnyRouter(), Request(customer, "scan", GetParam(), scan), seconds(5));
      ASSERT_TRUE(answer);
      ASSERT_EQ(answer->call().status().code(), 0u)
          << customer << " after " << records << ": " << answer->call().status().message();
      v1::ScanResult page;
      ASSERT_TRUE(page.ParseFromString(answer->call().result()));
      records += page.records_size();
      scan.set_cursor(page.cursor());
    } while (!scan.cursor().empty());
    EXPECT_EQ(records, kRecords) << customer;
  }
}

INSTANTIATE_TEST_SUITE_P(InMode, Scans,
                         ::testing::Values(v1::MODE_RW, v1::MODE_RO, v1::MODE_RE, v1::MODE_BRO,
                                           v1::MODE_BRE),
                         [](const auto& test) { return v1::Mode_Name(test.param); });

}  // namespace
}  // namespace etalon::sim
