#include "ctl/ordered_writer.h"

#include <gtest/gtest.h>

#include <vector>

#include "common/random.h"

namespace etalon::ctl {
namespace {

// A store that applies the writes in flight in any order. All sharding keys share their records.
class OrderedWriterTest : public ::testing::Test {
 protected:
  void Respond(std::size_t index, const Status& status = {}) {
    const auto [record, done] = in_flight_.at(index);
    in_flight_.erase(in_flight_.begin() + static_cast<std::ptrdiff_t>(index));
    if (status.ok()) stored_[record.key] = record.value;
    done(status);
  }

  std::vector<std::pair<Record, OrderedWriter::Done>> in_flight_;
  std::map<std::string, std::string> stored_;
  OrderedWriter writer_{[this](const Record& record, const OrderedWriter::Done& done) {
                          in_flight_.emplace_back(record, done);
                        },
                        [](const ShardKey&) { return ShardKey(RoutingValue(1)); }};
};

TEST_F(OrderedWriterTest, TheLastWriteWinsInAnyOrderOfResponses) {
  Random random(1);
  std::map<std::string, std::string> expected;
  std::uint64_t line = 0;
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < 100; ++i) {
      const Record record{random.Below(2) == 0 ? "a" : "b", "s", std::to_string(random.Below(9)),
                          std::to_string(++line)};
      expected[record.key] = record.value;
      ASSERT_TRUE(writer_.Add(record, line));
      if (random.Below(2) == 0) Respond(random.Below(in_flight_.size()));
    }
    while (!in_flight_.empty()) Respond(random.Below(in_flight_.size()));
    ASSERT_EQ(stored_, expected);
  }
  EXPECT_EQ(writer_.Finish().written, line);
}

TEST_F(OrderedWriterTest, ARepeatedKeyDelaysNeitherItselfNorOthers) {
  for (int i = 1; i <= 1000; ++i) ASSERT_TRUE(writer_.Add({"a", "s", "hot", std::to_string(i)}, i));
  ASSERT_TRUE(writer_.Add({"a", "s", "other", ""}, 1001));
  ASSERT_EQ(in_flight_.size(), 2u);
  for (int i = 0; i < 3; ++i) Respond(0);
  EXPECT_EQ(stored_["hot"], "1000");
  EXPECT_EQ(writer_.Finish().written, 1001u);
}

TEST_F(OrderedWriterTest, NothingFollowsAFailedWriteAndTheLowestLineIsReported) {
  ASSERT_TRUE(writer_.Add({"a", "s", "x", "1"}, 1));
  ASSERT_TRUE(writer_.Add({"a", "s", "y", "2"}, 2));
  ASSERT_TRUE(writer_.Add({"a", "s", "x", "3"}, 3));
  Respond(1, Internal("second"));
  EXPECT_FALSE(writer_.Add({"a", "s", "z", "4"}, 4));
  Respond(0, DeadlineExceeded("first"));
  ASSERT_TRUE(in_flight_.empty());
  const auto outcome = writer_.Finish();
  EXPECT_EQ(outcome.line, 1u);
  EXPECT_EQ(outcome.status.message(), "first");
  EXPECT_EQ(outcome.written, 0u);
}

TEST_F(OrderedWriterTest, WithInsertsTheFirstLineWinsAndExistingRecordsAreCounted) {
  OrderedWriter writer(
      [this](const Record& record, const OrderedWriter::Done& done) {
        in_flight_.emplace_back(record, done);
      },
      [](const ShardKey&) { return ShardKey(RoutingValue(1)); }, OrderedWriter::Winner::kFirst);
  for (int i = 1; i <= 5; ++i) {
    ASSERT_TRUE(writer.Add({i <= 2 ? "a" : "b", "s", "x", std::to_string(i)}, i));
  }
  Respond(0, Status(Code::kAlreadyExists, Reason::kKeyExists, "exists"));
  Respond(0);
  ASSERT_TRUE(in_flight_.empty());
  EXPECT_EQ(stored_["x"], "3");
  const auto outcome = writer.Finish();
  EXPECT_TRUE(outcome.status.ok());
  EXPECT_EQ(outcome.written, 1U);
  EXPECT_EQ(outcome.skipped, 4U);
}

}  // namespace
}  // namespace etalon::ctl
