#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <variant>

#include "operator/plan/testing/fixture.h"
#include "proto/format.h"

namespace etalon::controller::testing {
namespace {

using ::testing::HasSubstr;

class TtlSpacePlanning : public ::testing::Test {
 protected:
  TtlSpacePlanning() {
    f_.spec.version = "0.3.0";
    f_.spec.spaces = {"orders", "logins", "plain"};
    f_.spec.ttl_millis["logins"] = 1000;
    for (const std::uint32_t i : {0U, 1U}) {
      f_.Info(i).set_max_format(kMutateFormat);
      f_.Info(i).set_state_version(kMutateFormat);
      f_.RouterInfo(i).set_max_format(kMutateFormat);
    }
  }

  // Stores the planned spaces, and describes them.
  std::string Spaces() {
    for (const Action& action : f_.Plan().actions) {
      if (const auto* create = std::get_if<CreateTopology>(&action)) {
        *f_.Topology().mutable_spaces() = create->topology.spaces();
      }
    }
    std::string text;
    for (const v1::Space& space : f_.Topology().spaces()) {
      text += (text.empty() ? "" : " ") + space.name();
      if (space.has_default_ttl_millis()) text += "=" + std::to_string(space.default_ttl_millis());
    }
    return text;
  }
  std::string Message(const char* type) const { return f_.Plan().report.Find(type)->message; }

  Fixture f_ = Fixture::AtRest(2);
};

TEST_F(TtlSpacePlanning, WaitsForFormat6OnEveryShardAndHoldsUpNoOtherSpace) {
  for (const std::uint32_t i : {0U, 1U}) f_.Info(i).set_state_version(kRestoreFormat);
  f_.spec.max_format = kRestoreFormat;
  EXPECT_EQ(Spaces(), "orders plain");
  EXPECT_THAT(Message("Stalled"), HasSubstr("format 6, but spec.maxFormat allows at most 5"));
  f_.spec.max_format = 0;
  f_.Info(0).set_state_version(kMutateFormat);
  EXPECT_EQ(Spaces(), "orders plain");
  EXPECT_THAT(Message("Ready"), HasSubstr("format 6, which shard-1 has not reported"));
  f_.Info(1).set_state_version(kMutateFormat);
  EXPECT_EQ(Spaces(), "orders plain logins=1000");
}

TEST_F(TtlSpacePlanning, AShardThatDoesNotRespondMayBeInAnyFormat) {
  f_.Silence(1);
  EXPECT_EQ(Spaces(), "orders plain");
}

TEST_F(TtlSpacePlanning, OnlyTheDefaultCanChangeEvenAfterARemoval) {
  EXPECT_EQ(Spaces(), "orders logins=1000 plain");
  f_.spec.ttl_millis["logins"] = 0;
  EXPECT_EQ(Spaces(), "orders logins=0 plain");
  f_.spec.spaces.clear();
  f_.spec.ttl_millis.clear();
  EXPECT_EQ(Spaces(), "orders logins=0 plain");
  EXPECT_EQ(Message("Stalled"), "");
  f_.spec.spaces = {"logins", "plain", "more"};
  f_.spec.ttl_millis["plain"] = 1000;
  EXPECT_EQ(Spaces(), "orders logins=0 plain more");
  EXPECT_THAT(Message("Stalled"), HasSubstr("space logins was created with ttl"));
  EXPECT_THAT(Message("Stalled"), HasSubstr("space plain was created without ttl"));
}

}  // namespace
}  // namespace etalon::controller::testing
