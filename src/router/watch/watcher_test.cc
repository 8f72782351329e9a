// The watcher against a node that the test plays step by step. The simulator checks it with real
// journals.
#include "router/watch/watcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "proto/wire.h"
#include "router/watch/confirmation.h"

namespace etalon::router {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class WatcherTest : public ::testing::Test {
 protected:
  WatcherTest() {
    topology_.set_version(1);
    topology_.set_collection(77);
    topology_.set_deployment(4);
    topology_.mutable_shard_by()->set_type(v1::KEY_TYPE_STRING);
    topology_.mutable_changes()->add_consumers("index");
    AddSpace("orders", 1);
    AddSpace("accounts", 2);
    AddShards(2);
  }

  void AddSpace(const std::string& name, std::uint32_t number) {
    v1::Space& space = *topology_.add_spaces();
    space.set_name(name);
    space.set_number(number);
  }
  void AddLongestSpaces() {
    topology_.clear_spaces();
    for (std::uint32_t number = 1; number <= 1000; ++number) AddSpace(std::string(63, 's'), number);
  }
  void AddShards(int count) {
    for (int i = 0; i < count; ++i) {
      v1::ShardInfo& shard = *topology_.add_shards();
      shard.set_uid(topology_.shards_size());
      shard.set_name("shard-" + std::to_string(shard.uid()));
      shard.set_state(v1::SHARD_NORMAL);
    }
  }
  void RemoveLastShard() {
    topology_.add_removed_shards(topology_.shards().rbegin()->uid());
    topology_.mutable_shards()->RemoveLast();
    topology_.set_version(topology_.version() + 1);
  }
  void DropOrders() {
    topology_.add_dropped_spaces()->set_name("orders");
    topology_.mutable_spaces(0)->set_number(3);
    topology_.set_version(topology_.version() + 1);
  }

  // Starts from the last token, and gives a new cut the index 10 on every shard.
  Status Watch() {
    auto created = Watcher::Create(request_);
    if (!created.ok()) return created.status();
    watcher_ = *std::move(created);
    open_.clear();
    Pump();
    for (const auto& [shard, step] : std::map(open_)) {
      if (step.watch().request().kind() == v1::JournalRequest::START) Reply(shard, At(shard, 10));
    }
    return Outcome();
  }
  Status Outcome() const { return watcher_->end().value_or(OkStatus()); }

  // Does what PagedCall does, and responds to topology steps at once.
  void Pump() {
    for (bool busy = true; std::exchange(busy, false);) {
      if (const auto bytes = reading_ ? watcher_->TakeMessage() : std::nullopt) {
        ASSERT_TRUE(last_.ParseFromString(*bytes));
        request_.set_resume_token(last_.resume_token());
        for (const std::string& space : last_.dropped_spaces()) seen_.push_back("drop " + space);
        for (const api::v1::ChangeEvent& event : last_.events()) {
          for (const auto& change : event.changes()) seen_.push_back(change.space() + change.key());
        }
        ++messages_;
        busy = true;
      }
      for (const v1::ClientRequest& step : watcher_->TakeRequests(now_)) {
        if (!step.watch().has_topology()) {
          open_[step.watch().request().cursor().shard()] = step;
          continue;
        }
        v1::ClientResponse response;
        response.set_id(step.id());
        *response.mutable_watch()->mutable_topology() = topology_;
        watcher_->OnResponse(now_, response);
        busy = true;
      }
    }
  }

  static v1::JournalResponse At(std::uint64_t shard, std::uint64_t index) {
    v1::JournalResponse page;
    page.mutable_cursor()->set_shard(shard);
    page.mutable_cursor()->mutable_history()->set_last_index(index);
    return page;
  }
  static v1::JournalResponse WithPut(v1::JournalResponse page, std::uint32_t space,
                                     const std::string& key, std::size_t bytes = 1,
                                     const std::string& owner = "alice") {
    v1::JournalEntry entry;
    entry.mutable_history()->set_last_index(page.cursor().history().last_index());
    v1::JournalEvent& event = *entry.add_events();
    event.add_owners()->set_sharding_key(owner);
    v1::JournalChange& change = *event.add_changes();
    change.set_kind(space == 0 ? v1::JournalChange::DELETE_RANGE : v1::JournalChange::PUT);
    change.set_space(space);
    change.set_key(key);
    change.set_value(std::string(bytes, 'v'));
    page.add_entries(entry.SerializeAsString());
    return page;
  }
  // One entry, whose transactions erase their owners in turns.
  static v1::JournalResponse WithErases(v1::JournalResponse page, int transactions, int owners,
                                        int erases) {
    v1::JournalEntry entry;
    *entry.mutable_history() = page.cursor().history();
    while (entry.events_size() < transactions) {
      v1::JournalEvent& event = *entry.add_events();
      for (int i = 0; i < owners; ++i) event.add_owners()->set_sharding_key(std::to_string(i));
      for (int i = 0; i < erases; ++i) {
        v1::JournalChange& change = *event.add_changes();
        change.set_kind(v1::JournalChange::DELETE_RANGE);
        change.set_owner(i % owners);
      }
    }
    page.add_entries(entry.SerializeAsString());
    return page;
  }
  static v1::JournalResponse WithMarker(v1::JournalResponse page, v1::JournalMarker::Kind kind,
                                        std::uint64_t index, const v1::JournalResponse& peer = {}) {
    page.mutable_marker()->mutable_history()->set_last_index(index);
    page.mutable_marker()->mutable_marker()->set_kind(kind);
    *page.mutable_marker()->mutable_marker()->mutable_peer() = peer.cursor();
    return page;
  }
  void Reply(std::uint64_t shard, v1::JournalResponse page) {
    ASSERT_TRUE(open_.contains(shard)) << "shard " << shard << " is not being read";
    page.set_topology_version(topology_.version());
    v1::ClientResponse response;
    response.set_id(open_.extract(shard).mapped().id());
    *response.mutable_watch()->mutable_response() = std::move(page);
    watcher_->OnResponse(now_, response);
    Pump();
  }
  void Refuse(std::uint64_t shard, const Status& why) {
    v1::JournalResponse page;
    *page.mutable_status() = ToProto(why);
    Reply(shard, page);
  }
  std::uint64_t AskedAfter(std::uint64_t shard) const {
    return open_.at(shard).watch().request().cursor().history().last_index();
  }

  v1::Topology topology_;
  api::v1::WatchRequest request_;
  std::unique_ptr<Pager> watcher_;
  std::map<std::uint64_t, v1::ClientRequest> open_;  // By shard.
  SteadyTime now_;
  bool reading_ = true;
  api::v1::WatchResponse last_;
  int messages_ = 0;
  std::vector<std::string> seen_;
};

TEST_F(WatcherTest, EveryDamagedOrTruncatedTokenIsRejected) {
  ASSERT_TRUE(Watch().ok());
  const std::string token = request_.resume_token();
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string damaged = token;
    damaged[i] = static_cast<char>(damaged[i] ^ 0x10);
    for (const std::string& bad :
         {damaged, token.substr(0, i) + (i == 0 ? " " : ""), token + '\n'}) {
      request_.set_resume_token(bad);
      EXPECT_THAT(Watch().message(), HasSubstr("damaged, truncated"));
    }
  }
}

TEST_F(WatcherTest, ATokenServesOnlyItsSelectionAndCollection) {
  request_.add_spaces("orders");
  request_.add_spaces("accounts");
  ASSERT_TRUE(Watch().ok());
  request_.mutable_spaces()->SwapElements(0, 1);
  request_.set_parts(1);
  request_.set_consumer("index");
  EXPECT_TRUE(Watch().ok());
  request_.set_parts(2);
  EXPECT_THAT(Watch().message(), HasSubstr("another part"));
  request_.clear_parts();
  topology_.set_deployment(5);
  EXPECT_THAT(Watch().message(), HasSubstr("another collection"));
}

TEST_F(WatcherTest, RejectsWhatTheCollectionLacks) {
  request_.set_consumer("typo");
  EXPECT_THAT(Watch().message(), HasSubstr("not in spec.changes.consumers"));
  topology_.mutable_changes()->add_consumers("etalon:archiver");
  request_.set_consumer("etalon:archiver");
  EXPECT_THAT(Watch().message(), HasSubstr("only the archiver"));
  request_.clear_consumer();
  request_.add_spaces("typo");
  EXPECT_EQ(Watch().reason(), Reason::kUnknownSpace);
  topology_.clear_changes();
  EXPECT_EQ(Watch().reason(), Reason::kChangesDisabled);
  request_.set_part(1);
  EXPECT_THAT(Watch().message(), HasSubstr("part 1 of 0"));
}

TEST_F(WatcherTest, TwoShardsThatSwapBucketsDoNotWaitForEachOther) {
  ASSERT_TRUE(Watch().ok());
  Reply(2, WithMarker(At(2, 10), v1::JournalMarker::ARRIVED, 20, At(1, 15)));
  EXPECT_FALSE(open_.contains(2));
  Reply(1, WithMarker(At(1, 12), v1::JournalMarker::ARRIVED, 18, At(2, 25)));
  EXPECT_EQ(AskedAfter(2), 20U);
  EXPECT_FALSE(open_.contains(1));
  Reply(2, At(2, 25));
  EXPECT_EQ(AskedAfter(1), 18U);
}

TEST_F(WatcherTest, EventsBeforeAResetArriveAndTheTokenStaysBeforeIt) {
  ASSERT_TRUE(Watch().ok());
  Reply(1, WithMarker(WithPut(At(1, 11), 1, "k"), v1::JournalMarker::RESET, 12));
  EXPECT_THAT(seen_, ElementsAre("ordersk"));
  EXPECT_EQ(Outcome().reason(), Reason::kHistoryChanged);
  ASSERT_TRUE(Watch().ok());
  EXPECT_EQ(AskedAfter(1), 11U);
}

TEST_F(WatcherTest, OnlyAFinishedOrBlankShardMayBeRemoved) {
  AddShards(2);
  ASSERT_TRUE(Watch().ok());
  v1::JournalResponse end = WithPut(At(4, 11), 1, "k");
  end.set_retired(true);
  Reply(4, end);
  RemoveLastShard();
  EXPECT_TRUE(Watch().ok());
  topology_.add_removed_shards(99);
  topology_.set_version(9);
  EXPECT_EQ(Watch().reason(), Reason::kCursorExpired) << "it came and went unseen";
  topology_.mutable_changes()->set_blank_removals(1);
  EXPECT_TRUE(Watch().ok());
  RemoveLastShard();
  EXPECT_EQ(Watch().reason(), Reason::kCursorExpired);
}

TEST_F(WatcherTest, ADropLiesBetweenTheEventsOfASpaceAndOfItsNamesake) {
  ASSERT_TRUE(Watch().ok());
  reading_ = false;
  Reply(1, WithPut(At(1, 11), 1, "-old"));
  DropOrders();
  const v1::JournalResponse page = WithPut(WithPut(At(2, 12), 1, "-late"), 3, "-new");
  Reply(2, page);
  reading_ = true;
  Pump();
  EXPECT_EQ(AskedAfter(2), 10U);
  Reply(2, page);
  ASSERT_TRUE(Watch().ok());
  EXPECT_THAT(seen_, ElementsAre("orders-old", "drop orders", "orders-new"));
}

TEST_F(WatcherTest, AWatcherOfADroppedSpaceDoesNotContinueInItsNamesake) {
  request_.add_spaces("orders");
  ASSERT_TRUE(Watch().ok());
  DropOrders();
  EXPECT_THAT(Watch().message(), HasSubstr("has been dropped"));
}

TEST_F(WatcherTest, AnEraseIsARangeDeleteInEachSpace) {
  ASSERT_TRUE(Watch().ok());
  Reply(1, WithPut(At(1, 11), 0, "", 0));
  EXPECT_THAT(seen_, ElementsAre("orders", "accounts"));
  EXPECT_TRUE(last_.events(0).changes(1).has_delete_range());
}

TEST_F(WatcherTest, APageOfErasesEndsWhereTheBatchIsFull) {
  AddLongestSpaces();
  ASSERT_TRUE(Watch().ok());
  v1::JournalResponse page = WithMarker(At(1, 999), v1::JournalMarker::RESET, 1000);
  for (std::uint64_t index = 11; index < 500; ++index) {
    page.add_entries(WithPut(At(1, index), 0, "", 0).entries(0));
  }
  Reply(1, page);
  EXPECT_LT(last_.ByteSizeLong(), 3 * Watcher::kBatchBytes);
  EXPECT_EQ(AskedAfter(1), 10U + last_.events_size());
}

TEST_F(WatcherTest, ATransactionErasesEachOwnerOnce) {
  AddLongestSpaces();
  ASSERT_TRUE(Watch().ok());
  Reply(1, WithErases(At(1, 11), /*transactions=*/1, /*owners=*/2, /*erases=*/1024));
  EXPECT_LT(last_.ByteSizeLong(), Watcher::kBatchBytes);
  ASSERT_EQ(seen_.size(), 2000U);
  const api::v1::ChangeEvent& event = last_.events(0);
  EXPECT_EQ(event.sharding_keys(event.changes(999).sharding_key_index()).text(), "0");
  EXPECT_EQ(event.sharding_keys(event.changes(1000).sharding_key_index()).text(), "1");
}

TEST_F(WatcherTest, APutBetweenTwoErasesIsErased) {
  ASSERT_TRUE(Watch().ok());
  v1::JournalResponse page = WithErases(At(1, 11), /*transactions=*/1, /*owners=*/1, /*erases=*/3);
  v1::JournalEntry entry;
  ASSERT_TRUE(entry.ParseFromString(page.entries(0)));
  v1::JournalChange& put = *entry.mutable_events(0)->mutable_changes(1);
  put.set_kind(v1::JournalChange::PUT);
  put.set_space(1);
  put.set_key("-put");
  page.set_entries(0, entry.SerializeAsString());
  Reply(1, page);
  EXPECT_THAT(seen_, ElementsAre("orders-put", "orders", "accounts"));
}

TEST_F(WatcherTest, AnEntryThatExceedsAMessageIsAGapUnlessFewerSpacesAreSelected) {
  AddLongestSpaces();
  topology_.mutable_spaces(0)->set_name("orders");
  for (const int transactions : {1, 64}) {
    const int owners = 1024 / transactions;
    const v1::JournalResponse page = WithErases(At(1, 11), transactions, owners, owners);
    request_.Clear();
    seen_.clear();
    ASSERT_TRUE(Watch().ok());
    Reply(1, page);
    EXPECT_EQ(seen_.size(), 0U) << last_.ByteSizeLong() << " bytes";
    EXPECT_EQ(Outcome().reason(), Reason::kCursorExpired);
    EXPECT_THAT(Outcome().message(), HasSubstr("delete_all"));

    request_.Clear();
    request_.add_spaces("orders");
    ASSERT_TRUE(Watch().ok());
    Reply(1, page);
    EXPECT_EQ(seen_.size(), 1024U);
  }
}

TEST_F(WatcherTest, TheLargestSumOfShardingKeysAndValuesFitsIntoAMessage) {
  ASSERT_TRUE(Watch().ok());
  Reply(1, WithPut(At(1, 11), 1, "k", std::size_t{4} << 20U, std::string(32U << 20U, 'o')));
  EXPECT_THAT(seen_, ElementsAre("ordersk"));
}

TEST_F(WatcherTest, AShardThatIsBeingAddedDelaysTheStartOnlyIfItHasSentBuckets) {
  AddShards(1);
  topology_.mutable_shards(2)->set_state(v1::SHARD_CREATING);
  for (const bool has_sent : {false, true}) {
    request_.clear_resume_token();
    watcher_ = Watcher::Create(request_).value();
    open_.clear();
    Pump();
    Refuse(3, Unavailable(Reason::kMissingMaster, "no leader"));
    v1::JournalResponse start = At(1, 10);
    if (has_sent) *start.add_arrivals() = At(3, 5).cursor();
    Reply(1, start);
    Reply(2, At(2, 10));
    EXPECT_EQ(request_.resume_token().empty(), has_sent);
    EXPECT_EQ(open_.at(3).watch().request().kind() == v1::JournalRequest::START, has_sent);
  }
}

TEST_F(WatcherTest, AWatcherOfOneKeyFollowsItsBucketAndSkipsKeysWithTheSameHash) {
  request_.mutable_sharding_key()->set_text("alice");
  watcher_ = Watcher::Create(request_).value();
  Pump();
  Reply(0, At(1, 10));
  const auto page = WithPut(WithPut(At(1, 12), 1, "-hers"), 1, "-his", 1, "bob");
  Reply(1, WithMarker(page, v1::JournalMarker::LEFT, 13, At(2, 7)));
  EXPECT_THAT(seen_, ElementsAre("orders-hers"));
  ASSERT_TRUE(Watch().ok());
  EXPECT_EQ(open_.size(), 1U);
  EXPECT_EQ(AskedAfter(2), 7U);
}

TEST_F(WatcherTest, AClientThatStopsReadingTakesBoundedMemoryAndLosesNothing) {
  constexpr std::size_t kShards = 40;
  AddShards(kShards - 2);
  ASSERT_TRUE(Watch().ok());
  reading_ = false;
  const auto reply_to_all = [&] {
    for (const auto& [shard, step] : std::map(open_)) {
      if (AskedAfter(shard) == 10) Reply(shard, WithPut(At(shard, 11), 1, "k", 1U << 20U));
    }
  };
  reply_to_all();
  EXPECT_THAT(open_, IsEmpty());
  EXPECT_LT(watcher_->HeldBytes(), 4 * Watcher::kBatchBytes);
  reading_ = true;
  Pump();
  EXPECT_FALSE(open_.contains(1)) << "the shards whose pages were discarded go first";
  reply_to_all();
  EXPECT_EQ(seen_.size(), kShards);
}

TEST_F(WatcherTest, AnUnreadableShardIsRetriedWithBackoffAndNamed) {
  ASSERT_TRUE(Watch().ok());
  for (int i = 0; i < 10; ++i) Refuse(1, Unavailable(Reason::kMissingMaster, "no leader"));
  EXPECT_EQ(open_.at(1).watch().delay_millis(), 1000U);
  Reply(2, WithPut(At(2, 11), 1, "k"));
  EXPECT_THAT(seen_, ElementsAre("ordersk"));
  EXPECT_THAT(last_.unavailable_shards(), ElementsAre("shard-1"));
  Reply(1, At(1, 10));
  EXPECT_THAT(last_.unavailable_shards(), IsEmpty());
}

TEST_F(WatcherTest, AStartWithoutALeaderFailsAndNamesTheShard) {
  watcher_ = Watcher::Create(request_).value();
  Pump();
  now_ += Watcher::kStartTimeout;
  Refuse(2, Unavailable(Reason::kMissingMaster, "it has no leader"));
  EXPECT_EQ(Outcome().code(), Code::kUnavailable);
  EXPECT_THAT(Outcome().message(), HasSubstr("shard-2: it has no leader"));
}

TEST_F(WatcherTest, AnIdleStreamAdvancesItsTokenWithEachHeartbeat) {
  ASSERT_TRUE(Watch().ok());
  Reply(1, At(1, 11));
  EXPECT_EQ(messages_, 1);
  now_ += Watcher::kHeartbeat;
  Reply(1, At(1, 12));
  ASSERT_TRUE(Watch().ok());
  EXPECT_EQ(AskedAfter(1), 12U);
}

TEST_F(WatcherTest, AStreamOverManyShardsCombinesSmallResponses) {
  AddShards(100);
  ASSERT_TRUE(Watch().ok());
  Reply(1, WithPut(At(1, 11), 1, "a"));
  Reply(2, WithPut(At(2, 11), 1, "b"));
  EXPECT_EQ(messages_, 1);
  now_ += std::chrono::milliseconds(open_.at(0).watch().delay_millis());
  Reply(0, {});
  EXPECT_EQ(last_.events_size(), 2);
}

TEST_F(WatcherTest, AConfirmationReachesEveryShardAlthoughOneFails) {
  request_.set_consumer("index");
  ASSERT_TRUE(Watch().ok());
  EXPECT_TRUE(last_.confirm());
  watcher_ = Confirmation::Create(request_).value();
  open_.clear();
  Pump();
  EXPECT_EQ(open_.at(2).watch().request().consumer(), "index");
  EXPECT_EQ(AskedAfter(2), 10U);
  Refuse(1, Unavailable(Reason::kNonMaster, "no leader"));
  EXPECT_TRUE(Outcome().ok());
  Reply(2, {});
  EXPECT_EQ(Outcome().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace etalon::router
