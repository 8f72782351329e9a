// Tests the Lua that is compiled in: faults of its earlier releases, and its build options.
#include <fmt/format.h>

#include <string>

#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

class LanguageTest : public FunctionTest {
 protected:
  // Moves the following code up the stack, so that for some count a call has to grow the stack.
  static std::string Locals(int count) {
    std::string code;
    for (int i = 0; i < count; ++i) code += fmt::format("local unused{} = {} ", i, i);
    return code;
  }

  static constexpr int kMaxLocals = 100;
};

TEST_F(LanguageTest, JoinsALongNumberIntoAKeyAtEveryStackDepth) {
  declaration_ = "etalon.strict.read_write";
  const std::string body = R"(
      for _, item in ipairs(args.items) do
        local key = "order:" .. args.no .. ":item:" .. item.id
        tx.space.orders:put(key, "1")
        return "item:" .. item.id .. ":qty"
      end)";
  for (int locals = 0; locals < kMaxLocals; ++locals) {
    SCOPED_TRACE(locals);
    tx_.records.clear();
    EXPECT_EQ(Eval(Locals(locals) + body, R"({"no": 7, "items": [{"id": 18446744073709551615}]})"),
              R"("item:18446744073709551615:qty")");
    EXPECT_THAT(tx_.records, ::testing::ElementsAre(::testing::Key(FakeTransaction::Address(
                                 "orders", "alice", "order:7:item:18446744073709551615"))));
  }
}

TEST_F(LanguageTest, ContinuesAConcatenationAfterItsMetamethodHasGrownTheStack) {
  const std::string body = R"(
      local function deep(n) if n == 0 then return "x" end return (deep(n - 1)) end
      local value = setmetatable({}, {__concat = function(left) return left .. deep(50) end})
      return "a" .. "b" .. "c" .. value)";
  for (int locals = 0; locals < kMaxLocals; locals += 9) {
    EXPECT_EQ(Eval(Locals(locals) + body), R"("abcx")") << locals;
  }
}

TEST_F(LanguageTest, IndexesAnUpvalueWithAComparison) {
  EXPECT_EQ(Eval(R"(
      local fees = {[true] = 5, [false] = 9}
      local function fee(amount, other) return fees[amount < 100] end
      return {fee(50, {[true] = -1, [false] = -1}), fee(500, {[true] = -1, [false] = -1})})"),
            "[5,9]");
}

TEST_F(LanguageTest, AppliesABitwiseConstantInAFunctionWithManyConstants) {
  std::string constants;
  for (int i = 0; i < 300; ++i) constants += fmt::format("{}.5,", i);
  EXPECT_EQ(Eval("local all = {" + constants + "} return 1 | (args.a or 4)", R"({"a": 2})"), "3");
  EXPECT_EQ(Eval("local all = {" + constants + "} return 1 | (2 or 4)"), "3");
}

TEST_F(LanguageTest, ClosesTheVariableOfALoopThatIsLeftWithBreak) {
  EXPECT_EQ(Eval(R"(
      local closed = false
      local guard = setmetatable({}, {__close = function() closed = true end})
      for key in next, {1}, nil, guard do
        local function capture() return key end
        break
      end
      return closed)"),
            "true");
}

TEST_F(LanguageTest, RejectsAStrayContinuationByte) {
  EXPECT_THAT(Eval(R"(for _ in utf8.codes("a\x80b") do end)"), Fails("invalid UTF-8 code"));
}

TEST_F(LanguageTest, LessOrEqualFallsBackToTheMetamethodOfLess) {
  EXPECT_EQ(Eval(R"(
      local by_rank = {__lt = function(a, b) return a.rank < b.rank end}
      local low, high = setmetatable({rank = 1}, by_rank), setmetatable({rank = 2}, by_rank)
      return {low <= high, high <= low, low <= low})"),
            "[true,false,true]");
}

}  // namespace
}  // namespace etalon::function
