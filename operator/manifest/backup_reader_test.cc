#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "operator/manifest/backup_arguments.h"
#include "operator/manifest/manifest.h"

namespace etalon::controller {
namespace {

Manifest ParseWithBackup(const std::string& lines, const std::string& metadata = "{name: a}") {
  return ParseManifest(
      "apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\nmetadata: " + metadata +
      "\nspec:\n  version: 0.2.0\n  shardNum: 1\n  shardBy: {field: id, type: String, hash: "
      "Crc32}\n  " +
      lines + "\n");
}

TEST(BackupReader, AKeyWithoutAValueStillRestores) {
  EXPECT_EQ(ParseWithBackup("").spec->restore_from, std::nullopt);
  EXPECT_EQ(ParseWithBackup("restoreFrom: {}").spec->restore_from, RestoreSpec());
  EXPECT_EQ(ParseWithBackup("restoreFrom:").spec->restore_from, RestoreSpec());
}

TEST(BackupReader, AReferenceWithoutAValueIsAbsentAsOnKubernetesAndIsReported) {
  for (const char* lines : {"backup: {location: {url: d, encryptionKeySecretRef: null}}",
                            "restoreFrom: {location: null}"}) {
    EXPECT_THAT(ParseWithBackup(lines).spec.value().notices,
                ::testing::ElementsAre(::testing::HasSubstr("has no value")));
  }
}

TEST(BackupReader, ReadsEveryField) {
  const Manifest parsed = ParseWithBackup(R"(restoreFrom:
    location: {url: "s3://b/p q", endpoint: "http://[::1]:9000", region: eu-west-1, credentialsSecretRef: {name: keys}}
    backup: 20261228-084600-1a2b3c4d
    source: orders
    allowPartial: true
  backup:
    location: {url: nightly, claimName: backups, serviceAccountName: job}
    schedule: "*/5 3 * JAN mon-fri"
    suspend: true
    deadlineSeconds: 60
    maxBytesPerSecond: 1Mi
    retention: {keepLast: 7, keepSeconds: 9})");
  ASSERT_THAT(parsed.errors, ::testing::IsEmpty());
  EXPECT_EQ(parsed.spec->restore_from,
            (RestoreSpec{BackupLocation{"s3://b/p q", "", "http://[::1]:9000", "eu-west-1", "keys"},
                         "20261228-084600-1a2b3c4d", "orders", true}));
  EXPECT_THAT(RestoreArguments(*parsed.spec->restore_from, {}),
              ::testing::Contains("--allow-partial"));
  EXPECT_EQ(parsed.spec->backup,
            (BackupSpec{{.url = "nightly", .claim_name = "backups", .service_account = "job"},
                        "*/5 3 * JAN mon-fri",
                        true,
                        60,
                        1 << 20,
                        7,
                        9}));
}

TEST(BackupReader, NamesTheInvalidFieldAndQuotesNoPassword) {
  const std::string at = "restoreFrom: {location: ";
  const std::string backup = "backup: {location: {url: d}, ";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"restoreFrom: s3://b", "spec.restoreFrom: must be a map"},
      {"restoreFrom: {source: a}", "spec.restoreFrom.location: is required"},
      {at + "{url: d}, allowPartial: true}", "spec.restoreFrom.backup: is required"},
      {at + "{}}", "spec.restoreFrom.location.url: is required"},
      {at + "{url: 's3://'}}", "url: must be s3://BUCKET/PREFIX"},
      {at + "{url: 's3://me:hunter2@b/p'}}", "url: must be s3://BUCKET/PREFIX"},
      {at + "{url: 'https://me:hunter2@b/p'}}", "belongs in endpoint"},
      {at + R"({url: "a\nb"}})", "control characters"},
      {at + "{url: a/../.., claimName: c}}", "url: must not contain"},
      {at + "{url: 's3://b', endpoint: 'https://me:hunter2@h'}}", "must not contain credentials"},
      {at + "{url: 's3://b', endpoint: 'https://h?k=hunter2'}}", "endpoint: must be a URL"},
      {at + "{url: 's3://b', endpoint: h}}", "endpoint: must be a URL"},
      {at + "{url: 's3://b', region: 'a b'}}", "region: must be"},
      {at + "{url: 's3://b', claimName: c}}", "claimName: applies only to a directory"},
      {at + "{url: d, region: r}}", "region: applies only"},
      {at + "{url: d, provider: GCS}}", "provider: applies only"},
      {at + "{url: 's3://b', provider: 'a,b'}}", "provider: must be"},
      {at + "{url: d, encryptionKeySecretRef: {key: k}}}", "Ref.name: must name"},
      {at + "{url: d, encryptionKeySecretRef: {name: s}}}", "Ref.key: must name"},
      {at + "{url: d, encryptionKeySecretRef: {name: s, key: ../hunter2}}}", "Ref.key: must name"},
      {"restoreFrom: {skipDamaged: true}", "location: is required with skipDamaged"},
      {at + "{url: 's3://b', credentialsSecretRef: {}}}", "Ref.name: must name"},
      {at + "{url: 's3://b', credentialsSecretRef: {name: ../k}}}", "name of a Secret"},
      {at + "{url: 's3://b', credentialsSecretRef: {name: k}, ambientCredentials: true}}",
       "cannot be combined"},
      {at + "{url: d}, backup: latest}", "restoreFrom.backup: must be an ID"},
      {at + "{url: d}, backup: 2026122a-084600-1a2b3c4d}", "must be an ID"},
      {at + "{url: d}, source: ../a}", "source: must be"},
      {"restoreFrom: {}\n  maxFormat: 4", "needs data format 5"},
      {"backup: {}", "spec.backup.location: is required"},
      {backup + "schedule: '@daily'}", "five fields"},
      {backup + "schedule: '0 0 3 * * *'}", "five fields"},
      {backup + "schedule: 'TZ=UTC 3 * * *'}", "five fields"},
      {backup + "maxBytesPerSecond: 100}", "at least 1Mi"},
      {backup + "deadlineSeconds: 0}", "deadlineSeconds: must be 1"},
      {backup + "retention: {keep: 1}}", "unknown field"}};
  for (const auto& [lines, error] : cases) {
    const std::vector<std::string> errors = ParseWithBackup(lines).errors;
    EXPECT_THAT(errors, ::testing::ElementsAre(::testing::HasSubstr(error))) << lines;
    EXPECT_THAT(errors, ::testing::Each(::testing::Not(::testing::HasSubstr("hunter2"))));
  }
  EXPECT_THAT(
      ParseWithBackup("restoreFrom: {}", "{name: a, annotations: {etalon.dev/adopt: c0}}").errors,
      ::testing::ElementsAre(::testing::HasSubstr("etalon.dev/adopt")));
}

TEST(BackupArguments, TextNeverBecomesAFlag) {
  const BackupPaths paths{.directory = "-d", .credentials = "/keys", .result_file = "/r"};
  EXPECT_THAT(RestoreArguments({.location = BackupLocation{"d"}, .source = "--full"}, paths),
              ::testing::ElementsAre("restore", "--source=--full", "--result-file=/r", "--", "-d"));
  EXPECT_THAT(
      LocationArguments({"backup", "list"}, {"s3://b/a b", "", "http://h", "r", "k"}, paths),
      ::testing::ElementsAre("backup", "list", "--s3-endpoint=http://h", "--s3-region=r",
                             "--s3-credentials=/keys", "--result-file=/r", "--", "s3://b/a b"));
}

TEST(BackupArguments, ReadsTheErrorOfAnyResultFile) {
  EXPECT_EQ(ErrorOfResult(R"({"error": "a\nb", "code": "DATA_LOSS"})"), "a b");
  for (const char* text : {"", "{", "[1]", "\xFF", R"({"error": 1})", R"({"id": "x"})"}) {
    EXPECT_EQ(ErrorOfResult(text), "") << text;
  }
}

TEST(BackupReader, AnArchiveNeedsAJournalThatOutlastsItsInterval) {
  const std::string backup = "backup: {location: {url: d}, suspend: true, continuous: {}}\n  ";
  const Manifest parsed = ParseWithBackup(backup + "changes: {retentionSeconds: 120}");
  EXPECT_EQ(parsed.spec.value().backup->continuous, (ContinuousSpec{30, 691200}));
  EXPECT_THAT(parsed.spec->notices, ::testing::IsEmpty());
  EXPECT_THAT(parsed.local_notices, ::testing::IsEmpty());
  for (const auto& [changes, error] :
       {std::pair("", "spec.backup.continuous: needs spec.changes"),
        std::pair("changes: {retentionSeconds: 119}", "which is 120")}) {
    EXPECT_THAT(ParseWithBackup(backup + changes).errors,
                ::testing::ElementsAre(::testing::HasSubstr(error)));
  }
}

TEST(BackupReader, ATimeNeedsAZoneButNoQuotes) {
  const auto parse = [](const std::string& time) {
    return ParseWithBackup("restoreFrom:\n    location: {url: d}\n    time: " + time);
  };
  for (const std::string time : {"2027-01-02T08:14:00Z", "2027-01-02 10:14 +02:00", "latest"}) {
    const CollectionSpec spec = parse(time).spec.value();
    EXPECT_THAT(spec.violations, ::testing::IsEmpty());
    EXPECT_THAT(RestoreArguments(*spec.restore_from, {}), ::testing::Contains("--time=" + time));
  }
  for (const std::string time : {"2027-01-02T08:14:00", "2027-02-30T08:14:00Z", "''"}) {
    EXPECT_THAT(parse(time).errors,
                ::testing::ElementsAre(::testing::StartsWith("spec.restoreFrom.time: ")));
  }
}

}  // namespace
}  // namespace etalon::controller
