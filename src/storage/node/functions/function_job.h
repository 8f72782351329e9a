// Runs stored functions on one store snapshot, in the read pool.
//
// A function changes nothing until its effects are logged, so a run can be discarded and repeated.
// Each call therefore starts in the fast tier, where many calls share a job and none may wait or
// compute for long. A call that needs more runs again in a tier where it delays no other bucket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/function/interpreter.h"
#include "engine/store/store.h"
#include "env/clock.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/base/proposals.h"
#include "storage/node/functions/function_code.h"
#include "storage/node/functions/function_log.h"
#include "storage/node/functions/function_scope.h"

namespace etalon::storage {

// Request IDs keep the results of read-write functions in memory.
inline constexpr std::size_t kMaxWriteResultBytes = std::size_t{64} << 10;

enum class FunctionTier : std::uint8_t {
  kFast,   // Small limits, and cached records only.
  kCold,   // Small limits. It may wait for the disk.
  kHeavy,  // The full limits.
};

struct FunctionCall {
  CallTicket ticket;  // A job does not use it.
  v1::Call call;
  FunctionTier tier = FunctionTier::kFast;  // The lowest one that may suffice.

  // These are set for each run.
  FunctionScope scope = {};
  Epoch epoch = {};
  std::uint64_t seed = 0;

  // Absent if the call has to run again. For a read-write function, a value is the serialized
  // v1::Call to log, which holds the function's result or error.
  std::optional<Result<std::string>> outcome = {};
  std::size_t result_bytes = 0;  // Of that result or error.
  FunctionOutput output = {};    // Of the run that gave the outcome.
};

// Calls that run in order, each on top of the writes of those before it. The effects of those with
// an outcome must be logged in one entry.
using FunctionBatch = std::vector<FunctionCall>;

// It owns all that Run uses, except the clock.
struct FunctionJob {
  FunctionTier tier = FunctionTier::kFast;
  std::uint8_t shard_level = 0;
  std::shared_ptr<const FunctionCode> code;
  std::unique_ptr<function::Interpreter> interpreter;  // Run creates one if it is null.
  std::unique_ptr<store::Snapshot> snapshot;
  std::vector<FunctionBatch> batches;

  void Run(const Clock& clock);
};

}  // namespace etalon::storage
