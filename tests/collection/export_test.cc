// Data goes into and out of a real collection unchanged: import, export, put and scan.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <thread>

#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

using namespace std::string_literals;

std::multiset<std::string> LinesOf(const std::string& text) {
  std::multiset<std::string> lines;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) lines.insert(line);
  return lines;
}

std::string Succeed(const Collection& collection, const std::vector<std::string>& arguments) {
  const auto output = collection.Ctl(arguments);
  EXPECT_EQ(output.code, 0) << arguments[0] << ": " << output.text;
  return output.text;
}

// Parses only the standard output, to which no warning may go.
nlohmann::json JsonOnStdout(const Collection& collection, const std::string& arguments) {
  const auto output = RunShell(fmt::format("'{}/etalonctl' --data '{}' {} -o json", ETALON_BIN_DIR,
                                           collection.dir(), arguments));
  EXPECT_EQ(output.code, 0) << arguments;
  return nlohmann::json::parse(output.text);
}

class ImportExport : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NO_FATAL_FAILURE(collection_.Start()); }

  std::string Path(const std::string& name) const { return collection_.dir() + "/" + name; }
  std::string File(const std::string& name, const std::string& bytes) const {
    std::ofstream(Path(name), std::ios::binary) << bytes;
    return Path(name);
  }
  std::string Run(const std::vector<std::string>& arguments) const {
    return Succeed(collection_, arguments);
  }
  std::multiset<std::string> Exported(std::vector<std::string> options = {}) const {
    options.insert(options.begin(), "export");
    options.push_back(Path("exported"));
    Run(options);
    return LinesOf(ReadText(Path("exported")));
  }
  // Runs in the collection's directory, and also returns the standard error.
  Collection::Output Shell(const std::string& script) const {
    return RunShell(
        fmt::format("exec 2>&1; cd '{}'; export ETALON_DATA=\"$PWD\" PATH='{}':\"$PATH\"; {}",
                    collection_.dir(), ETALON_BIN_DIR, script));
  }

  Collection collection_{Settings{.replicas = 1, .buckets = 2, .rebalance = true}};
};

std::string AccountLine(int number, const std::string& value) {
  return fmt::format(R"({{"shardKey":"c{}","space":"accounts","key":"{}","value":"{}"}})",
                     number % 50, number, value) +
         "\n";
}

TEST_F(ImportExport, TheLastLineOfAKeyWinsAndValuesKeepTheirBytes) {
  std::string file;
  std::string last;
  for (int i = 0; i < 500; ++i) {
    file += AccountLine(i, "first") + AccountLine(i, "second") + AccountLine(i, "last");
    last += AccountLine(i, "last");
  }
  const std::string warning =
      "etalonctl: warning: 1000 records repeated an earlier key, such as '0' in line 2; the last "
      "line of a key wins\n";
  EXPECT_EQ(Run({"import", "--dry-run", File("in", file)}),
            warning + "Checked 1500 records; nothing was written.\n");
  EXPECT_THAT(Exported(), testing::IsEmpty());
  EXPECT_EQ(Run({"import", Path("in")}), warning + "Imported 1500 records.\n");
  EXPECT_EQ(Exported(), LinesOf(last));

  const std::string document =
      R"({"z": 123456789012345678901234, "id": 1, "customer": "a", "b": 1.10})";
  for (const std::string& path :
       {File("in.jsonl", document + "\r\n\r\n"), File("in.csv", "id;customer\r\n2;a\r\n")})
    Run({"import", "--space", "customers", "--key-field", "id", path});
  EXPECT_EQ(Run({"get", "customers", "a", "1", "--raw"}), document);
  EXPECT_EQ(Run({"get", "customers", "a", "2", "--raw"}), R"({"id":"2","customer":"a"})");
  EXPECT_EQ(LinesOf(Run({"export", "--space", "customers"})).size(), 3u) << "two and the summary";

  const auto invalid = collection_.Ctl({"import", "--dry-run", File("bad", last + document)});
  EXPECT_EQ(invalid.code, 2);
  EXPECT_THAT(invalid.text, testing::StartsWith(Path("bad") + ":501: the object has no field"));
}

TEST_F(ImportExport, EveryRecordIsReproducedInAnotherCollection) {
  const std::vector<std::array<std::string, 3>> records = {
      {"", "", ""},
      {"plumless", "profile", R"("a JSON string")"},
      {"buckeroo", "profile", " {\"a\": 1.10}\r\n"},
      {"\xff\0"s, "\0\xfe"s, "\xED\xA0\x80"},
      {std::string(kMiB, '\1'), std::string(4096, '\xff'), std::string(kMiB, '\0')}};
  for (const auto& [customer, key, value] : records) {
    const auto call = WriteCall("put", customer, "accounts", key, value);
    ASSERT_TRUE(collection_.router().Call(call, kCallDeadline).ok());
  }
  v1::ClientCall keyless = WriteCall("put", "", "customers", "old", "keyless");
  keyless.mutable_target()->set_routing_value(4'000'000'001);
  ASSERT_TRUE(collection_.router().Call(keyless, kCallDeadline).ok());
  EXPECT_EQ(Run({"export", Path("all.gz")}), "Exported 6 records.\n");

  // Ctl passes the data directory of the first collection, and --router takes precedence.
  Collection copy(Settings{.replicas = 1, .routers = 1, .buckets = 3});
  ASSERT_NO_FATAL_FAILURE(copy.Start());
  const std::string router = copy.routers().at(0).address;
  Run({"--router", router, "import", Path("all.gz")});
  for (const auto& [customer, key, value] : records) {
    const auto read =
        ReadGet(copy.router().Call(GetCall(customer, "accounts", key), kCallDeadline));
    ASSERT_TRUE(read.ok()) << read.status().ToString();
    EXPECT_TRUE(*read == value) << key.substr(0, 20);
  }
  Succeed(copy, {"export", Path("copy")});
  const auto lines = LinesOf(ReadText(Path("copy")));
  EXPECT_TRUE(lines == Exported());
  EXPECT_EQ(lines.count(
                R"({"routingValue":4000000001,"space":"customers","key":"old","value":"keyless"})"),
            1u);
  EXPECT_THAT(Run({"--router", router, "shards"}), testing::HasSubstr("t-shard-0-0"));
  EXPECT_EQ(collection_.Ctl({"--router", router, "scale", "2"}).code, 2);
  EXPECT_EQ(collection_.Ctl({"--router", "no-port", "status"}).code, 2);

  EXPECT_EQ(collection_.Ctl({"export", "--space", "nowhere", Path("failed")}).code, 2);
  EXPECT_FALSE(std::filesystem::exists(Path("failed")));
}

// The export writes into a pipe, so the test can hold it in the middle of both buckets.
TEST_F(ImportExport, ExportReturnsEveryRecordOnceWhileTheCollectionReshards) {
  std::string file;
  for (int i = 0; i < 2000; ++i) file += AccountLine(i, std::string(6000, 'x'));
  Run({"import", File("in", file)});
  ASSERT_EQ(::mkfifo(Path("pipe").c_str(), 0600), 0);
  std::thread exporter([&] { Run({"export", Path("pipe")}); });
  std::ifstream pipe(Path("pipe"));
  std::string exported;
  const auto read = [&](int lines) {
    for (std::string line; lines-- > 0 && std::getline(pipe, line);) exported += line + "\n";
  };
  read(1);
  // More shards than buckets: the modulus doubles, buckets move and the routers restart.
  collection_.Change([](Settings* s) { s->shards = 3; });
  collection_.Await("three shards", [&] {
    if (exported.size() < file.size() / 3) read(5);
    return collection_.storages().size() == 3 && collection_.Conditions()["Ready"].status == "True";
  });
  read(1'000'000);
  exporter.join();
  EXPECT_EQ(LinesOf(exported).size(), 2000u);
  EXPECT_TRUE(LinesOf(exported) == LinesOf(file));
}

TEST_F(ImportExport, PutGetAndScanHandleBinaryValues) {
  const std::string bytes = "\xff\xfe\0\r\n"s;
  Run({"put", "accounts", "alice", "a", "--file", File("value", bytes)});
  Run({"put", "accounts", "alice", "b", "-"});
  EXPECT_EQ(Run({"get", "accounts", "alice", "a", "--raw"}), bytes);
  EXPECT_EQ(Run({"get", "accounts", "alice", "b", "--raw"}), "-");
  EXPECT_EQ(collection_.Ctl({"put", "accounts", "alice", "c"}).code, 2);
  EXPECT_EQ(collection_.Ctl({"put", "accounts", "alice", "c", "--file", "/dev/zero"}).code, 2);

  const auto parsed = [&](std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"-o", "json"});
    return nlohmann::json::parse(Run(arguments));
  };
  EXPECT_EQ(parsed({"get", "accounts", "alice", "a"}).at("valueBase64"), "//4ADQo=");
  const auto first = JsonOnStdout(collection_, "scan accounts alice --limit 1").at(0);
  EXPECT_EQ(first.at("keyBase64"), "YQ==");
  EXPECT_EQ(first.at("truncated"), true);
  EXPECT_THAT(Run({"scan", "accounts", "alice", "--limit", "1"}),
              testing::HasSubstr("Stopped at the limit of 1 record"));
  EXPECT_THAT(Run({"scan", "accounts", "alice", "--limit", "2"}),
              testing::Not(testing::HasSubstr("Stopped")));
  const std::string bucket = "bucket:" + parsed({"route", "alice"}).at(0).at("bucket").dump();
  EXPECT_THAT(Run({"scan", "accounts", bucket}),
              testing::HasSubstr(R"(alice      accounts  a    \xff\xfe\x00\x0d\x0a)"));
}

TEST_F(ImportExport, OneCustomerComesBackAndNewerRecordsStay) {
  std::string customer;
  for (int i = 0; i < 250; ++i) customer += AccountLine(50 * i, std::string(1000, 'x'));
  Run({"import", File("in", customer + AccountLine(1, "other"))});
  Run({"backup", "create", Path("backups")});
  const auto cut = Shell("etalonctl scan accounts c0 -o json | etalonctl import -");
  EXPECT_EQ(cut.code, 0);
  EXPECT_THAT(cut.text, testing::HasSubstr("the input is incomplete"));

  Run({"delete", "accounts", "c0", "0"});
  Run({"delete", "accounts", "c1", "1"});
  Run({"put", "accounts", "c0", "50", "newer"});
  EXPECT_THAT(Shell("etalonctl export --from-backup backups --shard-key c0 | etalonctl import "
                    "--skip-existing -")
                  .text,
              testing::HasSubstr("Imported 1 record and skipped 249 existing records."));
  EXPECT_EQ(Run({"get", "accounts", "c0", "50", "--raw"}), "newer");
  EXPECT_EQ(Exported().size(), 250U);
  EXPECT_EQ(JsonOnStdout(collection_, "import --skip-existing " + Path("in")).dump(),
            R"({"records":1,"skipped":250})");
  EXPECT_EQ(Shell("etalonctl export --from-backup nowhere | etalonctl import -").code, 2);

  // The records do not fit into a pipe, so both exports are stopped while they use the backup.
  EXPECT_THAT(Shell("etalonctl export --from-backup backups | head -c 1").text,
              testing::Not(testing::HasSubstr("Exported")));
  EXPECT_THAT(
      Shell("mkfifo pipe; etalonctl export --from-backup backups pipe & "
            "{ read -r line; etalonctl backup list backups; kill $!; tail -n 1; } <pipe; wait")
          .text,
      testing::AllOf(testing::HasSubstr("in-use"), testing::HasSubstr("INCOMPLETE")));
  EXPECT_THAT(Run({"backup", "list", Path("backups")}), testing::Not(testing::HasSubstr("in-use")));
}

TEST_F(ImportExport, ASelectionIsTheSameFromTheCollectionAndFromItsBackup) {
  Run({"import", File("in", R"(
      {"shardKey": "", "space": "accounts", "key": "", "value": ""}
      {"routingValue": 0, "space": "customers", "key": "has the hash of the empty key", "value": 1}
      {"routingValue": 1000001, "space": "accounts", "key": "k", "value": 2}
      {"shardKey": "{}", "space": "accounts", "key": "k", "value": 3}
      {"shardKey": "[a,b]", "space": "customers", "key": "k", "value": 4}
      {"shardKey": "-5", "space": "accounts", "key": "k", "value": 5}
      {"shardKeyBase64": "/wA=", "space": "accounts", "key": "k", "valueBase64": "/g=="})")});
  for (const char* format : {"1", "2"})
    Run({"backup", "create", Path(format), "--backup-format", format});
  const std::vector<std::pair<std::vector<std::string>, std::size_t>> cases = {
      {{}, 7},
      {{"--shard-key", ""}, 2},
      {{"--shard-key", "", "--space", "accounts"}, 1},
      {{"--shard-key", "{}"}, 1},
      {{"--shard-key", "[a,b]", "--shard-key", "-5", "--shard-key", "-5"}, 2},
      {{"--shard-key", "nobody"}, 0},
      {{"--shard-key-base64", "/wA=", "--bucket", "1000001/19"}, 2},
      {{"--bucket", "0", "--bucket", "1,3/1", "--shard-key", "{}"}, 7}};
  std::map<std::vector<std::string>, std::multiset<std::string>> live;
  for (const auto& [options, count] : cases) {
    live[options] = Exported(options);
    EXPECT_EQ(live[options].size(), count) << testing::PrintToString(options);
  }
  EXPECT_EQ(collection_.Ctl({"export", "--skip-damaged"}).code, 2);
  collection_.StopOperator();
  for (const auto& [options, lines] : live) {
    for (const char* format : {"1", "2"}) {
      std::vector<std::string> arguments = options;
      arguments.insert(arguments.end(), {"--from-backup", Path(format)});
      EXPECT_EQ(Exported(arguments), lines) << testing::PrintToString(arguments);
    }
  }
  EXPECT_THAT(Shell("etalonctl export --from-backup 2 --shard-key ''").text,
              testing::StartsWith(R"({"routingValue":0,)"));
  EXPECT_EQ(Shell("etalonctl export --from-backup 2 --space nowhere").code, 2);
}

TEST(Listings, SayOnStandardErrorThatTheyAreTruncated) {
  Collection collection(Settings{.shards = 2, .replicas = 1, .routers = 1, .buckets = 8});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  for (const char* key : {"a", "b"}) Succeed(collection, {"put", "accounts", "alice", key, "v"});
  EXPECT_EQ(JsonOnStdout(collection, "buckets --limit 3").size(), 6u);
  EXPECT_EQ(JsonOnStdout(collection, "scan accounts alice --limit 1").size(), 1u);
  for (const char* format : {"table", "json"}) {
    EXPECT_THAT(Succeed(collection, {"buckets", "--limit", "3", "-o", format}),
                testing::HasSubstr("Listed 6 of 8 buckets"));
    EXPECT_THAT(Succeed(collection, {"buckets", "--limit", "4", "-o", format}),
                testing::Not(testing::HasSubstr("Listed")));
    EXPECT_THAT(Succeed(collection, {"scan", "accounts", "alice", "--limit", "1", "-o", format}),
                testing::HasSubstr("Stopped at the limit of 1 record"));
  }
}

}  // namespace
}  // namespace etalon::e2e
