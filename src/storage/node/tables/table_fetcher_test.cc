#include "storage/node/tables/table_fetcher.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>

#include "engine/store/memory/memory_table_format.h"
#include "env/sim/world.h"

namespace etalon::storage {
namespace {

// Downloads an endless table from each sender, and counts the requested parts. A part holds two
// bytes of records.
class PacedDownloads {
 public:
  // With the headroom, and two probes or three, that is about 1,110 parts in ten seconds.
  static constexpr std::uint64_t kRate = 200;

  // Further tables of a sender wait behind its first one.
  void AddTables(const NodeName& sender, int count, std::uint64_t rate = kRate) {
    for (int i = 0; i < count; ++i) {
      v1::LoggedTable& wanted = tables_.emplace(sender, v1::LoggedTable())->second;
      wanted.set_rate(rate);
      v1::TableFile& table = *wanted.mutable_table();
      table.set_id(tables_.size());
      table.set_format(options_.format_id());
      table.set_size(1U << 20U);
      table.set_bytes(2U << 20U);
    }
  }

  void AddSender(const NodeName& name, Duration delay) {
    world_.AddNode(name);
    AddTables(name, 1);
    world_.SetReceiver(name, [this, name, delay](const NodeName&, Lane, const std::string& bytes) {
      v1::NodeMessage request;
      ASSERT_TRUE(request.ParseFromString(bytes));
      ++parts_[name];
      world_.After(delay, [this, name, request] { Respond(name, request.table()); });
    });
  }

  // Runs for ten seconds.
  int CountParts(const NodeName& sender) {
    parts_.clear();
    for (int tick = 0; tick < 100; ++tick) {
      for (const auto& [name, table] : tables_) fetcher_.Want(table, name);
      fetcher_.OnTick();
      world_.RunFor(std::chrono::milliseconds(100));
    }
    return parts_[sender];
  }

  void LetRequestsExpire() {
    world_.RunFor(std::chrono::seconds(4));
    fetcher_.OnTick();
    world_.RunFor(std::chrono::seconds(1));
  }

 private:
  void Respond(const NodeName& from, const v1::TableMessage& request) {
    v1::TableMessage response;
    response.set_id(request.id());
    response.mutable_part()->set_offset(request.read().offset());
    response.mutable_part()->set_data(std::string(request.read().size(), 'x'));
    fetcher_.OnResponse(from, response);
  }

  sim::SimWorld world_{1};
  Env env_ = world_.AddNode("target");
  const transfer::TableOptions options_{.format = store::NewMemoryTableFormat(), .part_bytes = 2};
  std::multimap<NodeName, v1::LoggedTable> tables_;
  std::map<NodeName, int> parts_;
  BackgroundBudget budget_{env_.clock, 1};
  TableFetcher fetcher_{{env_, options_, CollectionId(1), budget_},
                        [](const v1::LoggedTable&, const NodeName&, const Status& status) {
                          ADD_FAILURE() << "the download ended: " << status.message();
                        }};
};

TEST(TableFetcherTest, TheRateDoesNotDependOnTheRoundTrip) {
  PacedDownloads downloads;
  downloads.AddSender("distant", std::chrono::milliseconds(40));
  downloads.AddSender("near", Duration::zero());
  EXPECT_NEAR(downloads.CountParts("distant"), 1115, 60);
  EXPECT_NEAR(downloads.CountParts("near"), 1115, 60);
}

TEST(TableFetcherTest, ASenderIsUsedAgainAfterItsRequestsExpired) {
  PacedDownloads downloads;
  downloads.AddSender("source", std::chrono::milliseconds(40));
  const int before = downloads.CountParts("source");
  downloads.LetRequestsExpire();
  EXPECT_GT(downloads.CountParts("source"), before * 9 / 10);
}

TEST(TableFetcherTest, ADownloadHasTheHighestRateOfTheTablesBehindIt) {
  PacedDownloads downloads;
  downloads.AddSender("source", std::chrono::milliseconds(4));
  downloads.AddTables("source", 2);
  EXPECT_NEAR(downloads.CountParts("source"), 1115, 60);
  downloads.AddTables("source", 1, 3 * PacedDownloads::kRate);
  EXPECT_NEAR(downloads.CountParts("source"), 3 * 1115, 180);
  downloads.AddTables("source", 1, /*rate=*/0);
  EXPECT_GT(downloads.CountParts("source"), 9800);
}

}  // namespace
}  // namespace etalon::storage
