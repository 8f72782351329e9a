#include "sidecar/exporter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ctime>
#include <map>
#include <string>

namespace etalon::sidecar {
namespace {

using ::testing::HasSubstr;

struct HandClock final : Clock {
  SteadyTime now;
  SteadyTime Now() const override { return now; }
};

class ExporterTest : public ::testing::Test {
 protected:
  ExporterTest() {
    info_.set_shard_name("told");
    info_.set_replica("r-0");
  }
  // The value of etalon_up, and its label `shard`.
  std::pair<double, std::string> Up() {
    const metrics::Families families = exporter_.Families();
    for (const auto& family : families) {
      if (family.name != "etalon_up") continue;
      const auto& sample = family.metric.at(0);
      return {sample.gauge.value, sample.label.at(1).value};
    }
    return {-1, ""};
  }

  HandClock clock_;
  NullLogger log_;
  v1::InfoResponse info_;
  bool away_ = false;
  int asked_ = 0;
  Exporter exporter_{clock_, log_, {.collection = "given", .shard = "", .replica = ""}, [this] {
                       ++asked_;
                       return away_ ? Result<v1::InfoResponse>(DeadlineExceeded("no answer"))
                                    : info_;
                     }};
};

TEST_F(ExporterTest, ExportsTheSecurityState) {
  v1::SecurityInfo security;
  security.set_enabled(true);
  security.set_certificate_not_after(std::time(nullptr) - 60);
  security.set_issuer_not_after(std::time(nullptr) + 86'400);
  security.set_load_error("tls.key: the key does not belong to the certificate");
  security.set_plaintext_calls(3);
  (*security.mutable_rejected_calls())["unauthenticated"] = 4;
  (*security.mutable_rejected_connections())["peer_limit"] = 5;
  Exporter secured(
      clock_, log_, {}, [this] { return info_; }, [&] { return security; });
  std::map<std::string, double> values;  // By name and last label.
  for (const auto& family : secured.Families()) {
    for (const auto& sample : family.metric) {
      values[family.name + " " + sample.label.back().value] =
          sample.gauge.value + sample.counter.value;
    }
  }
  EXPECT_LT(values.at("etalon_certificate_expiry_seconds leaf"), 0);
  EXPECT_GT(values.at("etalon_certificate_expiry_seconds ca"), 0);
  EXPECT_EQ(values.at("etalon_security_files_invalid r-0"), 1);
  EXPECT_EQ(values.at("etalon_plaintext_calls_total r-0"), 3);
  EXPECT_EQ(values.at("etalon_rejected_calls_total unauthenticated"), 4);
  EXPECT_EQ(values.at("etalon_rejected_connections_total peer_limit"), 5);
}

TEST_F(ExporterTest, AsksOnceASecond) {
  EXPECT_EQ(Up().first, 1);
  clock_.now += std::chrono::milliseconds(999);
  EXPECT_EQ(Up().first, 1);
  EXPECT_EQ(exporter_.Status().code, 200);
  EXPECT_EQ(asked_, 1);
  clock_.now += std::chrono::milliseconds(1);
  EXPECT_EQ(Up().first, 1);
  EXPECT_EQ(asked_, 2);
}

TEST_F(ExporterTest, AStorageGoesAndComesBack) {
  away_ = true;
  EXPECT_EQ(Up(), std::pair(0.0, std::string()));
  const metrics::Page page = exporter_.Status();
  EXPECT_EQ(page.code, 503);
  EXPECT_THAT(page.body, HasSubstr("no answer"));
  away_ = false;
  clock_.now += std::chrono::seconds(1);
  EXPECT_EQ(Up(), std::pair(1.0, std::string("told")));
  away_ = true;
  clock_.now += std::chrono::seconds(1);
  EXPECT_EQ(Up(), std::pair(0.0, std::string("told"))) << "the series keeps its labels";
  EXPECT_EQ(exporter_.Families().size(), 1u);
}

}  // namespace
}  // namespace etalon::sidecar
