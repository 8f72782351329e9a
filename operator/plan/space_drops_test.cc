#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>

#include "operator/plan/testing/fixture.h"
#include "placement/bucket_digest.h"
#include "proto/format.h"

namespace etalon::controller::testing {
namespace {

class SpaceDropPlanning : public ::testing::Test {
 protected:
  static constexpr std::chrono::seconds kGrace{100};

  SpaceDropPlanning() {
    f_.spec.version = "0.4.0";
    f_.spec.spaces = {"orders"};
    f_.spec.space_states["orders"] = SpaceState::kDropped;
    f_.spec.drop_grace = kGrace;
    f_.seen.recorded_format = kSpaceStateFormat;
    for (const std::uint32_t i : {0U, 1U}) {
      f_.Info(i).set_max_format(kSpaceStateFormat);
      f_.Info(i).set_state_version(kSpaceStateFormat);
      f_.RouterInfo(i).set_max_format(kSpaceStateFormat);
    }
  }

  // Plans one round, in which all shards apply its topology, and describes the spaces.
  std::string Round(Duration after = {}) {
    f_.now += after;
    const PlanOutput plan = f_.Plan();
    f_.seen.last = plan.report;
    for (const Action& action : plan.actions) {
      if (const auto* create = std::get_if<CreateTopology>(&action)) {
        *f_.Topology().mutable_spaces() = create->topology.spaces();
        *f_.Topology().mutable_dropped_spaces() = create->topology.dropped_spaces();
      }
    }
    std::string text;
    for (const v1::Space& space : f_.Topology().spaces()) {
      text += space.name() + std::to_string(space.number()) + (space.closed() ? "(closed) " : " ");
    }
    for (const v1::DroppedSpace& space : f_.Topology().dropped_spaces()) {
      text += v1::DroppedSpace::State_Name(space.state()) + std::to_string(space.number()) + " ";
    }
    return text.substr(0, text.size() - 1);
  }
  void BeginGrace() {
    ASSERT_EQ(Round(), "orders1(closed)");
    ASSERT_EQ(Round(), "orders1(closed)");
  }
  std::string State() const { return f_.Plan().report.spaces.at(0).state; }
  std::string Message(const char* type) const { return f_.Plan().report.Find(type)->message; }

  Fixture f_ = Fixture::AtRest(2);
};

TEST_F(SpaceDropPlanning, ASpaceGoesThroughAllStatesAndItsNumberIsNotReused) {
  BeginGrace();
  EXPECT_EQ(State(), "Dropping");
  EXPECT_EQ(f_.seen.last.spaces.at(0).delete_at, f_.now + kGrace);
  EXPECT_EQ(f_.seen.last.Find("Ready")->status, ConditionStatus::kTrue) << Message("Ready");
  EXPECT_EQ(Round(kGrace - std::chrono::seconds(1)), "orders1(closed)");
  EXPECT_EQ(Round(std::chrono::seconds(1)), "HIDDEN1");
  EXPECT_EQ(Round(), "PURGING1");
  EXPECT_EQ(State(), "Purging");

  const std::uint32_t count = f_.spec.bucket_count;
  const std::uint64_t first = placement::BucketDigest({0, 0}, count);
  f_.Info(0).set_purged_digest(placement::DigestOfAllBuckets(count) - first);
  EXPECT_EQ(Round(), "PURGING1");
  f_.Info(1).set_purged_digest(placement::BucketDigest({0, 1}, count));
  EXPECT_EQ(Round(), "PURGING1") << "one bucket was reported twice, and one not at all";
  f_.Info(1).set_purged_digest(first);
  EXPECT_EQ(Round(), "GONE1");
  EXPECT_EQ(State(), "Gone");

  f_.spec.space_states.clear();
  EXPECT_EQ(Round(), "orders2 GONE1");
}

TEST_F(SpaceDropPlanning, OnlyTheStateDroppedDeletes) {
  BeginGrace();
  f_.spec.space_states["orders"] = SpaceState::kClosed;
  EXPECT_EQ(Round(2 * kGrace), "orders1(closed)");
  f_.spec.space_states["orders"] = SpaceState::kDropped;
  EXPECT_EQ(Round(2 * kGrace), "orders1(closed)") << "the time before does not count";
  f_.spec.space_states.clear();
  f_.spec.spaces.clear();
  EXPECT_EQ(Round(2 * kGrace), "orders1(closed)");
  f_.spec.spaces = {"orders"};
  EXPECT_EQ(Round(2 * kGrace), "orders1");
}

TEST_F(SpaceDropPlanning, TheGracePeriodStartsAgainAfterARestartADoubtOrAPause) {
  BeginGrace();
  f_.seen.last = {};
  EXPECT_EQ(Round(kGrace), "orders1(closed)");
  f_.seen.spec_in_doubt = true;
  EXPECT_EQ(Round(kGrace), "orders1(closed)");
  f_.seen.spec_in_doubt = false;
  EXPECT_EQ(Round(kGrace), "orders1(closed)");
  f_.spec.paused = true;
  EXPECT_EQ(Round(kGrace), "orders1(closed)");
  f_.spec.paused = false;
  EXPECT_EQ(Round(kGrace), "orders1(closed)");
  EXPECT_EQ(Round(kGrace), "HIDDEN1");
}

TEST_F(SpaceDropPlanning, EachStepWaitsForEveryShard) {
  ASSERT_EQ(Round(), "orders1(closed)");
  f_.Info(1).set_topology_version(1);
  EXPECT_EQ(Round(), "orders1(closed)");
  f_.Info(1).set_topology_version(2);
  EXPECT_EQ(Round(kGrace), "orders1(closed)");
  ASSERT_EQ(Round(kGrace), "HIDDEN1");
  f_.spec.space_states.clear();
  const v1::InfoResponse info = f_.Info(1);
  f_.Silence(1);
  EXPECT_EQ(Round(kGrace), "HIDDEN1") << "the name is still taken";
  f_.Storage(1).info = info;
  EXPECT_EQ(Round(), "orders2 PURGING1");
}

TEST_F(SpaceDropPlanning, NothingIsClosedBelowFormat7) {
  for (const std::uint32_t i : {0U, 1U}) f_.Info(i).set_state_version(kMutateFormat);
  f_.spec.max_format = kMutateFormat;
  f_.spec.spaces = {"orders", "new", "never"};
  f_.spec.space_states["new"] = SpaceState::kClosed;
  f_.spec.space_states["never"] = SpaceState::kDropped;
  EXPECT_EQ(Round(), "orders1");
  EXPECT_THAT(
      Message("Stalled"),
      ::testing::HasSubstr("space orders is not closed yet: its state needs data format 7"));
  for (const std::uint32_t i : {0U, 1U}) f_.Info(i).set_state_version(kSpaceStateFormat);
  f_.spec.max_format = 0;
  EXPECT_EQ(Round(), "orders1(closed) new2(closed)");
}

}  // namespace
}  // namespace etalon::controller::testing
