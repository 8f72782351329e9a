#include "proto/functions.h"

#include <array>
#include <cstddef>

#include "common/bytes.h"

namespace etalon {
namespace {

// In the order of the enum.
constexpr std::array<std::string_view, 9> kFunctionNames = {
    "delete", "get", "insert", "mutate", "page", "put", "scan", "txn", "update"};
static_assert(kFunctionNames.size() == static_cast<std::size_t>(Function::kStored));

}  // namespace

Function FunctionNamed(std::string_view name) {
  for (std::size_t i = 0; i < kFunctionNames.size(); ++i) {
    if (name == kFunctionNames[i]) return static_cast<Function>(i);
  }
  return name.find('.') == std::string_view::npos ? Function::kOther : Function::kStored;
}

std::string_view FunctionName(Function function) {
  if (function < Function::kStored) return kFunctionNames[static_cast<std::size_t>(function)];
  return function == Function::kOther ? "other" : "stored";
}

bool IsRepeatable(const v1::ClientCall& call) {
  return IsRead(call.function()) || call.mode() != v1::MODE_RW || call.request().client() != 0;
}

bool IsRepeatable(const v1::MapCallRequest& call) {
  return !call.write() || call.request().client() != 0;
}

std::string IntKeyBytes(std::int64_t key) {
  std::string bytes;
  PutLe64(&bytes, static_cast<std::uint64_t>(key));
  return bytes;
}

Status CheckShardingKeySize(std::size_t bytes) {
  if (bytes <= kMaxShardingKeyBytes) return OkStatus();
  return InvalidArgument("a sharding key of " + std::to_string(bytes) +
                             " bytes is over the limit of " + std::to_string(kMaxShardingKeyBytes),
                         Reason::kTooLarge);
}

}  // namespace etalon
