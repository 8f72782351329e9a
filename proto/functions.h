// The table of operations, which calls name in their field `function`. To add one, see
// docs/internals/write-path.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <string>
#include <string_view>

#include "common/status.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/router.pb.h"
#include "proto/change_view.h"
#include "proto/format.h"

namespace etalon {

// The built-in operations come before kStored. The numbers are neither stored nor sent.
enum class Function : std::uint8_t {
  kDelete,
  kGet,
  kInsert,
  kMutate,
  kPage,
  kPut,
  kScan,
  kTxn,
  kUpdate,
  kStored,  // Only a storage knows its declaration, and replaces it with one of the next two.
  kStoredRead,
  kStoredWrite,
  kOther,
};

// One row of the table. The compiler requires the fields that have no default.
struct FunctionTraits {
  enum class Access : std::uint8_t { kRead, kWrite, kUnknown };
  using MessageType = const google::protobuf::Descriptor* (*)();

  Function function;
  std::string_view name;
  Access access;
  // Whether the result can hold values of records, and so can be large.
  bool may_return_values;
  // The lowest data format in which a leader accepts the call.
  std::uint32_t min_format;
  // What needs that format, in the user's terms and in the plural. Empty for the first format.
  std::string_view features = {};
  // The release that added a built-in operation. Empty if every storage knows it.
  std::string_view since = {};
  // Null unless the operation is built in.
  MessageType args = nullptr;
  MessageType result = nullptr;
  // Whether a map call can run it on whole buckets.
  bool in_map_calls = false;
  // Whether it is a write without conditions, which needs no stored record.
  bool blind = false;
  // Whether its pages can come from a snapshot, and so must all go to one replica.
  bool keeps_snapshot = false;
  // Whether a call with these arguments only deletes, so that a full disk admits it. Null if no
  // call does.
  bool (*frees_space)(std::string_view args) = nullptr;
};

// For FunctionTraits::frees_space.
bool IsTxnOfDeletes(std::string_view args);
bool IsMutateOfDeletes(std::string_view args);

// In the order of the enum.
inline constexpr FunctionTraits kFunctionTable[] = {
    {.function = Function::kDelete,
     .name = "delete",
     .access = FunctionTraits::Access::kWrite,
     .may_return_values = false,
     .min_format = kFirstFormat,
     .args = v1::DeleteArgs::descriptor,
     .result = v1::WriteResult::descriptor,
     .in_map_calls = true,
     .blind = true,
     .frees_space = [](std::string_view) { return true; }},
    {.function = Function::kGet,
     .name = "get",
     .access = FunctionTraits::Access::kRead,
     .may_return_values = true,
     .min_format = kFirstFormat,
     .args = v1::GetArgs::descriptor,
     .result = v1::GetResult::descriptor,
     .in_map_calls = true},
    {.function = Function::kInsert,
     .name = "insert",
     .access = FunctionTraits::Access::kWrite,
     .may_return_values = false,
     .min_format = kFirstFormat,
     .args = v1::PutArgs::descriptor,
     .result = v1::WriteResult::descriptor,
     .in_map_calls = true},
    {.function = Function::kMutate,
     .name = "mutate",
     .access = FunctionTraits::Access::kWrite,
     .may_return_values = true,
     .min_format = kMutateFormat,
     .features = "TTLs, range deletes and previous values",
     .since = "0.3.0",
     .args = v1::MutateArgs::descriptor,
     .result = v1::MutateResult::descriptor,
     .frees_space = IsMutateOfDeletes},
    {.function = Function::kPage,
     .name = "page",
     .access = FunctionTraits::Access::kRead,
     .may_return_values = true,
     .min_format = kFirstFormat,
     .since = "0.3.0",
     .args = v1::PageArgs::descriptor,
     .result = v1::PageResult::descriptor},
    {.function = Function::kPut,
     .name = "put",
     .access = FunctionTraits::Access::kWrite,
     .may_return_values = false,
     .min_format = kFirstFormat,
     .args = v1::PutArgs::descriptor,
     .result = v1::WriteResult::descriptor,
     .in_map_calls = true,
     .blind = true},
    {.function = Function::kScan,
     .name = "scan",
     .access = FunctionTraits::Access::kRead,
     .may_return_values = true,
     .min_format = kFirstFormat,
     .args = v1::ScanArgs::descriptor,
     .result = v1::ScanResult::descriptor,
     .in_map_calls = true,
     .keeps_snapshot = true},
    {.function = Function::kTxn,
     .name = "txn",
     .access = FunctionTraits::Access::kWrite,
     .may_return_values = false,
     .min_format = kFirstFormat,
     .args = v1::TxnArgs::descriptor,
     .result = v1::TxnResult::descriptor,
     .in_map_calls = true,
     .frees_space = IsTxnOfDeletes},
    {.function = Function::kUpdate,
     .name = "update",
     .access = FunctionTraits::Access::kWrite,
     .may_return_values = false,
     .min_format = kFirstFormat,
     .args = v1::PutArgs::descriptor,
     .result = v1::WriteResult::descriptor,
     .in_map_calls = true},
    {.function = Function::kStored,
     .name = "stored",
     .access = FunctionTraits::Access::kUnknown,
     .may_return_values = true,
     .min_format = kFunctionsFormat,
     .features = "stored functions",
     .in_map_calls = true},
    {.function = Function::kStoredRead,
     .name = "stored",
     .access = FunctionTraits::Access::kRead,
     .may_return_values = true,
     .min_format = kFunctionsFormat,
     .features = "stored functions",
     .in_map_calls = true},
    {.function = Function::kStoredWrite,
     .name = "stored",
     .access = FunctionTraits::Access::kWrite,
     .may_return_values = true,
     .min_format = kFunctionsFormat,
     .features = "stored functions",
     .in_map_calls = true},
    {.function = Function::kOther,
     .name = "other",
     .access = FunctionTraits::Access::kUnknown,
     .may_return_values = false,
     .min_format = kFirstFormat},
};
static_assert(std::size(kFunctionTable) == static_cast<std::size_t>(Function::kOther) + 1,
              "every Function needs one row in kFunctionTable");

// The rows of the built-in operations.
inline constexpr std::span<const FunctionTraits> kBuiltInFunctions{
    kFunctionTable, static_cast<std::size_t>(Function::kStored)};

constexpr const FunctionTraits& TraitsOf(Function function) {
  return kFunctionTable[static_cast<std::size_t>(function)];
}

// kStored: "module.function". kOther: neither that nor built in.
inline Function FunctionNamed(std::string_view name) {
  // Every call passes here. Unrolling turns each name into a comparison with constants.
#pragma GCC unroll 32
  for (std::size_t i = 0; i < kBuiltInFunctions.size(); ++i) {
    if (name == kFunctionTable[i].name) return static_cast<Function>(i);
  }
  return name.find('.') == std::string_view::npos ? Function::kOther : Function::kStored;
}
// "put"; "stored" or "other" for all that are not built in: clients choose these, and every name
// would be a series of the metrics.
constexpr std::string_view FunctionName(Function function) { return TraitsOf(function).name; }

// Known to change nothing.
constexpr bool IsRead(Function f) { return TraitsOf(f).access == FunctionTraits::Access::kRead; }
inline bool IsRead(std::string_view function) { return IsRead(FunctionNamed(function)); }
// Known to change something.
constexpr bool IsWrite(Function f) { return TraitsOf(f).access == FunctionTraits::Access::kWrite; }
inline bool IsWrite(std::string_view function) { return IsWrite(FunctionNamed(function)); }

// Whether the result of a call with these arguments can hold values of records.
inline bool MayReturnValues(Function function, std::string_view args) {
  return function == Function::kMutate ? AnyChange(args, &ChangeView::returns_value)
                                       : TraitsOf(function).may_return_values;
}

// Whether a shard accepts the function while `format` is in force.
constexpr bool IsInFormat(Function function, std::uint32_t format) {
  return StatedFormat(format) >= TraitsOf(function).min_format;
}
// The failure of a call otherwise: FAILED_PRECONDITION/FORMAT_TOO_OLD.
Status NotInFormat(Function function, std::uint32_t format);
// The same for `features`, as in FunctionTraits, which only some calls of a function use.
Status NotInFormat(std::string_view features, std::uint32_t min_format, std::uint32_t format);

// The names of the built-in operations that `selected` accepts, as in "get, page, scan".
std::string BuiltInNames(bool (*selected)(Function));
// UNIMPLEMENTED/UNKNOWN_FUNCTION, with the valid names.
Status UnknownFunction(std::string_view function);

// Whether it may be sent again when nobody tells what became of it: it changes nothing, or it has a
// request ID and is applied once.
bool IsRepeatable(const v1::ClientCall& call);
bool IsRepeatable(const v1::MapCallRequest& call);

// Whether a map call runs each bucket at exactly the level that it names. A stored function writes
// to the whole bucket, so a retry on the halves of a bucket would apply it twice. Instead, a shard
// at a higher level returns the first result or ABORTED/BUCKET_OUT_OF_RANGE, and only then does the
// router name the halves.
inline bool RunsAtNamedLevel(std::string_view function, bool write) {
  return write && FunctionNamed(function) == Function::kStored;
}

// Call.sharding_key for an Int64 key.
std::string IntKeyBytes(std::int64_t key);

// Each record stores its sharding key, so the size is limited.
inline constexpr std::size_t kMaxShardingKeyBytes = std::size_t{1} << 20;
// INVALID_ARGUMENT/TOO_LARGE above that limit.
Status CheckShardingKeySize(std::size_t bytes);

}  // namespace etalon
