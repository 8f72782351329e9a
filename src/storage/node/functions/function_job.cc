#include "storage/node/functions/function_job.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/bucket/calls.h"
#include "proto/format.h"
#include "proto/wire.h"
#include "storage/node/functions/function_txn.h"
#include "storage/node/functions/overlay.h"

namespace etalon::storage {
namespace {

constexpr std::uint64_t kSmallSteps = 50'000;
constexpr std::size_t kSmallMemoryBytes = std::size_t{256} << 10;
constexpr std::size_t kSmallOutputBytes = std::size_t{16} << 10;
constexpr std::size_t kSmallExpiredRecords = 2'000;
constexpr std::size_t kHeavyExpiredRecords = 1'000'000;
constexpr Duration kFastTime = std::chrono::milliseconds(20);
// Past any of these a batch ends, so that the plain writes of its bucket get their turn.
constexpr std::uint64_t kBatchSteps = 2'000'000;
constexpr std::size_t kBatchBytes = std::size_t{1} << 20;
constexpr Duration kBatchTime = std::chrono::milliseconds(50);

function::Limits LimitsOf(FunctionTier tier, bool read_only) {
  function::Limits limits;
  if (tier != FunctionTier::kHeavy) {
    limits.steps = kSmallSteps;
    limits.memory_bytes = kSmallMemoryBytes;
    limits.result_bytes = kSmallOutputBytes;
  }
  if (tier == FunctionTier::kFast) limits.time = kFastTime;
  if (!read_only) limits.result_bytes = std::min(limits.result_bytes, kMaxWriteResultBytes);
  return limits;
}

// Other failures say nothing about the function, and a retry may succeed.
bool IsOutcomeOfFunction(const Status& status) {
  return status.ok() || status.reason() == Reason::kFunctionFailed ||
         status.reason() == Reason::kFunctionLimit;
}

// Version 0.2.0 would drop the traceback from what it stores for the request ID, and so diverge.
v1::Status FailureToLog(const Status& status, std::uint32_t format) {
  Hint hint = status.hint();
  if (format < kMutateFormat) hint.traceback.clear();
  return ToProto(Status(status.code(), status.reason(), status.message(), std::move(hint)));
}

// An error is logged too: it may depend on earlier writes of the batch, and a retry must repeat it.
Result<std::string> EffectsCall(const FunctionCall& run, const FunctionJob& job,
                                const FunctionTxn& txn, Result<std::string> result) {
  v1::Effects effects;
  effects.set_shard_level(job.shard_level);
  effects.set_dropped_spaces(job.code->dropped_spaces);
  if (run.call.has_level()) effects.set_map_level(run.call.level());
  if (run.scope.now) effects.set_time_micros(UnixMicros(*run.scope.now));
  if (result.ok()) {
    effects.set_result(*std::move(result));
    ETALON_RETURN_IF_ERROR(txn.AddWrites(&effects));
  } else {
    *effects.mutable_failure() = FailureToLog(result.status(), run.scope.format);
  }
  v1::Call call;
  call.set_routing_value(run.call.routing_value());
  call.set_epoch(run.epoch.value());
  call.set_function(std::string(bucket::kEffectsFunction));
  call.set_args(effects.SerializeAsString());
  if (run.call.has_request()) *call.mutable_request() = run.call.request();
  if (run.call.has_sharding_key()) call.set_sharding_key(run.call.sharding_key());
  return call.SerializeAsString();
}

// Sets either the call's outcome or the tier that it needs.
void RunCall(FunctionJob& job, FunctionCall& run, Overlay& overlay, const Clock& clock) {
  const bool heavy = job.tier == FunctionTier::kHeavy;
  const function::Limits limits = LimitsOf(job.tier, run.scope.read_only);
  FunctionTxn txn(*job.code, run.call, run.scope, overlay,
                  {.write_bytes = heavy ? bucket::kMaxTxnBytes : kSmallOutputBytes,
                   .expired_records = heavy ? kHeavyExpiredRecords : kSmallExpiredRecords,
                   .deadline = Deadline::After(clock.Now(), limits.time)},
                  clock);
  Result<std::string> result =
      job.interpreter->Run({run.call.function(), run.call.args(), run.seed, limits}, txn);
  const Status status = result.status();
  if (job.tier == FunctionTier::kFast && store::IsWouldBlock(status)) {
    run.tier = FunctionTier::kCold;
  } else if (!heavy && (status.reason() == Reason::kFunctionLimit ||
                        status.reason() == Reason::kOverloaded)) {
    run.tier = FunctionTier::kHeavy;
  } else if (run.scope.read_only || !IsOutcomeOfFunction(status)) {
    run.outcome = std::move(result);
  } else {
    run.result_bytes =
        result.ok() ? result->size() : FailureToLog(status, run.scope.format).ByteSizeLong();
    run.outcome = EffectsCall(run, job, txn, std::move(result));
    if (status.ok() && run.outcome->ok()) overlay.Commit();
  }
  overlay.Rollback();
  if (!run.outcome) return;
  run.output = txn.TakeOutput();
  run.output.warnings = job.interpreter->warnings();
}

void RunBatch(FunctionJob& job, FunctionBatch& batch, const Clock& clock) {
  const bool cached = job.tier == FunctionTier::kFast;
  Overlay overlay({*job.snapshot, cached ? store::ReadMode::kCached : store::ReadMode::kBlocking});
  const SteadyTime end = clock.Now() + kBatchTime;
  std::uint64_t steps = 0;
  std::size_t bytes = 0;
  for (FunctionCall& run : batch) {
    if (run.tier > job.tier) return;
    RunCall(job, run, overlay, clock);
    if (!run.outcome) return;
    steps += job.interpreter->steps_used();
    bytes += run.outcome->ok() ? (*run.outcome)->size() : 0;
    if (steps > kBatchSteps || bytes > kBatchBytes || clock.Now() > end) return;
  }
}

}  // namespace

void FunctionJob::Run(const Clock& clock) {
  if (!interpreter) {
    auto compiled = function::Interpreter::Compile(code->modules, clock);
    if (!compiled.ok()) {
      for (FunctionBatch& batch : batches) {
        for (FunctionCall& run : batch) run.outcome = compiled.status();
      }
      return;
    }
    interpreter = *std::move(compiled);
  }
  for (FunctionBatch& batch : batches) RunBatch(*this, batch, clock);
}

}  // namespace etalon::storage
