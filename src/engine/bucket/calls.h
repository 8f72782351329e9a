// How the calls of applications are evaluated at apply (docs/internals/buckets.md, "Transactions").
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status.h"
#include "engine/bucket/changes.h"
#include "engine/bucket/forward_journal.h"
#include "engine/bucket/new_values.h"
#include "engine/bucket/records.h"
#include "engine/bucket/request_ids.h"
#include "engine/bucket/shard_state.h"
#include "engine/bucket/state_machine.h"
#include "engine/bucket/txn.h"
#include "engine/store/store.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

// The status that stops a replica when its log holds `what`, which only a newer program can apply.
Status NewerFormat(const std::string& what);

// The status of a write whose condition did not hold. Built from what is kept of a request, so
// that a retry gets the same words.
Status ConditionFailure(Reason failure, std::uint64_t number);

// The outcome of the first attempt with the call's request ID, if it is known. A map call does not
// get the outcome of one half of its bucket.
Result<std::optional<CallOutcome>> FirstOutcome(const v1::Call& call, std::uint32_t bucket_count,
                                                const RequestIds& requests, LogTime now);

// As CheckCall, but lets a retry pass whose first attempt was applied before its space was closed.
// Apply then repeats the first outcome.
Status Admit(const v1::Call& call, const ShardState& state, const RequestIds& requests, Txn* txn);

class Calls {
 public:
  Calls(ShardState& state, const store::Store& store, Changes& changes, RequestIds& requests)
      : state_(state), store_(store), changes_(changes), requests_(requests) {}

  // Applies the serialized calls of one entry in order, and its RemoveExpired. A status means that
  // the store could not be read, or NEWER_FORMAT. The failed call has changed nothing, and the next
  // Apply must be given the same entry and continues with that call.
  Result<std::vector<CallOutcome>> Apply(const v1::LogEntry& entry);

  // As in StateMachine.
  void ContinueAfterFailedReads(ReplayHooks hooks) { replay_ = std::move(hooks); }

 private:
  Result<CallOutcome> Apply(const v1::Call& call, const v1::LogEntry& entry);
  // Rejects a late attempt, and the effects of functions that may have read its writes.
  // `stamped`: the call's entry has a collection time.
  Status CheckInTime(const v1::Call& call, bool stamped);
  // Applies CheckHonored to the puts in `txn_`.
  Status CheckExpiries(const v1::Call& call, UnixTime wall);
  // Returns `status`, or a failure for effects that follow rejected ones in their bucket.
  Status Judge(const v1::Call& call, Status status);
  TtlOrigin OriginOf(const v1::LogEntry& entry);  // Of the call in `txn_`.
  // If the outcome is OK, the mutations have the keys and values to store. Fails as Records does.
  Result<CallOutcome> Evaluate(RoutingValue routing_value, TtlOrigin origin, Txn* txn);
  // The last step of Evaluate, for a call whose conditions hold.
  Status CompleteMutations(RoutingValue routing_value, TtlOrigin origin, Records& records, Txn* txn,
                           v1::MutateResult* result);
  // Like Evaluate for the call in `txn_`, with the outcome that another replica has recorded.
  std::optional<CallOutcome> Recall(const v1::Call& call, const v1::LogEntry& entry);
  // Reports all that the call in `txn_` may have changed as unknown, or else returns `failure`.
  Result<CallOutcome> LeaveUndecided(const v1::Call& call, const Status& failure);
  LogTime EndOfResult(const v1::Call& call) const;
  void Remember(const v1::Call& call, const RequestKey& request, std::string_view result);
  void Mutate(RoutingValue value, bool captured, Txn* txn);
  void DeleteRange(Txn::RangeDelete range, bool captured);
  Status RemoveExpired(const v1::RemoveExpired& command);
  void Remove(RoutingValue value, const std::string& key);
  void TellKey(std::uint32_t bucket, const std::string& key);
  // Reports a record of a moving bucket as changed, and journals it if the transfer is resumable.
  void Capture(std::uint32_t bucket, const std::string& key);

  ShardState& state_;
  const store::Store& store_;
  Changes& changes_;
  RequestIds& requests_;
  ForwardJournal journal_;
  ReplayHooks replay_;                        // Null outside of a replay.
  std::set<std::uint32_t> rejected_effects_;  // The base buckets that have some in this entry.
  std::vector<CallOutcome> outcomes_;         // Of the calls of this entry that are applied.
  std::vector<v1::Call> calls_;  // of the entry under way; reused: they keep their memory
  Txn txn_;                      // the same, of the call under way
};

}  // namespace etalon::bucket
