#include <cstddef>
#include <string>

#include "common/random.h"
#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

class ExactJsonTest : public FunctionTest {
 protected:
  ExactJsonTest() { declaration_ = "etalon.strict.read_write"; }
};

TEST_F(ExactJsonTest, UntouchedNumbersKeepTheirText) {
  const std::string numbers =
      "[12345678901234567.89,19.90,19.9,19.900,1e400,-1E+400,1e-400,18446744073709551615,"
      "-9223372036854775809,-9223372036854775808,-0,0,-0.0,0.00,0e999,1E3,100000.0,4.9e-324,"
      "1.7976931348623157e308,1.8e308,0.10000000000000001,1e99999999999999999999999," +
      std::string(400, '9') + ",1." + std::string(400, '0') + "]";
  const std::string head = R"({"\"1e400\\":"-2.50","a":{"b":2.50,"c":true},"list":)" + numbers;
  std::string& record = tx_.records[{"s", "alice", "k"}];
  record = head + R"(,"n":1})";
  EXPECT_EQ(Eval("local d = json.decode_exact(tx.space.s:get('k')) d.n = d.n + 1 "
                 "tx.space.s:put('k', json.encode(d)) return args",
                 numbers),
            numbers);
  EXPECT_EQ(record, head + R"(,"n":2})");
  EXPECT_THAT(interpreter_->warnings(), testing::IsEmpty());
  const std::string deepest = std::string(99, '[') + numbers + std::string(99, ']');
  EXPECT_EQ(Eval("return args", deepest), deepest);
}

TEST_F(ExactJsonTest, RandomNumbersKeepTheirText) {
  ASSERT_EQ(Eval("return args"), "null");
  Random random(1);
  const auto digits = [&] { return std::to_string(random.Next() >> random.Below(64)); };
  for (int i = 0; i < 5000; ++i) {
    std::string json = random.Chance(1, 2) ? "[-" : "[";
    json += digits();
    if (random.Chance(1, 2)) json.append(".").append(random.Below(3), '0').append(digits());
    if (random.Chance(1, 2)) {
      json.append(random.Chance(1, 2) ? "e-" : "E").append(std::to_string(random.Below(340)));
    }
    json += ']';
    ASSERT_EQ(Call("m.f", json), json);
  }
}

TEST_F(ExactJsonTest, ChangedNumbersLoseTheirSpelling) {
  EXPECT_EQ(Eval("args[1], args[2], args[3], args[4], args[5] = args[1] * 2, 5, -0.0, '1.50', 0.0 "
                 "return args",
                 "[19.90,5.00,0.00,1.50,-0,7.70]"),
            R"([39.8,5,-0.0,"1.50",0.0,7.70])");
  EXPECT_EQ(Eval("return args", R"({"a":1.50,"a":1.5,"b":-0,"b":0})"), R"({"a":1.5,"b":0})");
}

TEST_F(ExactJsonTest, MovedNumbersKeepTheirValue) {
  EXPECT_EQ(Eval("table.remove(args, 1) return args",
                 R"([18446744073709551615,18446744073709551614,1.10,{"a":2.20}])"),
            R"([18446744073709551614,1.1,{"a":2.20}])");
  EXPECT_EQ(Eval("return {x = args}", " 12345678901234567.89 "), R"({"x":12345678901234567.89})");
  EXPECT_EQ(Eval("return args", "19.90"), "19.9");
}

TEST_F(ExactJsonTest, NumbersReadNaturally) {
  for (const std::string condition :
       {"price == 19.9 and math.type(price) == 'float' and getmetatable(args) == nil",
        "args.float == 2^63",
        "type(long) == 'number' and math.type(long) == 'float' and type(json.null) == 'userdata'",
        "long + 1 == 3.5 and 1 - long == -1.5 and long * long == 6.25 and long / '2' == 1.25",
        "long // 1 == 2 and long % 1 == 0.5 and long ^ 2 == 6.25 and -long == -2.5",
        "tonumber(long) == 2.5 and math.floor(long) == 2 and math.max(1, long) == long",
        "long > 2.5 and long ~= 2.5 and long <= 3 and long ~= json.null",
        "('%.2f %s'):format(long, id) == '2.50 18446744073709551615'",
        "tostring(huge) == '1e400' and 1 .. huge == '11e400' and table.concat({huge}) == '1e400'",
        "huge < math.huge and -math.huge < huge and not (huge <= 0/0) and not (huge >= 0/0)",
        "huge == json.decode_exact('10.0E399') and huge >= huge",
        "id ~= json.decode_exact('18446744073709551614') and id > math.maxinteger",
        "({[id] = true})[json.decode_exact('18446744073709551615')]",
        "getmetatable(id) == false"}) {
    EXPECT_EQ(Eval("local price, long, id, huge = table.unpack(args.list) return " + condition,
                   R"({"list": [19.90, 2.50000000000000000001, 18446744073709551615, 1e400],
                       "float": 9.223372036854776e+18})"),
              "true")
        << condition;
  }
  EXPECT_EQ(Eval("table.sort(args) return args", "[2e400,1e-400,-1e400,0,11e399,-2e400,-1e-400]"),
            "[-2e400,-1e400,-1e-400,0,1e-400,11e399,2e400]");
  EXPECT_THAT(Eval("return args < '1'", "1e400"), Fails("compare number with string"));
  EXPECT_THAT(Eval("return args + nil", "1e400"), Fails("m.lua:1: attempt to perform arithmetic"));
  EXPECT_THAT(Eval("return args + 1", "1e400"), Fails("infinity"));
}

TEST_F(ExactJsonTest, RejectsMalformedNumbers) {
  for (const char* json : {"-", "01", "01e400", "[1.e400]", "1e", "1e400e1", "[1-2]", "+1e400",
                           ".1e400", "[1e400 1]", "{1e400:1}", "0x10", "[1.5.5]", "\"\\", "NaN"}) {
    EXPECT_THAT(Eval("", json), testing::StartsWith("INVALID_ARGUMENT/MALFORMED")) << json;
  }
  EXPECT_THAT(Eval("json.decode_exact('[1e400,?]')"),
              Fails("m.lua:1: json.decode_exact: parse error at line 1, column 8"));
}

TEST_F(ExactJsonTest, ChargesForLongTexts) {
  const std::string zeros(4000, '0');
  const std::string args = "[1" + zeros + ",[1." + zeros + "]]";
  for (const std::string work :
       {"n < 1", "tonumber(n)", "math.abs(n)", "json.encode(n)", "json.encode(args[2])"}) {
    EXPECT_THAT(Eval("local n = args[1] for i = 1, 50 do local _ = " + work + " end", args),
                Exceeds("steps"))
        << work;
  }
  limits_.result_bytes = 6000;
  EXPECT_THAT(Eval("return args", args), Exceeds("result limit"));
}

TEST_F(ExactJsonTest, TextsAreCollectedWithTheirValues) {
  limits_.steps = 10'000'000;
  EXPECT_EQ(Eval("for i = 1, 20000 do json.decode_exact(('[%d.10,%de400]'):format(i, i)) end "
                 "return args",
                 "[1.10,1e400]"),
            "[1.10,1e400]");
}

TEST_F(ExactJsonTest, StaysUsableWhereverMemoryRunsOut) {
  const std::string json = R"({"a":[1.10,1e400],"b":2.20})";
  ASSERT_EQ(Eval("return json.decode_exact(json.encode(args))", json), json);
  for (std::size_t bytes = 0; bytes < 5000; bytes += 8) {
    limits_.memory_bytes = bytes;
    ASSERT_THAT(Call("m.f", json), testing::AnyOf(json, Exceeds("memory"))) << bytes;
  }
  EXPECT_TRUE(status_.ok());
}

}  // namespace
}  // namespace etalon::function
