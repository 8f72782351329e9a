#include "security/credentials.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "env/posix/testing/temp_dir.h"
#include "security/testing/test_realm.h"

namespace etalon::security {
namespace {

using ::testing::HasSubstr;

std::string AsSavedOnWindows(const std::string& text) {
  std::string saved = "\xEF\xBB\xBF";
  for (const char c : text) saved += c == '\n' ? std::string("\r\n") : std::string(1, c);
  return saved + "\r\n";
}

TEST(ServerConfig, RoundTripsThePolicyInFilesAsPeopleSaveThem) {
  const TestRealm realm;
  const Policy policy{
      true, true, false, {{"app", {{false, {"a"}, {"*"}, {"b"}}, {"1"}, true, {"2"}}}}};
  Files files = realm.ServerFiles(Role::kStorage, "s-0", policy);
  const ServerConfig clean = ParseServerConfig(files, Role::kStorage, "s-0").value();
  EXPECT_EQ(clean.policy, policy);
  for (auto& [name, contents] : files) contents = AsSavedOnWindows(contents);
  const Result<ServerConfig> saved = ParseServerConfig(files, Role::kStorage, "s-0");
  ASSERT_TRUE(saved.ok()) << saved.status().ToString();
  EXPECT_EQ(saved->policy, policy);
  EXPECT_EQ(saved->credentials.certificate, clean.credentials.certificate);
  EXPECT_EQ(saved->credentials.trust, clean.credentials.trust);
}

TEST(ServerConfig, PrefersTheFilesOfItsReplica) {
  const TestRealm realm;
  Files files = realm.ServerFiles(Role::kStorage, "");
  const KeyPair own = realm.Leaf(Role::kStorage, "s-1");
  files["s-1.crt"] = own.certificate;
  files["s-1.key"] = own.key;
  EXPECT_EQ(ParseServerConfig(files, Role::kStorage, "s-1")->identity.name, "s-1");
  EXPECT_EQ(ParseServerConfig(files, Role::kStorage, "s-2")->identity.name, "");
}

TEST(ServerConfig, NamesTheFileAndTheCause) {
  const TestRealm realm, foreign;
  const Files good = realm.ServerFiles(Role::kStorage, "s-0");
  const auto error_with = [&good](const std::string& name, const std::string& contents) {
    Files files = good;
    files[name] = contents;
    return ParseServerConfig(files, Role::kStorage, "s-0").status().message();
  };
  EXPECT_THAT(error_with("ca.crt", ""), HasSubstr("ca.crt"));
  EXPECT_THAT(error_with("ca.crt", foreign.authority().certificate),
              HasSubstr("tls.crt: the certificate cannot be verified"));
  EXPECT_THAT(error_with("tls.key", foreign.authority().key),
              HasSubstr("tls.key: the key does not belong"));
  EXPECT_THAT(error_with("security.json", "{"), HasSubstr("security.json: the JSON is invalid"));
  for (const char* json : {"[]", R"({"dialTls": "no"})", R"({"users": []})",
                           R"({"users": {"a": {"read": "*"}}})", R"({"users": {"a": 1}})"}) {
    EXPECT_THAT(error_with("security.json", json), HasSubstr("wrong type")) << json;
  }
  EXPECT_THAT(ParseServerConfig(good, Role::kStorage, "s-1").status().message(),
              HasSubstr("not for the storage s-1"));
  EXPECT_THAT(ParseServerConfig(good, Role::kRouter, "s-0").status().message(),
              HasSubstr("not for the router"));
}

TEST(Policy, IsStrictByDefaultAndIgnoresUnknownKeys) {
  EXPECT_EQ(ParsePolicy(R"({"later": 1})").value(), (Policy{false, false, true, {}}));
}

TEST(Policy, SurvivesDeepNesting) {
  const std::string deep = std::string(200'000, '[') + std::string(200'000, ']');
  EXPECT_TRUE(ParsePolicy(R"({"users": {"app": {"later": )" + deep + "}}}").ok());
  EXPECT_EQ(ParsePolicy(R"({"users": )" + deep + "}").status().code(), Code::kInvalidArgument);
}

TEST(ClientCredentials, ComeFromEitherKindOfSecret) {
  const TestRealm realm;
  Files files = {{"ca.crt", realm.authority().certificate},
                 {"server-name", "router.orders.test.etalon.internal\n"},
                 {"username", AsSavedOnWindows("app")}};
  EXPECT_THAT(ParseClientCredentials(files).status().message(), HasSubstr("neither"));
  const KeyPair leaf = realm.Leaf(Role::kUser, "app");
  files["tls.crt"] = leaf.certificate;
  files["tls.key"] = leaf.key;
  EXPECT_EQ(ParseClientCredentials(files).value(), *realm.With(leaf));
  files["password"] = " \n";
  EXPECT_THAT(ParseClientCredentials(files).status().message(), HasSubstr("password is empty"));
  files["password"] = "p w\n";
  EXPECT_EQ(ParseClientCredentials(files).value(), *realm.WithPassword("app", "p w"));
}

TEST(ReadFiles, ReadsAVolumeAsTheKubeletWritesIt) {
  const TempDir dir;
  WriteFiles(dir.path() + "/..2030_01_01", {{"ca.crt", "text"}, {"empty", ""}});
  std::filesystem::create_directory_symlink("..2030_01_01", dir.path() + "/..data");
  for (const std::string name : {"ca.crt", "empty", "dangling"}) {
    std::filesystem::create_symlink("..data/" + name, dir.path() + "/" + name);
  }
  EXPECT_EQ(ReadFiles(dir.path()).value(), (Files{{"ca.crt", "text"}, {"empty", ""}}));

  WriteFiles(dir.path(), {{"huge", std::string(5u << 20, 'x')}});
  EXPECT_THAT(ReadFiles(dir.path()).status().message(), HasSubstr("4 MiB"));
  EXPECT_THAT(ReadFiles(dir.path() + "/absent").status().message(), HasSubstr("No such file"));
}

}  // namespace
}  // namespace etalon::security
