// spec.security on the local platform. The conformance suite covers logins and rotations.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>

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

}  // namespace
}  // namespace etalon::e2e
