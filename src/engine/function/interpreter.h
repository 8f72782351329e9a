// Runs stored functions in a Lua 5.4 sandbox (docs/develop/functions.md).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "engine/function/transaction.h"
#include "env/clock.h"

namespace etalon::function {

inline constexpr std::size_t kMaxModules = 64;
inline constexpr std::size_t kMaxSourceBytes = std::size_t{256} << 10;  // Of all modules together.
inline constexpr std::size_t kMaxFunctions = 1024;

struct Module {
  std::string name;  // Without ".lua".
  std::string source;
};

struct Declaration {
  std::string name;  // "module.function"
  bool read_only = false;
};

// Of one run, including the top level of its module.
struct Limits {
  // Lua instructions, plus a charge for the work of library functions and transactions.
  std::uint64_t steps = 20'000'000;
  // Single instructions can be slow on long strings, and reads can wait for the disk.
  Duration time = std::chrono::seconds(2);
  std::size_t memory_bytes = std::size_t{16} << 20;  // Beyond the compiled modules.
  std::size_t result_bytes = std::size_t{1} << 20;
};

struct Invocation {
  std::string_view function;
  std::string_view args_json;  // Empty means nil.
  std::uint64_t seed = 0;      // Of math.random.
  Limits limits;
};

// Each run gets a fresh instance of its module, so no state passes from one run to the next. An
// interpreter may move between threads, but runs on one at a time.
class Interpreter {
 public:
  // Compiles the modules without running them. INVALID_ARGUMENT/INVALID_CFG, with the file and
  // line, for a syntax error, a bad name or too many or too large modules. `clock` outlives it.
  static Result<std::unique_ptr<Interpreter>> Compile(const std::vector<Module>& modules,
                                                      const Clock& clock);
  ~Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  // Runs the top level of each module and returns the exported functions, sorted by name.
  // INVALID_ARGUMENT/INVALID_CFG, with the file and line, if that fails or exceeds the limits.
  Result<std::vector<Declaration>> Declarations();

  // Returns the function's result as JSON. After a failure the caller discards the transaction.
  //   FAILED_PRECONDITION/FUNCTION_FAILED  the function raised or returned an error; hint.text is
  //                                        its code. The message is valid UTF-8 of at most 1 KiB
  //   RESOURCE_EXHAUSTED/FUNCTION_LIMIT    the message names the limit
  //   INVALID_ARGUMENT/MALFORMED           the arguments are not JSON
  //   UNIMPLEMENTED/UNKNOWN_FUNCTION
  //   any failure that ended the transaction, unchanged
  // The first two have hint.traceback if Lua code was running.
  Result<std::string> Run(const Invocation& invocation, Transaction& transaction);
  // The steps of the last run, roughly.
  std::uint64_t steps_used() const;
  // Likely mistakes of the last run, if it succeeded. The texts are static and name the remedy.
  const std::vector<std::string_view>& warnings() const;

 private:
  class Impl;
  explicit Interpreter(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace etalon::function
