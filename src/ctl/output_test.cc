#include "ctl/output.h"

#include <gtest/gtest.h>

#include <limits>

namespace etalon::ctl {
namespace {

TEST(Table, AlignsColumnsAndHasNoSpaceAtTheEnd) {
  Table table({"A", "LONG"});
  table.Row({"wide cell", "1"});
  table.Row({"x", "22"});
  EXPECT_EQ(table.Text(), "A          LONG\nwide cell  1\nx          22\n");
}

TEST(Table, JsonHasKeysAndTypesOfItsOwn) {
  Table table({"SHARD", "LEVEL", {"DATA", "bytes"}, "LOCKED", "ETALON", "PEER"});
  table.Row({"shard-0", 3u, Bytes(1536), YesNo(false), Rounded(1.5), None()});
  EXPECT_EQ(table.Text(),
            "SHARD    LEVEL  DATA     LOCKED  ETALON  PEER\n"
            "shard-0  3      1.5 KiB  no      2       -\n");
  EXPECT_EQ(
      table.Json().dump(),
      R"([{"bytes":1536,"etalon":1.5,"level":3,"locked":false,"peer":null,"shard":"shard-0"}])");
}

TEST(Table, PercentMayBeInfinite) {
  EXPECT_EQ(Percent(0.125).text, "12.5%");
  EXPECT_EQ(Percent(0.125).value, 12.5);
  EXPECT_EQ(Percent(std::numeric_limits<double>::infinity()).text, "inf");
  EXPECT_EQ(Percent(std::numeric_limits<double>::infinity()).value, "inf");
}

TEST(Output, JsonHoldsAnyBytes) {
  Table table({"VALUE"});
  table.Row({"\xff\xfe"});
  const auto read = nlohmann::json::parse(JsonText(table.Json()), nullptr, false);
  ASSERT_EQ(read.size(), 1u);
  EXPECT_NE(read[0].value("value", ""), "");
}

TEST(Output, HumanNumbers) {
  EXPECT_EQ(HumanBytes(0), "0 B");
  EXPECT_EQ(HumanBytes(1023), "1023 B");
  EXPECT_EQ(HumanBytes(1536), "1.5 KiB");
  EXPECT_EQ(HumanBytes(5ull << 40), "5.0 TiB");
  EXPECT_EQ(HumanMillis(250), "250 ms");
  EXPECT_EQ(HumanMillis(90'000), "90 s");
  EXPECT_EQ(HumanMillis(3'600'000), "60 min");
}

TEST(Output, ExitCodesTellKindsApart) {
  EXPECT_EQ(ExitCode(OkStatus()), 0);
  EXPECT_EQ(ExitCode(InvalidArgument("x")), 2);
  EXPECT_EQ(ExitCode(NotFound("x")), 3);
  EXPECT_EQ(ExitCode(Unavailable(Reason::kNone, "x")), 4);
  EXPECT_EQ(ExitCode(FailedPrecondition(Reason::kNone, "x")), 5);
  EXPECT_EQ(ExitCode(Internal("x")), 1);
}

}  // namespace
}  // namespace etalon::ctl
