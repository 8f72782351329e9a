// Expiries on their way through backups, restores, refills and exports.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/export/backup_export.h"
#include "backup/restore/restore.h"
#include "engine/store/expiring_value.h"
#include "engine/store/keys.h"
#include "repair/refill/refill.h"
#include "sim/backup/backup_world.h"
#include "sim/backup/lost_shard.h"
#include "sim/backup/routers.h"

namespace etalon::sim {
namespace {

using ::testing::HasSubstr;

// The value and the expiry of each key.
using ExpiringLogins = std::map<std::string, std::pair<std::string, std::uint64_t>>;

v1::Space BackedUpLogins(std::uint32_t number, bool ttl = true) {
  v1::Space space;
  space.set_name("backed-up-logins");
  space.set_number(number);
  if (ttl) space.set_default_ttl_millis(0);
  return space;
}

backup::RecordSink IntoLogins(ExpiringLogins* logins) {
  return [logins](const v1::Record& record) {
    (*logins)[record.key()] = {record.value(), record.expires_at_millis()};
    return OkStatus();
  };
}

ExpiringLogins ExportLogins(BackupWorld& w) {
  ExpiringLogins logins;
  ExportRouters routers(w.cluster);
  EXPECT_EQ(ExportRecords(routers, w.program, {}, {}, IntoLogins(&logins)).status().ToString(),
            "OK");
  return logins;
}

class BackupWithTtl : public ::testing::Test {
 protected:
  void SetUp() override {
    source_.world.RunFor(std::chrono::seconds(5));
    const auto now = static_cast<std::uint64_t>(source_.program.UnixMillis());
    Put("never", "", 0);
    Put("soon", "v", now + 20'000);
    Put("late", std::string(1U << 20U, '\xff'), now + 3'600'000);
  }

  void Put(const std::string& key, const std::string& value, std::uint64_t expiry) {
    v1::MutateArgs args;
    v1::Change& change = *args.add_changes();
    change.set_space("backed-up-logins");
    change.set_key(key);
    change.set_put(value);
    if (expiry != 0) change.mutable_expiry()->set_at_millis(expiry);
    v1::ClientRequest request;
    request.mutable_call()->mutable_target()->set_routing_value(1);
    request.mutable_call()->set_function("mutate");
    request.mutable_call()->set_args(args.SerializeAsString());
    const auto response =
        source_.cluster.AskRouter(source_.cluster.AnyRouter(), request, std::chrono::seconds(5));
    ASSERT_TRUE(response && response->call().status().code() == 0);
    written_[key] = {value, expiry};
  }
  Result<backup::Manifest> RestoreInto(BackupWorld& target) {
    return RestoreBackup(target.program, source_.store, target.program, {});
  }

  BackupWorld source_{ClusterOptions{.replicas = 1}, {BackedUpLogins(100)}};
  ExpiringLogins written_;
};

TEST_F(BackupWithTtl, ARestoreKeepsExpiriesAndCountsThePastOnes) {
  ASSERT_TRUE(source_.Create().ok());
  BackupWorld target({.replicas = 1, .restore = true}, {BackedUpLogins(200)});
  target.world.RunFor(std::chrono::seconds(40));
  for (int run = 0; run < 2; ++run) EXPECT_EQ(RestoreInto(target).value().expired_records, 1U);
  ASSERT_TRUE(target.cluster.Complete(std::chrono::seconds(30)));
  written_.erase("soon");
  EXPECT_TRUE(ExportLogins(target) == written_);
}

TEST_F(BackupWithTtl, ARestoreBeginsNothingInACollectionThatCannotKeepThem) {
  ASSERT_TRUE(source_.Create().ok());
  for (const std::uint32_t format : {kRestoreFormat, kMutateFormat}) {
    BackupWorld target({.replicas = 1, .format = format, .restore = true},
                       {BackedUpLogins(100, /*ttl=*/false)});
    EXPECT_THAT(
        RestoreInto(target).status().message(),
        HasSubstr(format == kRestoreFormat ? "data format 6" : "has a `ttl` in the backup"));
    EXPECT_EQ(target.cluster.LeaderState(0)->restore().value().phase(), v1::RestoreState::WAITING);
  }
}

TEST_F(BackupWithTtl, ARefillKeepsThem) {
  ASSERT_TRUE(source_.Create().ok());
  ASSERT_TRUE(AbandonFirstShard(source_.cluster));
  source_.world.RunFor(std::chrono::seconds(30));
  LeaderPort port(source_.cluster);
  ASSERT_TRUE(repair::Refill(port, source_.store, source_.program, {.lose_data = true}).ok());
  written_.erase("soon");
  EXPECT_TRUE(ExportLogins(source_) == written_);
}

TEST_F(BackupWithTtl, AnExportTrustsNoClock) {
  backup::Manifest manifest = source_.Create().value();
  source_.world.RunFor(std::chrono::seconds(30));
  const auto exported = [&] {
    ExpiringLogins logins;
    EXPECT_TRUE(
        ExportBackupRecords(source_.store, source_.program, manifest, {}, {}, IntoLogins(&logins))
            .ok());
    return logins;
  };
  EXPECT_TRUE(exported() == written_);
  manifest.started_millis += 30'000;
  EXPECT_TRUE(exported() == written_);
}

TEST_F(BackupWithTtl, NoOlderProgramOrFormatGetsThem) {
  EXPECT_THAT(source_.ReadPage(1, 0).status().message(), HasSubstr("need etalonctl 0.3.0"));
  EXPECT_THAT(source_.Create({.format = 1}).status().message(), HasSubstr("has a TTL"));
  EXPECT_THAT(source_.objects, ::testing::IsEmpty());
  backup::Manifest manifest = source_.Create().value();
  manifest.packed = false;
  EXPECT_EQ(FormatOf(manifest), 2U);
  EXPECT_THAT(EncodeManifest(manifest), HasSubstr("\"ttl\""));
  manifest.spaces.pop_back();
  EXPECT_EQ(FormatOf(manifest), 1U);
  EXPECT_THAT(EncodeManifest(manifest), ::testing::Not(HasSubstr("requires")));
}

TEST_F(BackupWithTtl, AnExportOmitsAKeyedRecordThatAKeylessOneHasReplaced) {
  const auto key = [](std::uint64_t value, const char* name,
                      std::optional<std::string_view> owner) {
    return store::DataKey(RoutingValue(value), 1, SpaceId(100), name, owner);
  };
  const auto expiring = [](const char* value) { return store::EncodeExpiringValue({value, 1}); };
  const backup::Records records = {{key(0, "a", "owner"), expiring("replaced")},
                                   {key(0, "a", std::nullopt), expiring("keyless")},
                                   {key(0, "b", "owner"), expiring("keyed")},
                                   {key(1, "b", std::nullopt), expiring("unrelated")}};
  backup::Manifest manifest = ManifestFor(source_.cluster);
  manifest.bucket_count = 1;
  manifest =
      WriteBackup(source_.store, source_.program, manifest, records, {BucketId{0, 0}}, 1).value();
  std::vector<std::string> values;
  const auto sink = [&values](const v1::Record& record) {
    values.push_back(record.value());
    return OkStatus();
  };
  ASSERT_TRUE(ExportBackupRecords(source_.store, source_.program, manifest, {}, {}, sink).ok());
  EXPECT_THAT(values, ::testing::UnorderedElementsAre("keyless", "keyed", "unrelated"));
}

}  // namespace
}  // namespace etalon::sim
