// The verdict of the show is worth something only if it can be bad: somebody changes records behind
// its back, and it has to name each.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <utility>

#include "demo/accounts.h"
#include "demo/client.h"
#include "demo/import.h"
#include "demo/load.h"
#include "demo/mirror.h"
#include "demo/verify.h"
#include "etalon/client.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

class Show : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(show::WriteAccountsModule(collection_.dir() + "/../modules").ok());
    ASSERT_NO_FATAL_FAILURE(collection_.Start());
    std::vector<std::string> routers;
    for (const Process& router : collection_.routers()) routers.push_back(router.address);
    auto client = show::Client::Connect(routers, "", kCallDeadline);
    ASSERT_TRUE(client.ok()) << client.status().ToString();
    client_ = *std::move(client);
    auto other = client::Client::Connect(routers);
    ASSERT_TRUE(other.ok()) << other.error().ToString();
    other_ = *std::move(other);
    for (const char* source : {"gcc", "glibc", "zlib"}) {
      for (int i = 0; i < 40; ++i) {
        const std::string key = std::string(source) + "-" + std::to_string(i);
        index_[source].push_back({key, source, "{\"Package\": \"" + key + "\"}"});
      }
    }
  }
  void Put(const std::string& source, const std::string& space, const std::string& key,
           const std::string& value) {
    const client::Status put = other_->Put(source, space, key, value);
    EXPECT_TRUE(put.ok()) << put.error().ToString();
  }
  void Delete(const std::string& source, const std::string& space, const std::string& key) {
    const client::Status gone = other_->Delete(source, space, key);
    EXPECT_TRUE(gone.ok()) << gone.error().ToString();
  }

  Collection collection_{Settings{.shards = 2,
                                  .replicas = 1,
                                  .spaces = {"packages", "sources", "load", "accounts"},
                                  .more = "  functionsConfigMapRef: {name: modules}\n"
                                          "  changes: {consumers: [mirror]}\n"}};
  std::unique_ptr<show::Client> client_;
  std::unique_ptr<client::Client> other_;  // Changes records behind the demo's back.
  std::map<std::string, std::vector<show::Package>> index_;
};

TEST_F(Show, NamesDocumentsThatAreNotAsInTheIndex) {
  const show::ImportResult in = show::Import(*client_, index_, [](std::uint64_t) {});
  EXPECT_EQ(in.packages, 120u) << in.first_failure;
  EXPECT_THAT(show::VerifyDocuments(*client_, index_), IsEmpty());
  Put("gcc", "packages", "gcc-7", "{}");
  Delete("glibc", "packages", "glibc-39");
  Put("zlib", "sources", "zlib", "41");
  EXPECT_THAT(show::VerifyDocuments(*client_, index_),
              UnorderedElementsAre(HasSubstr("packages gcc-7: differs"),
                                   HasSubstr("packages glibc-39: is missing"),
                                   HasSubstr("sources zlib: differs")));
}

TEST_F(Show, NamesRecordsThatTheMirrorLacks) {
  Put("gcc", "packages", "early", "1");
  auto reader = show::Client::Connect({collection_.routers().at(0).address}, "", kCallDeadline);
  ASSERT_TRUE(reader.ok()) << reader.status().ToString();
  show::Mirror mirror(*std::move(reader));
  Put("zlib", "packages", "late", "1");
  collection_.Await("the event", [&] { return mirror.events() == 1; });
  EXPECT_THAT(mirror.Verify({}), UnorderedElementsAre("packages early: is missing in the mirror"));
  Put("gcc", "packages", "early", "2");
  Delete("zlib", "packages", "late");
  EXPECT_THAT(mirror.Verify(kPatience), IsEmpty());
}

TEST_F(Show, NamesRecordsThatAreNotAsAcknowledged) {
  show::Load load(*client_, index_, {.writers = 1, .readers = 0, .calls_per_second = 500}, 1);
  load.Start();
  collection_.Await("every record is written",
                    [&] { return load.acknowledged() - load.transfers() >= 100; });
  load.Stop();
  EXPECT_EQ(load.errors(), 0u) << load.first_error();
  EXPECT_THAT(load.Verify(), IsEmpty());
  Put("gcc", "load", "writer-0/counter", "0");
  Delete("zlib", "load", "writer-0/left");
  EXPECT_THAT(load.Verify(), UnorderedElementsAre(HasSubstr("gcc writer-0/counter: holds '0'"),
                                                  HasSubstr("zlib writer-0/left: holds ''")));
}

TEST_F(Show, NamesLostMoneyAndATransferThatWasNotAcknowledged) {
  show::Load load(*client_, index_, {.writers = 16, .readers = 0, .calls_per_second = 5000}, 1);
  load.Start();
  collection_.Await("money has moved", [&] { return load.transfers() >= 200; });
  load.Stop();
  EXPECT_EQ(load.errors(), 0u) << load.first_error();
  EXPECT_THAT(load.Verify(), IsEmpty());
  Put("gcc", "accounts", "extra", R"({"balance": 0, "transfers": 1})");
  EXPECT_THAT(load.Verify(), UnorderedElementsAre(HasSubstr(std::to_string(load.transfers() + 1) +
                                                            " transfers were applied")));
  Put("gcc", "accounts", "extra", R"({"balance": -1, "transfers": 0})");
  EXPECT_THAT(load.Verify(), UnorderedElementsAre(HasSubstr("hold 11999 instead of 12000")));
  Put("gcc", "accounts", "extra", "\xff");
  EXPECT_THAT(load.Verify(), UnorderedElementsAre(HasSubstr("accounts.total failed on bucket")));
}

}  // namespace
}  // namespace etalon::e2e
