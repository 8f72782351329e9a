#include "storage/node/functions/function_checks.h"

#include <memory>
#include <utility>

#include "engine/function/interpreter.h"
#include "storage/node/functions/function_code.h"

namespace etalon::storage {
namespace {

Result<v1::FunctionSet> WithDeclarations(v1::FunctionSet set, const Clock& clock) {
  ETALON_ASSIGN_OR_RETURN(const auto interpreter,
                          function::Interpreter::Compile(ModulesOf(set), clock));
  ETALON_ASSIGN_OR_RETURN(const auto declarations, interpreter->Declarations());
  set.clear_declarations();
  for (const function::Declaration& declared : declarations) {
    v1::FunctionDeclaration& out = *set.add_declarations();
    out.set_name(declared.name);
    out.set_read_only(declared.read_only);
  }
  return set;
}

}  // namespace

void FunctionChecks::Check(v1::FunctionSet set, Done done) {
  if (std::exchange(running_, true)) {
    return done(Unavailable(Reason::kNone, "this replica is checking other modules. Retry later"));
  }
  const auto result = std::make_shared<Result<v1::FunctionSet>>(std::move(set));
  pool_.Run(
      ReadPriority::kBackground,
      [result, &clock = clock_] { *result = WithDeclarations(std::move(**result), clock); },
      tasks_.Bind([this, result, done = std::move(done)]() mutable {
        running_ = false;
        done(std::move(*result));
      }));
}

}  // namespace etalon::storage
