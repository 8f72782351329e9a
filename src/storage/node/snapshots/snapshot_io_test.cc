#include "storage/node/snapshots/snapshot_io.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "engine/store/memory/memory_store.h"
#include "engine/store/testing/wrapped_store.h"
#include "env/sim/world.h"

namespace etalon::storage {
namespace {

using std::chrono::seconds;
using Strings = std::vector<std::string>;

class SnapshotIoTest : public ::testing::Test {
 protected:
  SnapshotIoTest() {
    EXPECT_TRUE(stores_.Open().ok());
    // What a snapshot of three records consists of.
    store::MemoryStoreFactory factory(env_.disk);
    auto from = std::move(factory.Open("from", store::OpenMode::kFresh)).value();
    store::Batch batch;
    for (const char* key : {"a", "b", "c"}) batch.Put(key, "value");
    EXPECT_TRUE(from->Write(std::move(batch)).ok());
    const auto source = MakeSnapshotSource(from->NewSnapshot());
    while (auto chunk = source->NextChunk(1).value()) chunks_.push_back(*chunk);
    EXPECT_EQ(chunks_.size(), 3u);
  }

  std::unique_ptr<consensus::SnapshotSink> NewSink(const std::string& generation = "g-2") {
    return MakeSnapshotSink(stores_, generation, [this](const Status&) { disk_failed_ = true; });
  }
  void AddAll(consensus::SnapshotSink& sink) {
    for (const std::string& chunk : chunks_) {
      Status added = sink.Add(chunk);
      EXPECT_TRUE(added.ok()) << added.ToString();
    }
  }
  // What is on the disk once it has done all it was told.
  Strings Generations() {
    world_.RunFor(seconds(1));
    return env_.disk.List("store").value();
  }

  sim::SimWorld world_{1};
  Env env_ = world_.AddNode("n");
  store::Room room_;
  store::SlowStoreFactory factory_{std::make_unique<store::MemoryStoreFactory>(env_.disk), room_};
  store::StoreSet stores_{env_.disk, factory_, "store"};
  Strings chunks_;
  bool disk_failed_ = false;
};

TEST_F(SnapshotIoTest, WhatASnapshotHoldsIsPutTogetherAgain) {
  const auto sink = NewSink();
  EXPECT_EQ(sink->Add(chunks_[0]).reason(), Reason::kOverloaded) << "its place is being made";
  world_.RunFor(seconds(1));
  AddAll(*sink);
  std::optional<Status> durable;
  sink->Finish([&durable](Status status) { durable = std::move(status); });
  EXPECT_FALSE(durable);
  ASSERT_TRUE(world_.RunUntil([&] { return durable.has_value(); }, seconds(1)));
  EXPECT_TRUE(durable->ok()) << durable->ToString();
  EXPECT_EQ(*stores_.Fresh()->Get("a"), "value");
  EXPECT_EQ(*stores_.Fresh()->Get("c"), "value");
}

TEST_F(SnapshotIoTest, ASlowDiskIsNoFailure) {
  const auto sink = NewSink();
  world_.RunFor(seconds(1));
  room_ = 1;
  EXPECT_TRUE(sink->Add(chunks_[0]).ok());
  EXPECT_EQ(sink->Add(chunks_[1]).reason(), Reason::kOverloaded);
  EXPECT_EQ(sink->Add(chunks_[1]).reason(), Reason::kOverloaded);
  room_.reset();
  EXPECT_TRUE(sink->Add(chunks_[1]).ok());
}

TEST_F(SnapshotIoTest, RefusesWhatIsNoSequenceOfPairs) {
  const auto sink = NewSink();
  world_.RunFor(seconds(1));
  EXPECT_EQ(sink->Add(chunks_[0].substr(1)).code(), Code::kDataLoss);
}

TEST_F(SnapshotIoTest, WhatIsGivenUpFreesItsSpace) {
  auto sink = NewSink();
  EXPECT_EQ(Generations(), Strings{"g-2/"});
  AddAll(*sink);
  sink->GiveUp();
  sink.reset();
  EXPECT_EQ(Generations(), Strings{});
  EXPECT_EQ(stores_.Fresh(), nullptr);

  sink = NewSink();  // given up before its place is there
  sink->GiveUp();
  sink.reset();
  EXPECT_EQ(Generations(), Strings{});
}

// The log may be about to name it when the process ends.
TEST_F(SnapshotIoTest, TheEndOfASinkWritesNothing) {
  auto sink = NewSink();
  world_.RunFor(seconds(1));
  AddAll(*sink);
  sink.reset();
  EXPECT_EQ(Generations(), Strings{"g-2/"});
}

// One that found no place, because another change is under way, leaves that one alone.
TEST_F(SnapshotIoTest, GivesUpOnlyWhatIsItsOwn) {
  const auto first = NewSink("g-1");
  const auto second = NewSink();
  world_.RunFor(seconds(1));
  EXPECT_EQ(second->Add(chunks_[0]).code(), Code::kFailedPrecondition);
  second->GiveUp();
  EXPECT_EQ(Generations(), Strings{"g-1/"});
  AddAll(*first);
}

// Whoever receives the next one would fail as well, and the one after it.
TEST_F(SnapshotIoTest, ADiskThatTakesNothingMoreIsToldAtTheBeginning) {
  world_.disk("n").FailSync();
  env_.disk.Submit(ReplaceFile("log", "a record"), [](const Status&) {});
  const auto sink = NewSink();
  world_.RunFor(seconds(1));
  EXPECT_TRUE(disk_failed_);
}

TEST_F(SnapshotIoTest, ADiskThatTakesNothingMoreIsToldAtTheEnd) {
  const auto sink = NewSink();
  world_.RunFor(seconds(1));
  AddAll(*sink);
  world_.disk("n").FailSync();
  sink->Finish([](const Status&) {});
  world_.RunFor(seconds(1));
  EXPECT_TRUE(disk_failed_);
}

}  // namespace
}  // namespace etalon::storage
