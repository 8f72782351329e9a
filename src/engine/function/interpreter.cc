#include "engine/function/interpreter.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/random.h"
#include "common/text/utf8.h"
#include "engine/function/budget.h"
#include "engine/function/failure.h"
#include "engine/function/hazards.h"
#include "engine/function/json.h"
#include "engine/function/long_number.h"
#include "engine/function/lua_api.h"
#include "engine/function/modules.h"
#include "engine/function/sandbox.h"
#include "engine/function/spellings.h"
#include "engine/function/transaction_binding.h"

namespace etalon::function {
namespace {

Status UnknownFunction(std::string_view name) {
  return {Code::kUnimplemented, Reason::kUnknownFunction,
          fmt::format("there is no function \"{}\"", text::Printable(name, 2 * kMaxNameBytes + 1))};
}

}  // namespace

class Interpreter::Impl {
 public:
  explicit Impl(const Clock& clock) : budget_(clock), lua_(budget_.lua()) {
    // The message handler of all protected calls stays in the first slot of the stack.
    lua_pushlightuserdata(lua_, this);
    lua_pushcclosure(lua_, OnError, 1);
  }

  Status Compile(const std::vector<Module>& modules) {
    return Protect([&] {
      hazards_.Attach(lua_);
      PushTransactionObject(lua_, transaction_);
      transaction_object_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
      PushGlobals(lua_, random_);
      return modules_.Compile(lua_, modules);
    });
  }

  Result<std::vector<Declaration>> Declarations() {
    std::vector<Declaration> declarations;
    for (std::size_t module = 0; module < modules_.size(); ++module) {
      const Status status =
          Execute(module, /*seed=*/0, Limits{}, [&] { return ListExports(module, declarations); });
      if (!status.ok()) {
        return InvalidArgument(WithFile(module, status.message()), Reason::kInvalidCfg);
      }
    }
    std::sort(declarations.begin(), declarations.end(),
              [](const Declaration& a, const Declaration& b) { return a.name < b.name; });
    return declarations;
  }

  Result<std::string> Run(const Invocation& invocation, Transaction& transaction) {
    steps_used_ = 0;
    hazards_.Reset();
    const std::size_t dot = invocation.function.find('.');
    const std::optional<std::size_t> module = modules_.Find(invocation.function.substr(0, dot));
    if (!module || dot == std::string_view::npos) return UnknownFunction(invocation.function);
    const std::string_view name = invocation.function.substr(dot + 1);
    if (name.size() > kMaxNameBytes) return UnknownFunction(invocation.function);

    std::string result;
    transaction_ = &transaction;
    Status status = Execute(*module, invocation.seed, invocation.limits,
                            [&] { return Call(name, invocation, result); });
    transaction_ = nullptr;
    if (status.ok()) return result;
    hazards_.Reset();
    return status;
  }

  std::uint64_t steps_used() const { return steps_used_; }
  const std::vector<std::string_view>& warnings() const { return hazards_.warnings(); }

 private:
  using Body = absl::FunctionRef<Status()>;

  // Runs `body` in protected mode. A Lua error becomes FUNCTION_FAILED.
  Status Protect(Body body) {
    Status status;
    auto enter = [&] { status = body(); };
    lua_pushcfunction(lua_, [](lua_State* lua) {
      (*static_cast<decltype(enter)*>(lua_touserdata(lua, 1)))();
      return 0;
    });
    lua_pushlightuserdata(lua_, &enter);
    const int outcome = lua_pcall(lua_, 1, 0, 1);
    Status described = std::exchange(error_, OkStatus());
    if (outcome == LUA_ERRRUN && !described.ok()) {
      status = std::move(described);
    } else if (outcome != LUA_OK) {
      // Lua does not call the handler for every kind of error.
      const bool has_text = lua_type(lua_, -1) == LUA_TSTRING;
      status = FailedPrecondition(Reason::kFunctionFailed,
                                  BoundedText(has_text ? ToView(lua_, -1) : "unknown error"));
    }
    lua_settop(lua_, 1);
    return status;
  }

  // Runs before the stack unwinds, while the line of the error is known.
  static int OnError(lua_State* lua) {
    Impl& self = BoundObject<Impl>(lua);
    if (!self.budget_.failed()) {
      self.error_ = DescribeError(lua, 1, SourceLine::Current(lua), Traceback(lua));
    }
    return 1;
  }

  // One run: calls `body` with a new instance of `module` at the top of the stack.
  Status Execute(std::size_t module, std::uint64_t seed, const Limits& limits, Body body) {
    random_ = Random(seed);
    budget_.Start(limits);
    Status status = Protect([&] {
      modules_.PushInstance(lua_, module);
      return body();
    });
    modules_.Reset(lua_);
    ResetLongNumbers(lua_);
    ResetSpellings(lua_);
    Status failure = budget_.Finish();
    steps_used_ = budget_.steps();
    return failure.ok() ? std::move(status) : std::move(failure);
  }

  std::string WithFile(std::size_t module, const std::string& message) const {
    if (StartsWithFile(message)) return message;
    return BoundedText(fmt::format("{}.lua: {}", modules_.name(module), message));
  }

  Status ListExports(std::size_t module, std::vector<Declaration>& declarations) {
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      const std::optional<Declared> declared = UnwrapDeclared(lua_);
      if (!declared) continue;
      if (lua_type(lua_, -2) != LUA_TSTRING) {
        return InvalidArgument("an exported function needs a name: its key must be a string");
      }
      const std::string_view name = ToView(lua_, -2);
      ETALON_RETURN_IF_ERROR(ValidateName("function", name));
      if (declarations.size() == kMaxFunctions) {
        return InvalidArgument(
            fmt::format("the modules export more than {} functions", kMaxFunctions));
      }
      declarations.push_back({fmt::format("{}.{}", modules_.name(module), name),
                              declared->access == Access::kReadOnly});
    }
    return OkStatus();
  }

  Status Call(std::string_view name, const Invocation& invocation, std::string& result) {
    PushView(lua_, name);
    lua_rawget(lua_, -2);
    const std::optional<Declared> declared = UnwrapDeclared(lua_);
    if (!declared) return UnknownFunction(invocation.function);
    const int first_result = lua_gettop(lua_);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, transaction_object_);
    ETALON_RETURN_IF_ERROR(PushArguments(invocation.args_json, declared->strict));
    lua_call(lua_, 2, LUA_MULTRET);
    ETALON_RETURN_IF_ERROR(CheckResults(first_result, declared->strict));

    Result<std::string> json = EncodeJson(lua_, first_result, invocation.limits.result_bytes);
    if (json.ok()) {
      result = *std::move(json);
      return OkStatus();
    }
    if (json.status().code() == Code::kOutOfRange) budget_.ExceedResultSize();
    return FailedPrecondition(
        Reason::kFunctionFailed,
        budget_.last_return().Prefix("cannot encode the result: " + json.status().message()));
  }

  // Returns the failure that the results stand for, if any. Leaves exactly two on the stack.
  Status CheckResults(int first, bool strict) {
    int last = lua_gettop(lua_);
    while (last > first && lua_isnil(lua_, last)) --last;
    const int error = first + 1;
    lua_settop(lua_, error);
    if (lua_toboolean(lua_, first) == 0 && lua_toboolean(lua_, error) != 0) {
      if (strict || lua_isnil(lua_, first))
        return DescribeError(lua_, error, budget_.last_return());
      hazards_.OnFalseAndError();
    }
    if (!strict || last <= first) return OkStatus();
    return FailedPrecondition(
        Reason::kFunctionFailed,
        budget_.last_return().Prefix(
            "the function returned more than one result; return one value, or nil and an error"));
  }

  Status PushArguments(std::string_view json, bool exact) {
    if (json.empty()) {
      lua_pushnil(lua_);
      return OkStatus();
    }
    const Status status =
        exact ? DecodeExactJson(lua_, json) : DecodeJson(lua_, json, kArgumentNumberWarning);
    ETALON_RETURN_IF_ERROR(status.Annotate("the arguments are not valid JSON"));
    // Many clients send null for "no arguments".
    if (IsJsonNull(lua_, -1)) {
      lua_pop(lua_, 1);
      lua_pushnil(lua_);
    }
    return OkStatus();
  }

  Budget budget_;
  lua_State* const lua_;
  Modules modules_;
  Hazards hazards_;
  Random random_{0};
  Transaction* transaction_ = nullptr;
  int transaction_object_ = LUA_NOREF;
  Status error_;  // From OnError to Protect.
  std::uint64_t steps_used_ = 0;
};

Result<std::unique_ptr<Interpreter>> Interpreter::Compile(const std::vector<Module>& modules,
                                                          const Clock& clock) {
  auto impl = std::make_unique<Impl>(clock);
  if (const Status status = impl->Compile(modules); !status.ok()) {
    return InvalidArgument(status.message(), Reason::kInvalidCfg);
  }
  return std::unique_ptr<Interpreter>(new Interpreter(std::move(impl)));
}

Interpreter::Interpreter(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Interpreter::~Interpreter() = default;

Result<std::vector<Declaration>> Interpreter::Declarations() { return impl_->Declarations(); }

Result<std::string> Interpreter::Run(const Invocation& invocation, Transaction& transaction) {
  return impl_->Run(invocation, transaction);
}

std::uint64_t Interpreter::steps_used() const { return impl_->steps_used(); }

const std::vector<std::string_view>& Interpreter::warnings() const { return impl_->warnings(); }

}  // namespace etalon::function
