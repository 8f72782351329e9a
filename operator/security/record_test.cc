#include "operator/security/record.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

namespace etalon::controller {
namespace {

TEST(SecurityRecord, Format1KeepsOpeningAndANewerOneIsRejected) {
  auto stored = nlohmann::json::parse(std::ifstream(ETALON_FIXTURES "/security-state-1.json"));
  const SecurityRecord record = ParseRecord({{"state.json", stored.dump()}}).value();
  EXPECT_EQ(record.level, TlsLevel::kRequire);
  EXPECT_EQ(record.Signer()->pair.key, "a key");
  EXPECT_EQ(record.users.at("admin").current.secret, "a password");
  EXPECT_EQ(record.users.at("admin").retired.at(0).kind, Authentication::kCertificate);
  EXPECT_EQ(SerializeRecord(record).at("state.json"), stored.dump());

  stored["format"] = 2;
  EXPECT_THAT(ParseRecord({{"state.json", stored.dump()}}).status().message(),
              ::testing::HasSubstr("newer operator"));
}

TEST(SecurityRecord, KeepsAWatchGrant) {
  const auto stored =
      nlohmann::json::parse(std::ifstream(ETALON_FIXTURES "/security-state-1.json"));
  SecurityRecord record = ParseRecord({{"state.json", stored.dump()}}).value();
  record.users.at("admin").spec.watch = {"orders"};
  EXPECT_THAT(ParseRecord(SerializeRecord(record)).value().users.at("admin").spec.watch,
              ::testing::ElementsAre("orders"));
}

}  // namespace
}  // namespace etalon::controller
