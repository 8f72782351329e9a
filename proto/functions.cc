#include "proto/functions.h"

#include <algorithm>
#include <cstddef>

#include "common/bytes.h"

namespace etalon {
namespace {

constexpr bool RowsAreInOrder() {
  for (std::size_t i = 0; i < std::size(kFunctionTable); ++i) {
    if (kFunctionTable[i].function != static_cast<Function>(i)) return false;
  }
  return true;
}
static_assert(RowsAreInOrder(), "the rows of kFunctionTable must be in the order of the enum");

static_assert(std::all_of(std::begin(kFunctionTable), std::end(kFunctionTable),
                          [](const FunctionTraits& row) {
                            return row.min_format == kFirstFormat || !row.features.empty();
                          }),
              "a row with a later format needs `features` for its error message");

static_assert(std::all_of(kBuiltInFunctions.begin(), kBuiltInFunctions.end(),
                          [](const FunctionTraits& row) {
                            return IsWrite(row.function) || row.min_format == kFirstFormat;
                          }),
              "only writes are checked against min_format");

}  // namespace

bool IsTxnOfDeletes(std::string_view args) {
  v1::TxnArgs txn;
  return txn.ParseFromArray(args.data(), static_cast<int>(args.size())) &&
         !txn.mutations().empty() &&
         std::all_of(txn.mutations().begin(), txn.mutations().end(),
                     [](const v1::Mutation& mutation) { return mutation.delete_(); });
}

bool IsMutateOfDeletes(std::string_view args) {
  v1::MutateArgs mutate;
  return mutate.ParseFromArray(args.data(), static_cast<int>(args.size())) &&
         !mutate.changes().empty() &&
         std::all_of(mutate.changes().begin(), mutate.changes().end(),
                     [](const v1::Change& change) {
                       return change.delete_() || change.has_delete_range() || change.delete_all();
                     });
}

Status NotInFormat(Function function, std::uint32_t format) {
  return NotInFormat(TraitsOf(function).features, TraitsOf(function).min_format, format);
}

Status NotInFormat(std::string_view features, std::uint32_t min_format, std::uint32_t format) {
  return FailedPrecondition(Reason::kFormatTooOld,
                            std::string(features) + " need data format " +
                                std::to_string(min_format) + ", and format " +
                                std::to_string(format) + " is in force. Finish the upgrade",
                            {.number = format});
}

std::string BuiltInNames(bool (*selected)(Function)) {
  std::string names;
  for (const FunctionTraits& row : kBuiltInFunctions) {
    if (selected(row.function)) names.append(names.empty() ? "" : ", ").append(row.name);
  }
  return names;
}

Status UnknownFunction(std::string_view function) {
  return Status(Code::kUnimplemented, Reason::kUnknownFunction,
                "there is no function '" + std::string(function.substr(0, 64)) + "': use " +
                    BuiltInNames([](Function) { return true; }) + " or module.function");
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
