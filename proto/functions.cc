#include "proto/functions.h"

#include <array>
#include <cstddef>

namespace etalon {
namespace {

// In the order of the enum.
constexpr std::array<std::string_view, 7> kFunctionNames = {"delete", "get", "insert", "put",
                                                            "scan",   "txn", "update"};
static_assert(kFunctionNames.size() == static_cast<std::size_t>(Function::kOther));

}  // namespace

Function FunctionNamed(std::string_view name) {
  for (std::size_t i = 0; i < kFunctionNames.size(); ++i) {
    if (name == kFunctionNames[i]) return static_cast<Function>(i);
  }
  return Function::kOther;
}

std::string_view FunctionName(Function function) {
  return function == Function::kOther ? "other"
                                      : kFunctionNames[static_cast<std::size_t>(function)];
}

bool IsRepeatable(const v1::ClientCall& call) {
  return IsRead(call.function()) || call.mode() != v1::MODE_RW || call.request().client() != 0;
}

bool IsRepeatable(const v1::MapCallRequest& call) {
  return !call.write() || call.request().client() != 0;
}

}  // namespace etalon
