// spec.security on the local platform. The conformance suite covers logins and rotations.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "security/testing/test_realm.h"
#include "tests/collection/load.h"

namespace etalon::e2e {
namespace {

// A step can wait for a rolling restart and for streams to be replaced.
constexpr std::chrono::seconds kSecurityStep{120};

bool AwaitSecureReason(const Collection& collection, const std::string& reason) {
  return collection.Await(
      "Secure has the reason " + reason,
      [&] {
        auto conditions = collection.Conditions();
        return conditions["Secure"].reason == reason && conditions["Ready"].status == "True";
      },
      kSecurityStep);
}

TEST(Security, TurnsOnAndOffUnderLoad) {
  Collection collection(Settings{.children_end = false});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  Load load(collection, {.writers = 2, .try_other_routers = true});
  load.Start();

  collection.Change([](Settings* s) { s->more = "  security: {allowPlaintextClients: true}\n"; });
  ASSERT_TRUE(collection.Await("the first step has begun", [&] {
    return collection.Conditions()["Secure"].message.starts_with("step 1");
  }));
  collection.KillOperator();
  ASSERT_NO_FATAL_FAILURE(collection.StartOperator());
  ASSERT_TRUE(AwaitSecureReason(collection, "PlaintextClientsAllowed"));
  EXPECT_EQ(collection.storage("t-shard-0-0").Info(kCallDeadline).status().code(),
            Code::kUnauthenticated);
  load.AwaitProgress(10);

  collection.Change([](Settings* s) { s->more = ""; });
  ASSERT_TRUE(AwaitSecureReason(collection, "Plaintext"));
  EXPECT_TRUE(std::filesystem::is_empty(collection.dir() + "/secrets"));
  load.AwaitProgress(10);
  load.Stop();
  load.ExpectNoFailure();
  load.ExpectAllStored();
}

TEST(Security, RecoversFromExpiredCertificates) {
  Collection collection(
      Settings{.routers = 1,
               .more = "  security: {certificateLifetimeSeconds: 30, caLifetimeSeconds: 30}\n",
               .children_end = false});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  const std::vector<std::string> get = {"get", "accounts", "alice", "key"};
  ASSERT_EQ(collection.Ctl({"put", "accounts", "alice", "key", "kept"}).code, 0);
  collection.StopOperator();
  ASSERT_TRUE(collection.Await("the certificates have expired",
                               [&] { return collection.Ctl(get).code != 0; }));
  collection.Signal(collection.Find("t-shard-0-0"), SIGKILL);

  ASSERT_NO_FATAL_FAILURE(collection.Start());
  collection.Await("the record is read",
                   [&] { return collection.Ctl(get).text.starts_with("kept"); });
}

TEST(Security, TrustsAnIntermediateCaWithoutItsRoot) {
  Collection collection(Settings{
      .routers = 1,
      .more = "  security: {secrets: {storage: storage, router: router, operator: operator}}\n"});
  const security::TestRealm root, realm("t.local");
  const std::string issuer =
      security::AsIntermediate(realm.authority(), root.authority()).certificate;
  const std::filesystem::path secrets = collection.dir() + "/secrets";
  for (const auto role :
       {security::Role::kStorage, security::Role::kRouter, security::Role::kOperator}) {
    const security::KeyPair leaf = realm.Leaf(role);
    security::WriteFiles(
        secrets / security::RoleName(role),
        {{"ca.crt", issuer}, {"tls.crt", leaf.certificate + issuer}, {"tls.key", leaf.key}});
  }
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  ASSERT_TRUE(AwaitSecureReason(collection, "Secured"));
  EXPECT_EQ(ReadText(secrets / "t-shard-0-tls/tls.crt"), ReadText(secrets / "storage/tls.crt"));
  EXPECT_EQ(ReadText(secrets / "t-router-tls/tls.crt"), ReadText(secrets / "router/tls.crt"));
  collection.Await("a write reaches every replica", [&] {
    return collection.Ctl({"put", "accounts", "alice", "key", "value"}).code == 0 &&
           collection.Ctl({"status", "--verify"}).code == 0;
  });
}

TEST(Security, TheLogOfSlowCallsNamesTheUserAndNoData) {
  Collection collection(
      Settings{.replicas = 1,
               .routers = 1,
               .more = "  security: {}\n"
                       "  users: [{name: shop, grants: [{space: accounts, allow: [Function]}]}]\n"
                       "  functionsConfigMapRef: {name: functions}\n",
               .environment = {"ETALON_SLOW_CALL_MILLIS=10"}});
  const std::string modules = collection.dir() + "/../functions";
  std::filesystem::create_directories(modules);
  std::ofstream(modules + "/m.lua")
      << "return {spin = etalon.strict.read_only(function() while true do end end)}";
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  ASSERT_TRUE(AwaitSecureReason(collection, "Secured"));

  const auto call = collection.Ctl({"--user", "shop", "call", "m.spin", "private", "\"private\""});
  EXPECT_THAT(call.text, ::testing::HasSubstr("FUNCTION_LIMIT"));
  const std::string log = collection.LogOf(collection.routers().at(0).name);
  EXPECT_THAT(log, ::testing::ContainsRegex(R"("slow_call".*"function":"m.spin".*"user":"shop")"
                                            R"(.*"function_millis":"[1-9][0-9]+")"));
  EXPECT_EQ(Times(log, "private"), 0);
}

TEST(Security, AStorageMakesItsExistingDirectoryPrivate) {
  namespace fs = std::filesystem;
  Collection collection(Settings{.replicas = 1, .routers = 1});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  const fs::path disk = collection.DiskOf("t-shard-0-0");
  std::vector<fs::path> directories = {disk};
  for (const fs::directory_entry& entry : fs::directory_iterator(disk)) {
    if (entry.is_directory()) directories.push_back(entry.path());
  }
  for (const fs::path& path : directories) fs::permissions(path, fs::perms::all);
  collection.Signal(collection.Find("t-shard-0-0"), SIGKILL);
  for (const fs::path& path : directories) {
    ASSERT_TRUE(collection.Await(path.string() + " is private", [&] {
      return fs::status(path).permissions() == fs::perms::owner_all;
    }));
  }
}

}  // namespace
}  // namespace etalon::e2e
