// etalonctl on a real collection: expiry, pages, range deletes and truncate.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <string>

#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

class CtlRecords : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NO_FATAL_FAILURE(collection_.Start()); }

  // `arguments` may continue as a pipeline. It runs in the collection's directory.
  std::string Stdout(const std::string& arguments, int code = 0) const {
    const auto output = RunShell(fmt::format(
        R"(cd '{}'; export ETALON_DATA="$PWD" PATH='{}':"$PATH"; etalonctl --timeout 30 {})",
        collection_.dir(), ETALON_BIN_DIR, arguments));
    EXPECT_EQ(output.code, code) << arguments << ": " << output.text;
    return output.text;
  }
  nlohmann::json Json(const std::string& arguments) const {
    return nlohmann::json::parse(Stdout(arguments + " -o json"));
  }
  void Expect(const std::string& arguments, int code, const std::string& message) const {
    EXPECT_THAT(Stdout(arguments + " 2>&1", code), testing::HasSubstr(message)) << arguments;
  }
  std::string File(const std::string& bytes) const {
    std::ofstream(collection_.dir() + "/input") << bytes;
    return "input";
  }
  std::string Keys(const std::string& scan) const {
    std::string keys;
    for (const auto& record : Json("scan " + scan))
      keys += record.at("key").get<std::string>() + " ";
    return keys;
  }
  // The sharding keys plumless and buckeroo have this hash.
  void PutKeyless() const {
    Stdout("import " +
           File(R"({"routingValue":1306201125,"space":"accounts","key":"old","value":1})"));
  }

 private:
  Collection collection_{Settings{.shards = 2,
                                  .replicas = 1,
                                  .routers = 1,
                                  .buckets = 4,
                                  .spaces = {"accounts", "logins, ttl: {defaultSeconds: 1800}"}}};
};

TEST_F(CtlRecords, ExpirySurvivesExportBackupAndImport) {
  Expect("spaces", 0, "logins    yes  30m");
  Stdout("put logins a default v");
  Stdout("insert logins a never v --ttl never");
  Stdout("put logins a fixed old --expires-at 2100-01-01T00:00:00Z");
  EXPECT_EQ(Stdout("update logins a fixed new --ttl keep --previous"), "old\n");
  EXPECT_EQ(Stdout("get logins a fixed --expiry"), "2100-01-01T00:00:00.000Z\n");
  Expect("put accounts a k v --ttl 1h", 2, "TTL");
  Expect("put logins a k v --ttl ''", 2, "--ttl");

  const std::string before = Stdout("scan logins a");
  EXPECT_THAT(before, testing::HasSubstr("never    never"));
  Stdout("export live");
  Stdout("scan logins a --reverse -o json >scanned");
  Stdout("backup create backups");
  EXPECT_EQ(Stdout("export --from-backup backups"), Stdout("export"));
  for (const std::string source : {"live", "scanned --skip-existing"}) {
    Stdout("erase a");
    EXPECT_EQ(Json("import " + source).at("records"), 3);
    EXPECT_EQ(Stdout("scan logins a"), before) << source;
  }
  const std::string to_accounts = "export | sed s/logins/accounts/ | etalonctl import -";
  Expect(to_accounts, 2, "--drop-expiry");
  Expect(to_accounts + " --drop-expiry", 0, "Imported 3 records");

  const std::string documents =
      "import --space logins --key-field id --expiry-field e --ttl 1d " +
      File("id|customer|e\ndefault|a|2001-01-01T00:00:00Z\npast|a|1000000000\nday|a|\nday|a|\n");
  EXPECT_EQ(Json(documents + " --skip-existing").dump(),
            R"({"expired":2,"records":2,"repeated":1,"skipped":2})");
  EXPECT_EQ(Keys("logins a"), "day default fixed never ");
  const auto expiry = [&](const std::string& key) {
    return Json("get logins a " + key).at("expiresAtMillis").get<double>();
  };
  EXPECT_NEAR((expiry("day") - expiry("default")) / 3'600'000, 23.5, 0.1);
}

TEST_F(CtlRecords, IncrementsAndTouches) {
  EXPECT_EQ(Stdout("increment logins a hits --expires-at 2100-01-01T00:00:00Z"), "1\n");
  EXPECT_EQ(Stdout("increment logins a hits --by -010 --ttl 1s"), "-9\n");
  EXPECT_EQ(Json("increment logins a hits --by +9007199254741002").at("value"), "9007199254740993");
  EXPECT_EQ(Stdout("get logins a hits --expiry"), "2100-01-01T00:00:00.000Z\n");
  Expect("increment logins a hits --by 9223372036854775807", 5, "range");
  for (const std::string by : {"9223372036854775808", "1.5", "''", "0x1", "+-1"}) {
    Expect("increment logins a hits --by " + by, 2, "64-bit integer");
  }
  Stdout("touch logins a hits --ttl never");
  EXPECT_EQ(Stdout("get logins a hits --expiry"), "never\n");
  Expect("touch logins a missing", 3, "does not exist");
  Expect("touch accounts a k", 2, "no TTL");
  Stdout("put accounts a k text");
  Expect("increment accounts a k", 5, "not a decimal");
  Expect("increment accounts bucket:1 k", 2, "needs a sharding key");
}

TEST_F(CtlRecords, PagesAndDeletesStayWithinTheirShardingKey) {
  Stdout("import --space accounts --key-field id " +
         File("id,customer\na1,plumless\na2,plumless\na3,plumless\nb,plumless\na9,buckeroo\n"));
  const std::string latest = "accounts plumless --prefix a --reverse --limit 2";
  EXPECT_EQ(Keys(latest), "a3 a2 ");
  const std::string token = Json("scan " + latest).at(1).at("nextPageToken");
  EXPECT_EQ(Keys(latest + " --page-token=" + token), "a1 ");
  EXPECT_EQ(Json("scan accounts plumless --page-token ''"), Json("scan accounts plumless"));
  Expect("scan accounts plumless --keys-only -o json | etalonctl import -", 2, "no field 'value'");
  Expect("scan accounts bucket:1 --reverse", 2, "need a sharding key");

  for (const std::string range : {"", "--prefix ''", "--start a --end ''", "--start b --end a",
                                  "--all=false", "--start= --end=b", "--start -ojson"}) {
    Expect("delete-range accounts plumless " + range, 2, "--help");
  }
  Expect("erase bucket:1", 2, "needs a sharding key");
  Stdout("delete-range accounts plumless --start a2 --end b");
  EXPECT_EQ(Keys("accounts plumless"), "a1 b ");
  EXPECT_EQ(Json("delete accounts plumless b --previous").at("previous").at("value"),
            R"({"id":"b","customer":"plumless"})");
  EXPECT_EQ(Json("delete accounts plumless b --previous").at("found"), false);
  Expect("delete accounts plumless b --must-exist", 3, "does not exist");

  PutKeyless();
  Expect("erase plumless", 5, "--keyless");
  Stdout("erase plumless --keyless");
  EXPECT_EQ(Keys("accounts bucket:1"), "a9 ");
}

TEST_F(CtlRecords, TruncateEmptiesOneSpaceWhileItsBucketsMove) {
  std::string file;
  const auto add = [&file](const std::string& shard_key) {
    for (const char* key : {"", "//8="}) {
      file +=
          fmt::format(R"({{{},"space":"accounts","keyBase64":"{}","value":1}})", shard_key, key);
    }
  };
  for (int i = 0; i < 600; ++i) add(fmt::format(R"("shardKey":"c{}")", i));
  for (const char* key :
       {R"("shardKey":"")", R"("shardKey":"plumless")", R"("shardKey":"buckeroo")",
        R"("shardKeyBase64":"/wA=")", R"("routingValue":7)"}) {
    add(key);
  }
  Stdout("import " + File(file));
  PutKeyless();
  Stdout("put logins plumless stays v");
  Expect("truncate accounts", 5, "--yes-lose-data");
  Expect("truncate '' --yes-lose-data", 2, "does not exist");

  Stdout("split shard-0 shard-1 --task t");
  EXPECT_EQ(Json("truncate accounts --yes-lose-data").at("shardKeys"), 606);
  EXPECT_EQ(Json("export rest").at("records"), 1);
  EXPECT_EQ(Keys("logins plumless"), "stays ");
  Expect("truncate accounts --yes-lose-data", 0, "0 sharding keys");
}

}  // namespace
}  // namespace etalon::e2e
