// etalonctl backup archive, started by hand, and the commands that use its archive.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "backup/stores/testing/s3_server.h"
#include "tests/collection/archive_fixture.h"

namespace etalon::e2e {
namespace {

using ::testing::HasSubstr;

class Archiver : public ArchiveFixture {
 protected:
  Archiver() {
    collection_ = std::make_unique<Collection>(Settings{
        .shards = 2, .replicas = 1, .routers = 1, .buckets = kBuckets, .more = "  changes: {}\n"});
  }

  std::unique_ptr<BackgroundCtl> StartArchiver() const {
    return std::make_unique<BackgroundCtl>(*collection_,
                                           At({"backup", "archive"}, {"--interval", "1"}));
  }
  void AwaitLog(const BackgroundCtl& archiver, const std::string& text, int times = 1) const {
    collection_->Await("the archiver logs " + text,
                       [&] { return Times(archiver.Log(), text) >= times; });
  }
  // Both the report in a leader's memory and the log must name the problem.
  void AwaitProblem(const BackgroundCtl& archiver, const std::string& text) const {
    collection_->Await("the report says " + text, [&] {
      return Times(collection_->AwaitInfo("t-shard-0-0").journal().archive().problem(), text) > 0;
    });
    AwaitLog(archiver, text);
  }
  Ledger::Span CreatePoint(const std::string& name) const {
    const std::int64_t begun = WallMillis();
    Ctl(At({"backup", "point"}, {name}), 0, "Created the restore point " + name);
    return {begun, WallMillis()};
  }
};

TEST_F(Archiver, OutlastsOutagesAndASecondArchiver) {
  const auto first = StartArchiver();
  AwaitLog(*first, "endpoints.json does not exist");
  ASSERT_NO_FATAL_FAILURE(collection_->Start());
  AwaitLog(*first, "needs a backup");
  Ledger ledger(*collection_, 4);
  Ctl(At({"backup", "create"}, {"--require-base"}), 0, "It is a base");
  AwaitArchived();

  std::filesystem::rename(Path("backups"), Path("unmounted"));
  AwaitProblem(*first, Path("backups"));
  ledger.AwaitProgress();
  const std::int64_t outage = WallMillis();
  ledger.AwaitProgress();
  std::filesystem::rename(Path("unmounted"), Path("backups"));

  const auto second = StartArchiver();
  AwaitLog(*second, "has started");
  const Ledger::Span overlap = CreatePoint("overlap");
  first->Signal(SIGTERM);
  EXPECT_EQ(first->Wait(), 0);
  ledger.Stop();
  EXPECT_EQ(ledger.failed_calls(), 0);
  AwaitArchived();
  second->Signal(SIGINT);
  EXPECT_EQ(second->Wait(), 0);

  EXPECT_EQ(Archive()["windows"].size(), 1U);
  Ctl(At({"backup", "verify"}), 0, "The archive of changes is intact");
  ledger.ExpectState(ExportState({"--time", TimeText(outage)}), {outage - 1000, outage + 1000});
  ledger.ExpectState(ExportState({"--point", "overlap"}), overlap);
  EXPECT_TRUE(ExportState({"--time", " Latest "}) == ExportCustomers(*collection_));
}

TEST_F(Archiver, CommandsExplainMistakesAndKeepTheirReleasedOutput) {
  ASSERT_NO_FATAL_FAILURE(collection_->Start());
  Ctl({"backup", "archive", "s3:/typo"}, 2, "must be a directory or s3://");
  Ctl(At({"backup", "archive"}, {"--interval", "0"}), 2, "--interval");
  Ctl(At({"backup", "create"}));
  EXPECT_EQ(Times(Ctl(At({"backup", "list"})), "\n"), 2);
  Ctl(At({"backup", "point"}, {"early"}), 5, "archive");
  Ctl(At({"export", "--from-backup"}, {"--time", "latest"}), 3, "archive");

  const auto archiver = StartArchiver();
  AwaitLog(*archiver, "archiving");
  Ctl(At({"backup", "create"}));
  Ctl({"put", "accounts", "dora", "k", "before"});
  CreatePoint("v1.2");
  Ctl({"put", "accounts", "dora", "k", "after"});
  Ctl(At({"backup", "point"}, {"v1.2"}), 5, "v1.2");
  Ctl(At({"backup", "point"}, {"../x"}), 2);
  EXPECT_THAT(Ctl(At({"backup", "list"})),
              ::testing::ContainsRegex("\n\nCOLLECTION.*RECOVERABLE-FROM.*\n\n.* v1.2 .* yes\n"));
  const auto listed = nlohmann::json::parse(Ctl(At({"backup", "list"}, {"-o", "json"})));
  ASSERT_EQ(listed.size(), 2U);
  EXPECT_EQ(listed[1]["base"], true);

  const auto target = StartRestoreTarget();
  const auto expect_restore = [&](const Words& options, int code, const std::string& text) {
    const Collection::Output output = target->Ctl(At({"restore"}, options));
    EXPECT_EQ(output.code, code) << output.text;
    EXPECT_THAT(output.text, ::testing::ContainsRegex(text));
  };
  expect_restore({"--time", "2027-01-02 08:14"}, 2, "no zone.*can be restored from 2");
  expect_restore({"--time", "2001-01-02 08:14 UTC"}, 5, "[0-9]{4}-.*Z");
  expect_restore({"--time", "2999-01-02 08:14 UTC"}, 5, "[0-9]{4}-.*Z");
  expect_restore({"--point", "v2"}, 3, "v2");
  expect_restore({"--point", "v1.2", "--time", "latest"}, 2, "excludes");
  expect_restore({"--work-location", Path("work")}, 2, "needs --time or --point");
  expect_restore(
      {"--point", "v1.2", "--work-location", Path("work"), "--result-file", Path("result")}, 0,
      "shard-0 reached 2.*shard-1 reached 2");
  const auto result = nlohmann::json::parse(ReadText(Path("result")));
  EXPECT_THAT(result.value("state", ""), HasSubstr("v1.2"));
  EXPECT_FALSE(result.contains("reachedMillis"));
  EXPECT_FALSE(std::filesystem::exists(Path("backups/rebuilt")));
  EXPECT_THAT(FilesOf(Path("work"), "rebuilt"), ::testing::IsEmpty());
  target->AwaitWhole();
  EXPECT_EQ(target->Ctl({"get", "accounts", "dora", "k", "--raw"}).text, "before");

  collection_->Signal(collection_->Find("t-shard-1-0"), SIGSTOP);
  AwaitProblem(*archiver, "shard-1");
  Ctl(At({"export", "--from-backup"}, {"--time", "latest"}), 0, "shard-1 was behind");
}

TEST_F(Archiver, WritesToAnEncryptedBucketThatIsDownAtFirst) {
  backup::S3Server server;
  ASSERT_NO_FATAL_FAILURE(backup::S3Server::Install());
  std::ofstream(Path("key"))
      << "0123456789abcdeffedcba98765432100123456789abcdeffedcba9876543210\n";
  location_ = {"s3://backups/pitr", "--s3-endpoint",          server.options().endpoint,
               "--s3-credentials",  server.credentials_dir(), "--encryption-key",
               Path("key")};
  ASSERT_NO_FATAL_FAILURE(collection_->Start());
  const std::string secret_file = server.credentials_dir() + "/AWS_SECRET_ACCESS_KEY";
  std::ofstream(secret_file) << "outdated";
  const auto archiver = StartArchiver();
  AwaitProblem(*archiver, "connection refused");
  AwaitLog(*archiver, "warning: cannot ");
  ASSERT_NO_FATAL_FAILURE(server.Start());
  AwaitProblem(*archiver, "check the S3 credentials");
  std::ofstream(secret_file) << backup::S3Server::kSecretKey;
  AwaitLog(*archiver, "needs a backup");

  Ledger ledger(*collection_, 4);
  Ctl(At({"backup", "create"}, {"--require-base"}));
  ledger.AwaitProgress();
  const Ledger::Span point = CreatePoint("release");
  ledger.Stop();
  archiver->Signal(SIGTERM);
  EXPECT_EQ(archiver->Wait(), 0);
  Ctl(At({"backup", "verify"}), 0, "The archive of changes is intact");
  const auto stored = FilesOf(server.bucket_dir(), "changes");
  EXPECT_GT(stored.size(), 2U);
  for (const std::filesystem::path& file : stored) {
    const std::string content = ReadText(file);
    EXPECT_EQ(Times(content, "\x28\xB5\x2F\xFD") + Times(content, "customer"), 0) << file;
  }

  const auto target = StartRestoreTarget();
  const Collection::Output restored = target->Ctl(At({"restore"}, {"--point", "release"}));
  ASSERT_EQ(restored.code, 0) << restored.text;
  target->AwaitWhole();
  ledger.ExpectState(ExportCustomers(*target), point);
  EXPECT_THAT(FilesOf(server.bucket_dir(), "rebuilt"), ::testing::IsEmpty());
}

TEST(StoredArchive, StaysReadable) {
  const TempDir dir;
  const auto export_at = [&dir](const std::string& state) {
    const auto exported = RunShell(
        fmt::format("cd '{}' && tar --no-same-owner -xzf '{}/archive-1.tar.gz' && '{}/etalonctl' "
                    "export --from-backup . {} 2>/dev/null",
                    dir.path(), ETALON_FIXTURES, ETALON_BIN_DIR, state));
    return exported.text;
  };
  EXPECT_EQ(export_at("--point middle"),
            R"({"shardKey":"kept","space":"accounts","key":"profile","value":"first"}
{"shardKey":"erased","space":"customers","key":"profile","value":"gone"}
)");
  EXPECT_EQ(export_at("--time latest"),
            R"({"shardKey":"kept","space":"accounts","key":"profile","value":"second"}
{"shardKey":"kept","space":"logins","key":"far","value":"F","expiresAtMillis":32503680000000}
)");
}

}  // namespace
}  // namespace etalon::e2e
