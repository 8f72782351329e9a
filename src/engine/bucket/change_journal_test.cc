#include "engine/bucket/change_journal.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "engine/bucket/journal_page.h"
#include "engine/bucket/meta_codec.h"
#include "engine/bucket/testing/keyed.h"

namespace etalon::bucket::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

template <class Message>
Message FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

// "orders" is space 1 and has a TTL of a second. "accounts" is space 2.
class JournaledShard : public Shard {
 public:
  explicit JournaledShard(ShardUid uid) : Shard(Form(uid)) {
    wall_millis = 1'800'000'000'000;
    BeginTerm(2);
  }

  void BeginTerm(std::uint64_t number) {
    term = Term(number);
    v1::LogEntry entry = Entry();
    entry.set_term_nonce(sm->shard().value() * 1000 + number);
    Apply({entry});
  }
  void Command(const std::string& text) {
    const Status status = Do(FromText<v1::Control>(text));
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
  void Turn(bool on) {
    v1::Topology topology = sm->topology();
    topology.set_version(topology.version() + 1);
    on ? void(topology.mutable_changes()) : topology.clear_changes();
    EXPECT_TRUE(Do(TopologyCommand(topology)).ok());
  }
  v1::JournalResponse Page(const v1::JournalCursor& cursor = {}, const std::string& filter = "",
                           std::uint32_t max_bytes = 1U << 20U) const {
    JournalPageRead read{{}, HeadOf(*sm), kBuckets};
    *read.request.mutable_cursor() = cursor;
    *read.request.mutable_filter() = FromText<v1::JournalFilter>(filter);
    read.request.set_max_bytes(max_bytes);
    return read.Run(*store.NewSnapshot()).value();
  }

 private:
  static v1::FormRequest Form(ShardUid uid) {
    v1::FormRequest form = KeyedForm(kMaxFormat, uid);
    form.mutable_topology()->mutable_spaces(0)->set_default_ttl_millis(1000);
    form.mutable_topology()->mutable_changes()->add_consumers("index");
    return form;
  }
};

v1::Call MutateOf(const std::string& owner, const std::string& changes) {
  v1::Call call;
  call.set_function("mutate");
  call.set_args(FromText<v1::MutateArgs>(changes).SerializeAsString());
  return By(owner, call);
}

// One line for each event, such as "plumless: PUT 1/k=v; DELETE 2/k=;".
std::vector<std::string> EventsOf(const v1::JournalResponse& page) {
  std::vector<std::string> lines;
  for (const std::string& bytes : page.entries()) {
    v1::JournalEntry entry;
    EXPECT_TRUE(entry.ParseFromString(bytes));
    for (const v1::JournalEvent& event : entry.events()) {
      std::string& line = lines.emplace_back();
      for (const v1::JournalOwner& owner : event.owners()) {
        line += (owner.has_sharding_key() ? owner.sharding_key() : "-") + ":";
      }
      for (const v1::JournalChange& change : event.changes()) {
        line += " " + std::string(change.owner(), '>') +
                v1::JournalChange::Kind_Name(change.kind()) + " " + std::to_string(change.space()) +
                "/" + change.key() + "=" + change.value();
        if (change.expires_at_millis() != 0) line += " expires";
        line += change.removes_keyless() ? " and keyless;" : ";";
      }
    }
  }
  return lines;
}

class ChangeJournalTest : public ::testing::Test {
 protected:
  void Put(const std::string& owner, const std::string& key) {
    const auto call = MutateOf(owner, "changes { space: 'accounts' put: 'v' key: '" + key + "' }");
    EXPECT_TRUE(a_.Do(call).status.ok());
  }
  // Copies bucket 1 to B, up to PREPARED.
  TransferId Prepare() {
    EXPECT_TRUE(a_.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
    const TransferId id = a_.Opened();
    EXPECT_TRUE(b_.Do(ReceivingCommand(id, 0, {{1, 1}})).ok());
    EXPECT_TRUE(a_.Do(StepCommand(v1::TransferStep::SENDING, id)).ok());
    v1::Control last = ChunkCutter(id).Cut(a_.Copy({1}), /*last=*/true);
    *last.mutable_chunk()->mutable_source_history() = a_.sm->history();
    EXPECT_TRUE(b_.Do(last).ok());
    return id;
  }
  const ChangeJournal& journal() const { return a_.sm->journal(); }
  void Confirm(int part, int parts, std::uint64_t index) {
    a_.Command("confirm_journal { name: 'index' part: " + std::to_string(part) +
               " parts: " + std::to_string(parts) + " index: " + std::to_string(index) + " }");
  }

  JournaledShard a_{kA};
  JournaledShard b_{kB};
};

TEST_F(ChangeJournalTest, TheBatchOfAGroupOfTouchesIsBounded) {
  ASSERT_TRUE(a_.Do(By(kPlumless, PutCall(0, "a", std::string(kMaxValueBytes, 'v')))).status.ok());
  std::vector<v1::LogEntry> group(
      40, a_.Entry({MutateOf(kPlumless, "changes { space: 'orders' key: 'a' touch: true }")}));
  const auto before = a_.store.writes;
  a_.Apply(group);
  EXPECT_GE(a_.store.writes - before, 4);
}

TEST_F(ChangeJournalTest, ATransactionIsOneEventWithItsChangesInOrder) {
  EXPECT_TRUE(a_.Do(MutateOf(kPlumless, R"(
      changes { space: 'orders' key: 'a' put: '1' }
      changes { space: 'accounts' delete_range { prefix: 'p' } }
      changes { space: 'accounts' key: '' put: '' string_key: 'buckeroo' }
      changes { space: 'orders' delete_range { start: 's' } }
      changes { space: 'accounts' key: 'missing' delete: true }
      changes { delete_all: true string_key: 'buckeroo' })"))
                  .status.ok());
  EXPECT_THAT(EventsOf(a_.Page()),
              ElementsAre("plumless:buckeroo: PUT 1/a=1 expires; DELETE_RANGE 2/p=q; >PUT 2/=; "
                          "DELETE_RANGE 1/s=; DELETE 2/missing=; >DELETE_RANGE 0/=;"));
}

TEST_F(ChangeJournalTest, RetriesAndFailedConditionsAreNoEvents) {
  const v1::Call insert = By(kPlumless, PutCall(0, "k", "v", "insert"));
  a_.DoAll({WithId(insert, 1, 1), WithId(insert, 1, 1), WithId(insert, 1, 2)});
  a_.Do(WithId(insert, 1, 1));
  EXPECT_THAT(EventsOf(a_.Page()), ElementsAre("plumless: PUT 1/k=v expires;"));
}

TEST_F(ChangeJournalTest, EventsNameTheRecordThatAKeylessCallMeans) {
  a_.Do(PutCall(HashOf(kPlumless), "k", "1"));
  a_.Do(By(kPlumless, PutCall(0, "k", "2")));
  a_.Do(DeleteCall(HashOf(kPlumless), "k"));
  EXPECT_THAT(EventsOf(a_.Page()),
              ElementsAre("-: PUT 1/k=1 expires;", "plumless: PUT 1/k=2 expires and keyless;",
                          "plumless: DELETE 1/k= and keyless;"));
}

TEST_F(ChangeJournalTest, AChangeCanRemoveAKeylessRecordOfItsOwnTransaction) {
  v1::Call call = MutateOf(kPlumless, R"(
      changes { space: 'accounts' key: 'k' put: '1' }
      changes { space: 'accounts' key: 'k' delete: true string_key: 'plumless' })");
  call.clear_sharding_key();
  EXPECT_TRUE(a_.Do(call).status.ok());
  EXPECT_THAT(EventsOf(a_.Page()), ElementsAre("-:plumless: PUT 2/k=1; >DELETE 2/k= and keyless;"));
}

TEST_F(ChangeJournalTest, RecordsThatReturnAfterAJumpOfTheClocksResetIt) {
  a_.Do(By(kPlumless, PutCall(0, "k", "v")));
  const std::uint64_t right = std::exchange(a_.wall_millis, a_.wall_millis + 3'600'000);
  a_.Apply({a_.Entry()});
  EXPECT_EQ(Lookup(a_, kPlumless, "k"), "absent");
  EXPECT_FALSE(a_.Page().has_marker());
  a_.wall_millis = a_.wall_bound_millis = right;
  a_.Apply({a_.Entry()});
  EXPECT_EQ(Lookup(a_, kPlumless, "k"), "v");
  EXPECT_TRUE(a_.Page().has_marker());
}

TEST_F(ChangeJournalTest, OnlyARecordThatIsRemovedHasAnExpiryEvent) {
  a_.Do(By(kPlumless, PutCall(0, "old", "v")));
  a_.wall_millis += 1000;
  a_.Do(By(kPlumless, PutCall(0, "new", "v")));
  const v1::JournalCursor before = HeadOf(*a_.sm);
  v1::Control control;
  control.mutable_remove_expired()->set_time_micros(a_.wall_millis * 1000);
  for (const char* key : {"old", "new", "missing"}) {
    control.mutable_remove_expired()->add_keys(
        store::DataKey(RoutingValue(HashOf(kPlumless)), kBuckets, SpaceId(1), key, kPlumless));
  }
  EXPECT_TRUE(a_.Do(control).ok());
  EXPECT_THAT(EventsOf(a_.Page(before)), ElementsAre("plumless: EXPIRED 1/old=;"));
}

TEST_F(ChangeJournalTest, PagesHaveWholeEntriesAndOnlyEventsThatPassTheFilter) {
  a_.DoAll({PutCall(1, "a", "v"), PutCall(2, "b", "v")});
  a_.Do(PutCall(5, "c", "v"));
  const v1::JournalResponse first = a_.Page({}, "", 1);
  EXPECT_EQ(EventsOf(first).size(), 2U);
  EXPECT_TRUE(first.more());
  EXPECT_THAT(EventsOf(a_.Page(first.cursor())), ElementsAre("-: PUT 1/c=v expires;"));
  EXPECT_THAT(EventsOf(a_.Page({}, "routing_value: 5")), ElementsAre("-: PUT 1/c=v expires;"));
  EXPECT_THAT(EventsOf(a_.Page({}, "parts: 2")), ElementsAre("-: PUT 1/b=v expires;"));
  const v1::JournalResponse none = a_.Page({}, "spaces: 2");
  EXPECT_THAT(none.entries(), IsEmpty());
  EXPECT_EQ(none.cursor().history().last_index(), a_.sm->applied_index().value());
}

TEST_F(ChangeJournalTest, AMoveJournalsMarkersWithTheOtherShardsCursor) {
  a_.Do(PutCall(1, "k", "v"));
  const TransferId id = Prepare();
  const std::string frozen = a_.sm->history().DebugString();
  v1::Control sent = StepCommand(v1::TransferStep::SENT, id);
  *sent.mutable_step()->mutable_target_history() = b_.sm->history();
  EXPECT_TRUE(a_.Do(sent).ok());
  b_.Restart();
  EXPECT_TRUE(b_.Do(StepCommand(v1::TransferStep::ACTIVATE, id)).ok());

  const v1::JournalResponse target = b_.Page();
  EXPECT_THAT(target.entries(), IsEmpty());
  EXPECT_EQ(target.marker().marker().kind(), v1::JournalMarker::ARRIVED);
  EXPECT_EQ(target.marker().marker().peer().history().DebugString(), frozen);
  EXPECT_EQ(b_.sm->journal().ArrivalFrom(kA).DebugString(), frozen);
  EXPECT_FALSE(b_.Page({}, "parts: 2").has_marker());
  EXPECT_FALSE(a_.Page().has_marker());
  EXPECT_FALSE(a_.Page({}, "routing_value: 2").has_marker());
  const v1::JournalMarker left = a_.Page({}, "routing_value: 5").marker().marker();
  EXPECT_EQ(left.kind(), v1::JournalMarker::LEFT);
  EXPECT_EQ(left.peer().history().DebugString(), sent.step().target_history().DebugString());
}

TEST_F(ChangeJournalTest, AnArrivalIsRecordedWhileTheJournalIsOff) {
  b_.Turn(false);
  EXPECT_TRUE(b_.Do(StepCommand(v1::TransferStep::ACTIVATE, Prepare())).ok());
  EXPECT_EQ(b_.sm->journal().ArrivalFrom(kA).last_index(), a_.sm->applied_index().value());
  EXPECT_FALSE(b_.Page().has_marker());
}

TEST_F(ChangeJournalTest, ADiscardedCopyEndsOnlyTheWatchersOfItsKeys) {
  EXPECT_TRUE(b_.Do(StepCommand(v1::TransferStep::TARGET_GARBAGE, Prepare())).ok());
  EXPECT_FALSE(b_.Page().has_marker());
  EXPECT_EQ(b_.Page({}, "routing_value: 1").marker().marker().kind(), v1::JournalMarker::DISCARDED);
}

TEST_F(ChangeJournalTest, AQuarantineAndAReleaseResetTheirBuckets) {
  for (const v1::Control& control : {QuarantineCommand(1, 1, 2), ReleaseCommand(1, true)}) {
    const v1::JournalCursor before = HeadOf(*a_.sm);
    EXPECT_TRUE(a_.Do(control).ok());
    EXPECT_THAT(a_.Page(before).marker().marker().buckets(), ElementsAre(1));
    EXPECT_EQ(a_.Page(before).marker().marker().kind(), v1::JournalMarker::RESET);
    EXPECT_FALSE(a_.Page(before, "parts: 2").has_marker());
  }
}

TEST_F(ChangeJournalTest, OpeningAClosedSpaceResetsIt) {
  v1::Topology topology = a_.sm->topology();
  for (const bool closed : {true, false}) {
    topology.set_version(topology.version() + 1);
    topology.mutable_spaces(1)->set_closed(closed);
    EXPECT_TRUE(a_.Do(TopologyCommand(topology)).ok());
    EXPECT_EQ(a_.Page().has_marker(), !closed);
  }
}

TEST_F(ChangeJournalTest, OnlyTheFirstTermAfterAForcedRecoveryResets) {
  v1::StateHeader header;
  ASSERT_TRUE(header.ParseFromString(a_.store.map.at(HeaderKey())));
  header.set_recovered_term(100);
  a_.store.map[HeaderKey()] = header.SerializeAsString();
  a_.Restart();
  a_.BeginTerm(3);
  EXPECT_FALSE(a_.Page().has_marker());
  a_.BeginTerm(101);
  EXPECT_TRUE(a_.Page({}, "routing_value: 1").has_marker());
  const v1::JournalCursor after = HeadOf(*a_.sm);
  a_.BeginTerm(102);
  EXPECT_FALSE(a_.Page(after).has_marker());
}

TEST_F(ChangeJournalTest, ACursorBelongsToOneHistory) {
  JournaledShard older(kA);
  Put(kPlumless, "k");
  const v1::HistoryDigest cursor = a_.sm->history();
  a_.BeginTerm(3);
  older.BeginTerm(3);
  older.Do(PutCall(1, "other", "v"));
  EXPECT_TRUE(HasHistory(*a_.sm, cursor));
  EXPECT_FALSE(HasHistory(*older.sm, cursor));
  EXPECT_TRUE(HasHistory(*older.sm, {}));
}

TEST_F(ChangeJournalTest, TrimmingDeletesWholeSteps) {
  Put(kPlumless, "a");
  const std::uint64_t first = journal().end().index();
  a_.Command("trim_journal { add_point: true }");
  Put(kPlumless, "b");
  a_.Command("trim_journal { up_to: 1000 }");
  a_.Restart();
  EXPECT_EQ(journal().start().index(), first);
  EXPECT_THAT(EventsOf(a_.Page()), ElementsAre("plumless: PUT 2/b=v;"));
  EXPECT_EQ(journal().end().bytes() - journal().start().bytes(), a_.Page().entries(0).size());
}

TEST_F(ChangeJournalTest, AManualResetDeletesTheJournal) {
  Put(kPlumless, "secret");
  a_.Command("reset_journal {}");
  EXPECT_THAT(a_.Page().entries(), IsEmpty());
  EXPECT_TRUE(a_.Page().has_marker());
}

TEST_F(ChangeJournalTest, TurningItOffAndOnExpiresAllCursors) {
  Put(kPlumless, "a");
  const v1::JournalCursor before = HeadOf(*a_.sm);
  a_.Turn(false);
  Put(kPlumless, "b");
  EXPECT_EQ(a_.Do(FromText<v1::Control>("reset_journal {}")).reason(), Reason::kChangesDisabled);
  a_.Turn(true);
  EXPECT_THAT(a_.Page().entries(), IsEmpty());
  EXPECT_GT(journal().start().index(), before.history().last_index());
}

TEST_F(ChangeJournalTest, ItNeedsFormatSeven) {
  v1::FormRequest form = KeyedForm(6);
  form.mutable_topology()->mutable_changes();
  EXPECT_EQ(StateMachine::FormState(form).status().reason(), Reason::kFormatTooOld);
}

TEST_F(ChangeJournalTest, AConsumerIsAsFarAsItsSlowestPart) {
  Put(kPlumless, "a");
  const std::uint64_t end = journal().end().index();
  Confirm(0, 2, end);
  EXPECT_EQ(journal().PositionOf("index").index(), 0U);
  Confirm(1, 2, end);
  EXPECT_EQ(journal().PositionOf("index").index(), end);
  a_.now += 3'600'000;
  Put(kPlumless, "b");
  a_.Restart();
  EXPECT_EQ(journal().PositionOf("index").log_time_millis(), a_.now) << "idle time is no lag";
  Confirm(0, 1, journal().end().index());
  EXPECT_EQ(journal().PositionOf("index").index(), journal().end().index());
}

TEST_F(ChangeJournalTest, TheChecksumCoversTheJournal) {
  Put(kPlumless, "a");
  const std::uint64_t checksum = a_.sm->Checksum()->checksum();
  a_.store.map.at(ChangeJournalKey(a_.sm->applied_index())) += "x";
  EXPECT_NE(a_.sm->Checksum()->checksum(), checksum);
}

}  // namespace
}  // namespace etalon::bucket::testing
