#include "engine/function/interpreter.h"

#include <chrono>
#include <cstddef>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "common/text/encoding.h"
#include "common/text/utf8.h"
#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string RepositoryFile(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(std::string(ETALON_SOURCE_DIR) + "/" + path).rdbuf();
  return text.str();
}

auto Invalid(const std::string& part) {
  return AllOf(StartsWith("INVALID_ARGUMENT/INVALID_CFG: "), HasSubstr(part));
}

class InterpreterTest : public FunctionTest {
 protected:
  // The exports as "name:r name:w ", or the error.
  std::string Declare(const std::vector<Module>& modules) {
    if (std::string error = Load(modules); !error.empty()) return error;
    const auto declarations = interpreter_->Declarations();
    if (!declarations.ok()) return declarations.status().ToString();
    std::string text;
    for (const Declaration& d : *declarations) text += d.name + (d.read_only ? ":r " : ":w ");
    return text;
  }
};

TEST_F(InterpreterTest, RunsTheBankExampleWithinSmallLimits) {
  ASSERT_EQ(Declare({{"bank", RepositoryFile("examples/bank/functions/bank.lua")}}),
            "bank.total:r bank.transfer:w ");
  tx_.records[{"accounts", "alice", "a"}] = R"({"balance": 100})";
  tx_.records[{"accounts", "alice", "b"}] = R"({"balance": 5})";
  EXPECT_EQ(Call("bank.transfer", R"({"from": "a", "to": "b", "amount": 30})"),
            R"({"from":70,"number":1,"to":35})");
  EXPECT_GT(interpreter_->steps_used(), 100);
  EXPECT_LT(interpreter_->steps_used(), limits_.steps / 10);
  EXPECT_EQ((tx_.records[{"transfers", "alice", "0000000001"}]),
            R"({"amount":30,"from":"a","to":"b"})");
  EXPECT_EQ(Call("bank.total"), "105");
  EXPECT_THAT(Call("bank.transfer", R"({"from": "a", "to": "b", "amount": 71})"),
              Fails("a holds only 70"));
  EXPECT_EQ(status_.hint().text, "INSUFFICIENT_FUNDS");
}

// Each example is a module whose first line names its file. A line "-- CALL ARGS => RESULT" is a
// call and the start of its result or message.
TEST_F(InterpreterTest, RunsTheExamplesOfTheReference) {
  std::istringstream page(RepositoryFile("docs/reference/lua.md"));
  std::vector<Module> modules;
  std::vector<std::string> calls;
  bool inside = false;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with("```")) {
      inside = line == "```lua";
      if (inside) modules.emplace_back();
    } else if (inside) {
      if (modules.back().name.empty()) modules.back().name = line.substr(3, line.find('.') - 3);
      if (line.find(" => ") != std::string::npos) calls.push_back(line.substr(3));
      modules.back().source += line + "\n";
    }
  }
  ASSERT_EQ(Load(modules), "");
  ASSERT_GE(calls.size(), 5);
  for (const std::string_view call : calls) {
    const std::size_t space = call.find(' ');
    const std::size_t arrow = call.find(" => ");
    const std::string result = Call(call.substr(0, space), call.substr(space, arrow - space));
    EXPECT_EQ(status_.ok() ? result : status_.hint().text + ": " + status_.message(),
              call.substr(arrow + 4));
  }
}

TEST_F(InterpreterTest, ExportsOnlyDeclaredFunctions) {
  EXPECT_EQ(Declare({{"b-2", "return {z = etalon.read_write(next), a = etalon.read_only(next)}"},
                     {"a_1", "return {f = etalon.read_only(next), helper = next, n = 1}"},
                     {"lib", "return {}"}}),
            "a_1.f:r b-2.a:r b-2.z:w ");
  for (const char* name :
       {"a_1.helper", "a_1.n", "a_1.g", "a_1", "a_1.", "x.f", ".f", "", "\xff"}) {
    EXPECT_THAT(Call(name), StartsWith("UNIMPLEMENTED/UNKNOWN_FUNCTION"));
    EXPECT_TRUE(text::IsUtf8(status_.message()));
  }
  EXPECT_EQ(Declare({}), "");
}

TEST_F(InterpreterTest, RejectsBadModules) {
  EXPECT_THAT(Load({{"m", "local x\nx = = 1"}}), Invalid("m.lua:2: unexpected symbol"));
  EXPECT_THAT(Load({{"m", "\n\xff"}}), Invalid("m.lua:2:"));
  EXPECT_THAT(Load({{"m", "return " + std::string(5000, '(')}}), Invalid("m.lua"));
  EXPECT_THAT(Load({{"m", "\x1bLuaT"}}), Invalid("m.lua:1: the file is bytecode"));
  EXPECT_THAT(Load({{"m", "\x1b[0mreturn {}"}}), Invalid("starts with an escape character"));
  EXPECT_THAT(Load({{"m", "#!lua\n\x1bLuaT"}}), Invalid("m.lua:2: unexpected symbol"));
  for (const char* name : {"", "a.b", "a b", "../a", "caf\xc3\xa9"}) {
    EXPECT_THAT(Load({{name, "return {}"}}), Invalid("module name"));
  }
  EXPECT_THAT(Load({{std::string(55, 'a'), "?"}}), Invalid(std::string(55, 'a') + ".lua:1:"));
  EXPECT_THAT(Load({{std::string(56, 'a'), ""}}), Invalid("1 to 55"));
  EXPECT_THAT(Load({{"m", ""}, {"m", ""}}), Invalid("two modules"));
  EXPECT_THAT(Load(std::vector<Module>(kMaxModules + 1)), Invalid("65 modules"));
  EXPECT_EQ(Load({{"a", std::string(kMaxSourceBytes, ' ')}}), "");
  EXPECT_THAT(Load({{"a", std::string(kMaxSourceBytes, ' ')}, {"b", " "}}),
              Invalid("262145 bytes"));
}

TEST_F(InterpreterTest, RejectsBadTopLevels) {
  EXPECT_THAT(Declare({{"m", ""}}), Invalid("m.lua: a module must return a table"));
  EXPECT_THAT(Declare({{"m", "\nerror('no')"}}), Invalid("m.lua:2: no"));
  EXPECT_THAT(Declare({{"m", "\nreturn {f = etalon.read_only(1)}"}}), Invalid("m.lua:2: bad arg"));
  EXPECT_THAT(Declare({{"m", "return {etalon.read_only(next)}"}}), Invalid("m.lua: an exported"));
  EXPECT_THAT(Declare({{"m", "return {['a.b'] = etalon.read_only(next)}"}}),
              Invalid("m.lua: the function name \"a.b\""));
  EXPECT_THAT(Declare({{"m",
                        "local m = {} for i = 1, 1025 do m['f' .. i] = etalon.read_only(next) "
                        "end return m"}}),
              Invalid("more than 1024 functions"));
  EXPECT_THAT(Declare({{"m", "\nlocal s = ('x'):rep(1 << 30)"}}),
              Invalid("m.lua:2: the function exceeded its memory limit"));
  clock_.tick = std::chrono::milliseconds(100);
  EXPECT_THAT(Declare({{"m", "\nwhile true do end"}}), Invalid("m.lua:2: the function exceeded"));
}

TEST_F(InterpreterTest, ReadsSourcesAsEditorsSaveThem) {
  for (const std::string start : {"", "\xEF\xBB\xBF", "#!/usr/bin/lua", "\xEF\xBB\xBF#!lua"}) {
    for (const char* newline : {"\n", "\r\n", "\r"}) {
      ASSERT_EQ(Load({{"m", start + newline + "-- caf\xe9" + newline +
                                "return {f = etalon.read_only(function() error([[a" + newline +
                                "b]]) end)}"}}),
                "");
      EXPECT_THAT(Call("m.f"), Fails("m.lua:3: a\nb"));
    }
  }
  for (const text::Encoding& encoding :
       {text::Encoding{"UTF-16LE", "\xFF\xFE"}, {"UTF-16BE", "\xFE\xFF"}, {"UTF-16LE", ""}}) {
    EXPECT_THAT(Load({{"m", *text::Encode("return {}", encoding)}}),
                Invalid("m.lua:1: the file is encoded in " + encoding.name + "; save it as UTF-8"));
  }
}

TEST_F(InterpreterTest, RequiresSiblingsOncePerRun) {
  ASSERT_EQ(Load({{"lib",
                   "x = 1 local lib = {n = 0} "
                   "lib.add = etalon.read_only(function(n) lib.n = lib.n + n end) return lib"},
                  {"m",
                   "return {f = etalon.read_only(function() require('lib').add(2) "
                   "require('lib').add(3) return {require('lib').n, x == nil} end)}"}}),
            "");
  EXPECT_EQ(Call("m.f"), "[5,true]");
  EXPECT_EQ(Call("m.f"), "[5,true]");
}

TEST_F(InterpreterTest, ReportsBadRequires) {
  EXPECT_THAT(Declare({{"a", "return require('b')"}, {"b", "\nlocal a = require('a')"}}),
              Invalid("b.lua:2: the module \"a\" requires itself"));
  EXPECT_THAT(Eval("require('os')"), Fails("m.lua:1: there is no module \"os\""));
  EXPECT_THAT(Declare({{"a", "pcall(require, 'b') require('b')"}, {"b", "error()"}}),
              Invalid("already failed"));
}

TEST_F(InterpreterTest, ReturnsResults) {
  EXPECT_EQ(Eval(""), "null");
  EXPECT_EQ(Eval("return nil, nil"), "null");
  EXPECT_EQ(Eval("return false, 'not an error'"), "false");
  EXPECT_EQ(Eval("return args == nil"), "true");
  EXPECT_EQ(Eval("return args == nil", " null "), "true");
  EXPECT_EQ(Eval("return args", "false"), "false");
  EXPECT_THAT(Eval("\nreturn next"), Fails("m.lua:2: cannot encode the result: JSON has no func"));
  EXPECT_THAT(Eval("", "{\"a\": \xff"), StartsWith("INVALID_ARGUMENT/MALFORMED: the arguments"));
  EXPECT_TRUE(text::IsUtf8(status_.message()));
}

TEST_F(InterpreterTest, ErrorsHaveACodeAndALine) {
  const struct {
    const char* body;
    const char* code;
    const char* message;
  } cases[] = {
      {"error('no')", "", "m.lua:2: no"},
      {"error('no', 0)", "", "m.lua:2: no"},
      {"error({code = 'C', message = 'no'})", "C", "m.lua:2: no"},
      {"error({code = 404})", "404", "m.lua:2: 404"},
      {"return nil, 'no'", "", "m.lua:2: no"},
      {"return nil, {code = 'C', message = 'no'}", "C", "m.lua:2: no"},
      {"local _, e = pcall(function() error('no') end)\nreturn nil, e", "", "m.lua:2: no"},
      {"error()", "", "m.lua:2: the error is a nil value"},
      {"error({})", "", "m.lua:2: the error is a table without a code or a message"},
      {"assert(false, 'caf\\xe9')", "", "m.lua:2: caf\\xe9"},
      {"error('not enough memory', 0)", "", "not enough memory"},
      {"local c <close> = setmetatable({}, {__close = function() error('second') end})\nerror('a')",
       "", "m.lua:2: second"}};
  for (const auto& c : cases) {
    SCOPED_TRACE(c.body);
    EXPECT_THAT(Eval(std::string("\n") + c.body), Fails(""));
    EXPECT_EQ(status_.message(), c.message);
    EXPECT_EQ(status_.hint().text, c.code);
  }
}

TEST_F(InterpreterTest, ErrorsAreShortAndValidText) {
  for (const std::string unit : {"'x'", "'\\u{20AC}'", "'\\u{1F600}'", "'\\xff'", "'\\x80'"}) {
    EXPECT_THAT(Eval("local s = (" + unit + "):rep(2000) error({code = s, message = s})"),
                Fails("..."));
    EXPECT_LE(status_.message().size(), 1024);
    EXPECT_LE(status_.hint().text.size(), 128);
    EXPECT_TRUE(text::IsUtf8(status_.message()) && text::IsUtf8(status_.hint().text));
  }
}

}  // namespace
}  // namespace etalon::function
