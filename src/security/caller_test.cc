#include "security/caller.h"

#include <gtest/gtest.h>

#include <string>

#include "security/crypto.h"
#include "security/testing/test_realm.h"

namespace etalon::security {
namespace {

class AuthenticateTest : public ::testing::Test {
 protected:
  static Evidence Login(const std::string& pair) {
    return {.tls = true, .authorization = "Basic " + Base64Encode(pair)};
  }
  static Evidence Showing(const KeyPair& leaf) { return {true, leaf.certificate}; }
  // The caller's description, or the error.
  std::string Who(const Evidence& evidence) const {
    const Result<Caller> caller = Authenticate(config_, evidence);
    return caller.ok() ? Describe(*caller) : std::string(CodeName(caller.status().code()));
  }

  const TestRealm realm_;
  ServerConfig config_ =
      ParseServerConfig(realm_.ServerFiles(Role::kRouter, ""), Role::kRouter, "r").value();
};

TEST_F(AuthenticateTest, AcceptsBothPasswordsOfARotation) {
  const Grants grants{.read = {"a"}};
  config_.policy.users["app"] = {grants, {Sha256Hex("old"), Sha256Hex("n:ew")}};
  EXPECT_EQ(Authenticate(config_, Login("app:old"))->grants, grants);
  EXPECT_EQ(Who(Login("app:n:ew")), "user app");
  for (const char* pair : {"app:", "app", ":old", "App:old", "app:old ", "other:old"}) {
    EXPECT_EQ(Who(Login(pair)), "UNAUTHENTICATED") << pair;
  }
  EXPECT_EQ(Who({.tls = true, .authorization = "Bearer old"}), "UNAUTHENTICATED");
  EXPECT_EQ(Authenticate(config_, Login("app:x")).status().message(),
            Authenticate(config_, Login("other:x")).status().message());
}

TEST_F(AuthenticateTest, NeverLogsWhatCouldBeAPassword) {
  config_.policy.users["app"] = {};
  EXPECT_EQ(ClaimedIdentity(config_, Login("app:secret")), "user app");
  EXPECT_EQ(ClaimedIdentity(config_, Login("secret:app")), "unknown user");
}

TEST_F(AuthenticateTest, IgnoresAPasswordInPlaintext) {
  config_.policy.users["app"] = {{.admin = true}, {Sha256Hex("p")}};
  Evidence plaintext = Login("app:p");
  plaintext.tls = false;
  EXPECT_EQ(Authenticate(config_, plaintext).value(), Caller());
  config_.policy.accept_plaintext_clients = true;
  EXPECT_EQ(Authenticate(config_, plaintext).value(), Caller{Caller::Kind::kPlaintextClient});
  config_.policy.accept_plaintext = true;
  EXPECT_EQ(Authenticate(config_, plaintext).value(), Caller{Caller::Kind::kUnrestricted});
  EXPECT_EQ(Authenticate(config_, {.tls = true}).value(), Caller());
}

TEST_F(AuthenticateTest, TakesRoleAndNameFromTheCertificate) {
  EXPECT_EQ(Who(Showing(realm_.Leaf(Role::kStorage, "s-0"))), "storage s-0");
  EXPECT_EQ(Who(Showing(realm_.Leaf(Role::kOperator))), "operator");
  EXPECT_EQ(Who(Showing(TestRealm().Leaf(Role::kOperator))), "UNAUTHENTICATED");
  EXPECT_EQ(Who(Showing(realm_.Leaf({"other.test", Role::kOperator}, TestRealm::Current()))),
            "UNAUTHENTICATED");
  EXPECT_EQ(Who(Showing(realm_.authority())), "UNAUTHENTICATED");
}

TEST_F(AuthenticateTest, AcceptsOnlyTheCurrentKeysOfACertificateUser) {
  const KeyPair leaf = realm_.Leaf(Role::kUser, "app");
  EXPECT_EQ(Who(Showing(leaf)), "UNAUTHENTICATED");
  User& user = config_.policy.users["app"];
  EXPECT_EQ(Who(Showing(leaf)), "UNAUTHENTICATED");
  user.certificate = true;
  EXPECT_EQ(Who(Showing(leaf)), "user app");
  user.key_digests = {ParseCertificates(leaf.certificate)->front().key_digest};
  EXPECT_EQ(Who(Showing(leaf)), "user app");
  EXPECT_EQ(Who(Showing(realm_.Leaf(Role::kUser, "app"))), "UNAUTHENTICATED");
}

}  // namespace
}  // namespace etalon::security
