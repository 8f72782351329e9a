#include "engine/function/hazards.h"

#include <string>

#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

using HazardsTest = FunctionTest;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr char kHalfATransfer[] =
    "return pcall(function() tx.space.s:put('k', '0') tx.space.s:insert('k', '100') end)";

TEST_F(HazardsTest, FalseAndAnErrorAfterAWriteSucceedsWithAWarning) {
  for (const char* body : {kHalfATransfer, "tx.space.s:delete('k') return false, 'no'"}) {
    EXPECT_EQ(Eval(body), "false");
    EXPECT_THAT(interpreter_->warnings(), ElementsAre(kFalseCommittedWarning));
  }
}

TEST_F(HazardsTest, AStrictFunctionFailsInsteadOfDroppingAResult) {
  for (const char* declaration : {"etalon.strict.read_write", "etalon.strict.read_only"}) {
    declaration_ = declaration;
    EXPECT_THAT(Eval(kHalfATransfer), Fails("already exists"));
    EXPECT_EQ(status_.hint().text, "KEY_EXISTS");
    EXPECT_THAT(interpreter_->warnings(), IsEmpty());
    EXPECT_THAT(Eval("\nreturn false, 'no'"), Fails("m.lua:2: no"));
    EXPECT_THAT(Eval("return nil, 'no', 3"), Fails("m.lua:1: no"));
    for (const char* body : {"return 1, 2", "return pcall(function() return nil, 'no' end)",
                             "return table.unpack({[500] = 1}, 1, 500)"}) {
      EXPECT_THAT(Eval(body), Fails("more than one result")) << body;
    }
    EXPECT_EQ(Eval(""), "null");
    EXPECT_EQ(Eval("return false"), "false");
    EXPECT_EQ(Eval("return 1, nil, nil"), "1");
  }
}

TEST_F(HazardsTest, AlteredNumbersWarnOnce) {
  EXPECT_EQ(Eval("return json.encode(json.decode('[12345678901234567.89,19.90]'))"),
            R"("[12345678901234568.0,19.9]")");
  EXPECT_THAT(interpreter_->warnings(), ElementsAre(kDecodedNumberWarning));
  EXPECT_EQ(Eval("return args", "[19.90]"), "[19.9]");
  EXPECT_THAT(interpreter_->warnings(), ElementsAre(kArgumentNumberWarning));
  EXPECT_EQ(Call("m.f", "[19.9]"), "[19.9]");
  EXPECT_THAT(interpreter_->warnings(), IsEmpty());
}

TEST_F(HazardsTest, ALongScanHidesNoWarning) {
  limits_ = {};
  EXPECT_EQ(Eval("for i = 1, 3000 do json.decode(i .. '.10') end return json.decode('0.50')"),
            "0.5");
  EXPECT_THAT(interpreter_->warnings(), ElementsAre(kDecodedNumberWarning));
}

TEST_F(HazardsTest, HarmlessAndFailedRunsDoNotWarn) {
  for (const char* body :
       {"return false, 'nothing was written'", "tx.space.s:put('k', '') return false",
        "return pcall(function() tx.space.missing:put('k', '') end)",
        "return json.decode('[19.90]')[1] * 2", "return json.decode('[0.1,5.0,7]')",
        "return json.decode_exact('[19.90]')", "json.encode(json.decode('19.90')) error('no')"}) {
    EXPECT_THAT(Eval(body), testing::Not(testing::StartsWith("INVALID")));
    EXPECT_THAT(interpreter_->warnings(), IsEmpty()) << body;
  }
}

}  // namespace
}  // namespace etalon::function
