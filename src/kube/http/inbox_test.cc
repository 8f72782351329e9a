#include "kube/http/inbox.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace etalon::kube {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::size_t kAll = 1 << 20;

struct InboxTest : testing::Test {
  int wakes = 0;
  Inbox inbox{{.body = 1000, .waiting = 1000, .line = 500}, [this] { ++wakes; }};
};

TEST_F(InboxTest, BytesThatComeBeforeTheHeadAreLinesOfA200) {
  EXPECT_TRUE(inbox.OnBytes("a\nb"));
  EXPECT_EQ(wakes, 0);
  EXPECT_TRUE(inbox.OnHead(200, std::nullopt));
  EXPECT_TRUE(inbox.OnBytes("c\n"));
  EXPECT_EQ(wakes, 1);
  EXPECT_THAT(inbox.Take(kAll).lines, ElementsAre("a", "bc"));
}

TEST_F(InboxTest, BytesThatComeBeforeTheHeadAreTheBodyOfAnError) {
  EXPECT_TRUE(inbox.OnBytes("a\nb"));
  EXPECT_TRUE(inbox.OnHead(410, std::nullopt));
  inbox.OnEnd(std::nullopt);
  const Inbox::Taken taken = inbox.Take(kAll);
  EXPECT_THAT(taken.lines, IsEmpty());
  EXPECT_EQ(taken.outcome->response.body, "a\nb");
}

TEST_F(InboxTest, LinesAreTakenInSlicesAndTheEndWithTheLast) {
  inbox.OnHead(200, std::nullopt);
  inbox.OnBytes("123\n456\n789\n");
  inbox.OnEnd(std::nullopt);
  EXPECT_EQ(wakes, 1);
  const Inbox::Taken first = inbox.Take(4);
  EXPECT_THAT(first.lines, ElementsAre("123", "456"));
  EXPECT_TRUE(first.more);
  EXPECT_FALSE(first.outcome);
  const Inbox::Taken last = inbox.Take(4);
  EXPECT_THAT(last.lines, ElementsAre("789"));
  EXPECT_FALSE(last.more);
  EXPECT_FALSE(last.outcome->failure);
}

TEST_F(InboxTest, WhatWasTakenDoesNotWaitAnyMore) {
  inbox.OnHead(200, std::nullopt);
  const std::string line = std::string(400, 'x') + "\n";
  for (int i = 0; i < 10; ++i) {
    EXPECT_TRUE(inbox.OnBytes(line + line));
    EXPECT_EQ(inbox.Take(kAll).lines.size(), 2);
  }
  EXPECT_FALSE(inbox.OnBytes(line + line + line));
}

}  // namespace
}  // namespace etalon::kube
