#include "ctl/login.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "ctl/secret_files.h"
#include "security/testing/test_realm.h"

namespace etalon::ctl {
namespace {

using ::testing::HasSubstr;

class LoginTest : public ::testing::Test {
 protected:
  // Within a test, only a failure makes the login read the Secret again.
  Login Open(SecretUse use, Duration poll_interval = std::chrono::hours(1)) {
    const auto read = [this] {
      ++reads_;
      return files_;
    };
    return Login({"orders-user-app", read, poll_interval}, use);
  }
  void SetPassword(const std::string& password) {
    files_ = FilesOfCredentials(*realm_.WithPassword("app", password));
  }

  const Status rejection_{Code::kUnauthenticated, Reason::kNone, "rejected"};
  const security::TestRealm realm_;
  Result<security::Files> files_ = NotFound("it does not exist");
  int reads_ = 0;
};

TEST(SecretUseFor, FollowsTheConditionSecure) {
  const auto use = [](const char* status, const char* reason) {
    return SecretUseFor({{"conditions",
                          {{{"type", "Ready"}, {"status", "True"}},
                           {{"type", "Secure"}, {"status", status}, {"reason", reason}}}}});
  };
  EXPECT_EQ(SecretUseFor(nlohmann::json::object()), SecretUse::kAfterRejection);
  EXPECT_EQ(use("False", "Plaintext"), SecretUse::kAfterRejection);
  EXPECT_EQ(use("False", "Disabling"), SecretUse::kAfterRejection);
  EXPECT_EQ(use("False", "Enabling"), SecretUse::kIfReadable);
  EXPECT_EQ(use("False", "PlaintextClientsAllowed"), SecretUse::kIfReadable);
  EXPECT_EQ(use("Unknown", "Paused"), SecretUse::kIfReadable);
  EXPECT_EQ(use("True", "Rotating"), SecretUse::kAlways);
}

TEST_F(LoginTest, ReadsNoSecretUntilPlaintextIsRejected) {
  SetPassword("first");
  Login login = Open(SecretUse::kAfterRejection);
  EXPECT_EQ(*login.Current(), nullptr);
  EXPECT_EQ(reads_, 0);
  ASSERT_TRUE(login.Recheck(nullptr));
  EXPECT_EQ((*login.Current())->password, "first");
  login.SetUse(SecretUse::kAfterRejection);
  EXPECT_EQ(*login.Current(), nullptr);
}

TEST_F(LoginTest, AnUnreadableSecretMeansPlaintextOnlyWhileThatMayWork) {
  Login login = Open(SecretUse::kIfReadable);
  EXPECT_EQ(*login.Current(), nullptr);
  EXPECT_FALSE(login.Recheck(nullptr));
  EXPECT_THAT(login.Explain(rejection_).message(),
              HasSubstr("orders-user-app: it does not exist; pass --secret DIR"));
  login.SetUse(SecretUse::kAlways);
  EXPECT_EQ(login.Current().status().ToString(),
            "UNAUTHENTICATED: cannot use the Secret orders-user-app: it does not exist");
}

TEST_F(LoginTest, FollowsARotationAfterAFailure) {
  SetPassword("first");
  Login login = Open(SecretUse::kAlways);
  const security::SharedCredentials first = *login.Current();
  EXPECT_FALSE(login.Recheck(first));
  SetPassword("second");
  EXPECT_EQ(*login.Current(), first);
  EXPECT_TRUE(login.Recheck(first));
  EXPECT_EQ((*login.Current())->password, "second");
  EXPECT_EQ(login.Explain(rejection_).message(),
            "rejected; the credentials are from the Secret orders-user-app");
}

TEST_F(LoginTest, PollsAndKeepsTheLastGoodVersion) {
  SetPassword("first");
  Login login = Open(SecretUse::kAlways, /*poll_interval=*/{});
  const security::SharedCredentials first = *login.Current();
  (*files_)["ca.crt"].resize(100);
  EXPECT_EQ(*login.Current(), first);
  EXPECT_THAT(login.Explain(rejection_).message(), HasSubstr("ca.crt"));
  SetPassword("second");
  EXPECT_EQ((*login.Current())->password, "second");
}

TEST_F(LoginTest, LeavesOtherErrorsUnchanged) {
  EXPECT_EQ(Open(SecretUse::kAlways).Explain(NotFound("no record")).message(), "no record");
}

}  // namespace
}  // namespace etalon::ctl
