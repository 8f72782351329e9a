#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/bucket/chunk_records.h"
#include "engine/bucket/testing/shard.h"

namespace etalon::bucket::testing {
namespace {

// A shard that owns bucket 3, in run 1.
class RefillSteps : public ::testing::Test {
 protected:
  static v1::FormRequest Form(std::uint32_t format, bool owns = true) {
    v1::FormRequest form = TestForm(kB);
    form.set_format(format);
    if (!owns) return form;
    form.add_ranges()->set_first(3);
    form.mutable_ranges(0)->set_last(3);
    return form;
  }

  static std::string Record(std::uint64_t value, std::uint16_t space = 1,
                            std::optional<std::string_view> sharding_key = std::nullopt) {
    std::string payload;
    AppendChunkRecord(
        {store::DataKey(RoutingValue(value), kBuckets, SpaceId(space), "k", sharding_key), "old"},
        &payload);
    return payload;
  }

  static v1::Control Step(std::uint64_t run, std::uint64_t number, const std::string& payload = "",
                          const std::vector<std::uint32_t>& complete = {},
                          std::optional<std::uint32_t> partial = std::nullopt) {
    v1::Control control;
    v1::RefillStep& step = *control.mutable_refill();
    step.set_run(run);
    step.set_number(number);
    step.mutable_complete()->Add(complete.begin(), complete.end());
    if (partial) step.set_partial(*partial);
    step.set_payload(payload);
    step.set_crc(Crc32c(payload));
    step.set_epoch(100);
    return control;
  }

  void SetUp() override { ASSERT_TRUE(shard_.Do(Step(1, 0)).ok()); }

  Shard shard_{Form(kRefillFormat)};
};

TEST_F(RefillSteps, ABucketIsServedWithItsLastRecordsAcrossARestartAndADoubling) {
  ASSERT_TRUE(shard_.Do(Step(1, 1, Record(0) + Record(1), {0}, 1)).ok());
  EXPECT_EQ(shard_.sm->FindRow(0).value().epoch, Epoch(100));
  EXPECT_EQ(shard_.sm->CheckRead(RoutingValue(1), Epoch()).reason(), Reason::kWrongBucket);
  EXPECT_EQ(shard_.Do(PutCall(1, "k", "new")).status.reason(), Reason::kWrongBucket);
  EXPECT_TRUE(shard_.Do(PutCall(3, "k", "new")).status.ok());
  ASSERT_TRUE(shard_.Do(RebaseCommand(1)).ok());
  shard_.Restart();
  EXPECT_EQ(shard_.Do(Step(1, 3, "", {1})).code(), Code::kAborted);
  ASSERT_TRUE(shard_.Do(Step(1, 2, Record(5, 1, "customer"), {1, 2})).ok());
  EXPECT_EQ(shard_.sm->counts().active(), 8U);
  for (const std::uint64_t value : {0U, 1U, 5U}) EXPECT_EQ(shard_.Get(value, "k"), "old");
  EXPECT_EQ(shard_.Get(3, "k"), "new");
}

TEST_F(RefillSteps, NoStepOverwritesAWrite) {
  ASSERT_TRUE(shard_.Do(Step(1, 1, Record(0), {0})).ok());
  ASSERT_TRUE(shard_.Do(PutCall(0, "k", "new")).status.ok());
  EXPECT_EQ(shard_.Do(Step(1, 0)).code(), Code::kAborted);
  EXPECT_TRUE(shard_.Do(Step(1, 1, Record(0), {0})).ok());
  EXPECT_EQ(shard_.Do(Step(1, 2, Record(0), {0})).code(), Code::kAborted);
  EXPECT_EQ(shard_.Do(Step(1, 2, Record(3), {}, 3)).code(), Code::kAborted);
  EXPECT_EQ(shard_.Get(0, "k"), "new");
}

TEST_F(RefillSteps, ANewRunDeletesThePartialBucketAndFencesEarlierDecisions) {
  ASSERT_TRUE(shard_.Do(Step(1, 1, Record(0), {}, 0)).ok());
  ASSERT_TRUE(shard_.Do(Step(2, 0)).ok());
  EXPECT_EQ(shard_.Copy({0}).records_size(), 0);
  EXPECT_EQ(shard_.Do(Step(1, 1, Record(0), {}, 0)).code(), Code::kAborted);
  v1::Control create = ReleaseCommand(0, true);
  create.mutable_release()->set_refill_run(0);
  EXPECT_EQ(shard_.Do(create).reason(), Reason::kBucketInvalidUpdate);
  create.mutable_release()->set_refill_run(2);
  EXPECT_TRUE(shard_.Do(create).ok());
}

TEST_F(RefillSteps, ThePartialBucketYieldsToATransferACreationAndARetirement) {
  v1::Control retire;
  retire.mutable_retire();
  for (const v1::Control& rival : {ReceivingCommand({kA, Term(1), LogIndex(9)}, 1, {{4, 1}}),
                                   ReleaseCommand(4, true, 1), retire}) {
    Shard shard(Form(kRefillFormat, /*owns=*/false));
    ASSERT_TRUE(shard.Do(Step(1, 0)).ok());
    ASSERT_TRUE(shard.Do(Step(1, 1, Record(0) + Record(4), {}, 0)).ok());
    ASSERT_TRUE(shard.Do(RebaseCommand(1)).ok());
    ASSERT_TRUE(shard.Do(rival).ok());
    EXPECT_EQ(shard.Copy({0, 4}).records_size(), 0);
    EXPECT_FALSE(shard.sm->refill().has_partial());
    EXPECT_EQ(shard.Do(Step(1, 2, "", {0})).code(), Code::kAborted);
  }
}

TEST_F(RefillSteps, InvalidStepsChangeNothing) {
  ASSERT_TRUE(shard_.Do(Step(1, 1, "", {}, 0)).ok());
  v1::Control flipped = Step(1, 2, Record(0), {0});
  flipped.mutable_refill()->mutable_payload()->back() = 'x';
  for (const v1::Control& bad :
       {flipped, Step(1, 2, "\xff", {0}), Step(1, 2, Record(0) + Record(3), {0}),
        Step(1, 2, Record(0, 9), {0}), Step(1, 2, "", {0, kBuckets}), Step(1, 2, "", {0}, 0),
        Step(1, 2, "", {1}), Step(2, 0, "", {0})}) {
    EXPECT_EQ(shard_.Do(bad).code(), Code::kInvalidArgument);
  }
  EXPECT_EQ(shard_.Copy({0, 3}).records_size(), 0);
  EXPECT_EQ(shard_.sm->counts().active(), 1U);
  EXPECT_EQ(shard_.sm->refill().next_step(), 2U);
  EXPECT_EQ(Shard(Form(kRestoreFormat)).Do(Step(1, 0)).reason(), Reason::kFormatTooOld);
}

TEST_F(RefillSteps, RejectsTheRequestIdsThatTheBackupMayContain) {
  shard_.wall_millis = 1'800'000'000'000;
  const std::uint64_t latest = shard_.wall_millis + 5000;
  v1::Control step = Step(1, 1, Record(0), {0});
  step.mutable_refill()->set_latest_expiry_micros(latest * 1000);
  ASSERT_TRUE(shard_.Do(step).ok());
  EXPECT_EQ(shard_.Do(Expiring(PutCall(0, "k", "v"), 1, latest)).status.reason(),
            Reason::kRequestExpired);
  EXPECT_TRUE(shard_.Do(Expiring(PutCall(0, "k", "v"), 2, latest + 1)).status.ok());
}

TEST_F(RefillSteps, RejectsAValueWithoutItsExpiry) {
  v1::FormRequest form = Form(kMutateFormat);
  form.mutable_topology()->mutable_spaces(0)->set_default_ttl_millis(0);
  Shard shard(form);
  ASSERT_TRUE(shard.Do(Step(1, 0)).ok());
  EXPECT_EQ(shard.Do(Step(1, 1, Record(0), {0})).code(), Code::kInvalidArgument);
  EXPECT_TRUE(shard.Do(Step(1, 1, Record(0, 2), {0})).ok());
}

}  // namespace
}  // namespace etalon::bucket::testing
