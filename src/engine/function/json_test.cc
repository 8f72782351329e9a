#include <string>

#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

using JsonTest = FunctionTest;

TEST_F(JsonTest, RoundTrips) {
  for (const std::string json :
       {"[]", "{}", "[[],{},null,[null]]", R"({"":null,"a":{"b":[]}})", "9223372036854775807",
        "-9223372036854775808", "9007199254740993", "1.0", "-0.0", "0.1", "1e+300", "5e-324",
        R"("\u0000\u001f\"\\\b\f\n\r\t/é😀")", "true"}) {
    EXPECT_EQ(Eval("return json.decode(json.encode(args))", json), json);
  }
  const std::string deepest = std::string(100, '[') + std::string(100, ']');
  EXPECT_EQ(Eval("return args", deepest), deepest);
  EXPECT_EQ(Eval("return args", R"( "\ud83d\ude00" )"), "\"😀\"");
}

TEST_F(JsonTest, SortsKeysAndMarksArrays) {
  EXPECT_EQ(Eval("return {b = 1, ['é'] = 2, a = {}, B = json.array(), ab = json.null}"),
            R"({"B":[],"a":{},"ab":null,"b":1,"é":2})");
  EXPECT_EQ(Eval("table.remove(args) return json.array(args)", "[1]"), "[]");
  EXPECT_EQ(Eval("return {args[1] == json.null, json.decode('null') == json.null, #args, "
                 "tostring(json.null), json.encode(nil)}",
                 "[null]"),
            R"([true,true,1,"null","null"])");
  EXPECT_EQ(Eval("local t = {1} return {t, t}"), "[[1],[1]]");
  EXPECT_EQ(Eval("return setmetatable({a = 1}, {__len = error, __index = error, __pairs = error})"),
            R"({"a":1})");
  EXPECT_THAT(Eval("json.array(setmetatable({}, {}))"), Fails("has a metatable"));
}

TEST_F(JsonTest, RejectsWhatJsonCannotHold) {
  const auto encode = [&](const std::string& value) { return Eval("json.encode(" + value + ")"); };
  EXPECT_THAT(encode("0/0"), Fails("m.lua:1: json.encode: JSON has no NaN"));
  EXPECT_THAT(encode("{-math.huge}"), Fails("infinity"));
  EXPECT_THAT(encode("'\\xff'"), Fails("not valid UTF-8"));
  EXPECT_THAT(encode("{['\\xed\\xa0\\x80'] = 1}"), Fails("not valid UTF-8"));
  EXPECT_THAT(encode("tx"), Fails("no userdata values"));
  for (const char* table : {"{1, nil, 3}", "{1, a = 2}", "{[2] = 1}", "{[true] = 1}",
                            "{1, nil, 3, a = 1}", "json.array({a = 1})"}) {
    EXPECT_THAT(encode(table), Fails("all strings, or 1 to n")) << table;
  }
  EXPECT_THAT(Eval("local t = {} t.a = {t} return t"), Fails("contains itself"));
  EXPECT_THAT(Eval("local t = {} for i = 1, 100 do t = {t} end return t"),
              Fails("deeper than 100"));
}

TEST_F(JsonTest, RejectsMalformedText) {
  for (const std::string& json :
       {std::string(" "), std::string("{a:1}"), std::string("[1,]"), std::string("1 2"),
        std::string("1\0x", 3), std::string("\"\xff\""), std::string(R"("\ud800")"),
        std::string("1e999"), std::string("9223372036854775808"),
        std::string("-9223372036854775809"), std::string(101, '[') + std::string(101, ']')}) {
    EXPECT_THAT(Eval("", json), testing::StartsWith("INVALID_ARGUMENT/MALFORMED")) << json;
  }
  EXPECT_THAT(Eval("json.decode('[1,\\n?]')"),
              Fails("m.lua:1: json.decode: parse error at line 2, column 1"));
  EXPECT_THAT(Eval("json.decode(nil)"), Fails("string expected"));
}

TEST_F(JsonTest, Base64) {
  EXPECT_EQ(Eval(R"(return {base64.encode("\0\xff\xfe!"), base64.encode(""),
                            base64.decode("AP/+IQ==") == "\0\xff\xfe!"})"),
            R"(["AP/+IQ==","",true])");
  EXPECT_THAT(Eval("base64.decode('a*b')"), Fails("not base64"));
}

}  // namespace
}  // namespace etalon::function
