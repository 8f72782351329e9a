// What the functions of calls do to records, as far as routers and clients must know it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"
#include "etalon/v1/router.pb.h"

namespace etalon {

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

// kStored: "module.function". kOther: neither that nor built in.
Function FunctionNamed(std::string_view name);
// "put"; "stored" or "other" for all that are not built in: clients choose these, and every name
// would be a series of the metrics.
std::string_view FunctionName(Function function);

// Known to change nothing.
inline bool IsRead(Function f) {
  return f == Function::kGet || f == Function::kPage || f == Function::kScan ||
         f == Function::kStoredRead;
}
inline bool IsRead(std::string_view function) { return IsRead(FunctionNamed(function)); }
// Known to change something.
inline bool IsWrite(Function f) {
  return f != Function::kOther && f != Function::kStored && !IsRead(f);
}
inline bool IsWrite(std::string_view function) { return IsWrite(FunctionNamed(function)); }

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
