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
#include "engine/function/json.h"
#include "engine/function/lua_api.h"
#include "engine/function/modules.h"
#include "engine/function/sandbox.h"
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
    if (!status.ok()) return status;
    return result;
  }

  std::uint64_t steps_used() const { return steps_used_; }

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
    if (!self.budget_.failed()) self.error_ = DescribeError(lua, 1, SourceLine::Current(lua));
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
      const std::optional<Access> access = UnwrapDeclared(lua_);
      if (!access) continue;
      if (lua_type(lua_, -2) != LUA_TSTRING) {
        return InvalidArgument("an exported function needs a name: its key must be a string");
      }
      const std::string_view name = ToView(lua_, -2);
      ETALON_RETURN_IF_ERROR(ValidateName("function", name));
      if (declarations.size() == kMaxFunctions) {
        return InvalidArgument(
            fmt::format("the modules export more than {} functions", kMaxFunctions));
      }
      declarations.push_back(
          {fmt::format("{}.{}", modules_.name(module), name), *access == Access::kReadOnly});
    }
    return OkStatus();
  }

  Status Call(std::string_view name, const Invocation& invocation, std::string& result) {
    PushView(lua_, name);
    lua_rawget(lua_, -2);
    if (!UnwrapDeclared(lua_)) return UnknownFunction(invocation.function);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, transaction_object_);
    ETALON_RETURN_IF_ERROR(PushArguments(invocation.args_json));
    lua_call(lua_, 2, 2);
    if (lua_isnil(lua_, -2) && lua_toboolean(lua_, -1) != 0) {
      return DescribeError(lua_, -1, budget_.last_return());
    }

    Result<std::string> json = EncodeJson(lua_, -2, invocation.limits.result_bytes);
    if (json.ok()) {
      result = *std::move(json);
      return OkStatus();
    }
    if (json.status().code() == Code::kOutOfRange) budget_.ExceedResultSize();
    return FailedPrecondition(
        Reason::kFunctionFailed,
        budget_.last_return().Prefix("cannot encode the result: " + json.status().message()));
  }

  Status PushArguments(std::string_view json) {
    if (json.empty()) {
      lua_pushnil(lua_);
      return OkStatus();
    }
    ETALON_RETURN_IF_ERROR(DecodeJson(lua_, json).Annotate("the arguments are not valid JSON"));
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

}  // namespace etalon::function
