#include "ctl/secret_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "security/testing/test_realm.h"

namespace etalon::ctl {
namespace {

TEST(RoutersOfSecret, AcceptsWhatEditorsSave) {
  for (const char* text : {"a:1,[::1]:2", "\xEF\xBB\xBF a:1, [::1]:2\r\n", "a:1\r\n[::1]:2,\n\n"})
    EXPECT_THAT(*RoutersOfSecret({{"address", text}}), ::testing::ElementsAre("a:1", "[::1]:2"));
  EXPECT_EQ(RoutersOfSecret({{"address", "\r\n"}}).status().message(), "the file address is empty");
  EXPECT_EQ(RoutersOfSecret({}).status().message(), "the file address is missing");
}

TEST(RoutersOfSecret, AddsTheServiceAddress) {
  EXPECT_THAT(*RoutersOfSecret({{"address", "a:1"}, {"service-address", "b:2\r\n"}}),
              ::testing::ElementsAre("a:1", "b:2"));
}

TEST(SecretNameOf, RejectsNamesThatWouldSelectAnotherObject) {
  EXPECT_EQ(*SecretNameOf("orders", "app-2"), "orders-user-app-2");
  for (const char* user : {"", "../orders-ca", "a,b", "Admin"})
    EXPECT_EQ(SecretNameOf("orders", user).status().code(), Code::kInvalidArgument) << user;
}

TEST(FilesOfCredentials, ParseToTheSameCredentials) {
  const security::TestRealm realm;
  for (const auto& credentials :
       {realm.WithPassword("app", "a b:c"), realm.With(realm.Leaf(security::Role::kUser, "job"))}) {
    const auto parsed = security::ParseClientCredentials(FilesOfCredentials(*credentials));
    ASSERT_TRUE(parsed.ok()) << parsed.status().ToString();
    EXPECT_TRUE(*parsed == *credentials);
  }
}

}  // namespace
}  // namespace etalon::ctl
