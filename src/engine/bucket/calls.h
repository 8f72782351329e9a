// Calls of applications: how they compile to the one data command, Txn{conditions, mutations}, and
// how that is evaluated at apply (docs/internals/buckets.md, "Transactions").
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "engine/bucket/changes.h"
#include "engine/bucket/forward_journal.h"
#include "engine/bucket/records.h"
#include "engine/bucket/request_ids.h"
#include "engine/bucket/shard_state.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

inline constexpr std::size_t kMaxKeyBytes = 4u << 10;
inline constexpr std::size_t kMaxValueBytes = 1u << 20;
inline constexpr std::size_t kMaxTxnBytes = 4u << 20;
// What each condition and mutation counts beside its key and value.
inline constexpr std::size_t kTxnItemBytes = 16;
// Each condition and mutation stores its sharding key again. This bounds their sum.
inline constexpr std::size_t kMaxTxnShardingKeyBytes = 32u << 20;

// The function under which a leader logs v1::Effects.
inline constexpr std::string_view kEffectsFunction = "effects";

struct Txn {
  enum class Test : unsigned char { kExists, kAbsent, kEquals };
  struct Condition {
    std::string key;  // of the store
    Test test;
    std::string value;  // kEquals
  };
  std::vector<Condition> conditions;
  std::vector<Mutation> mutations;
  Reason failure = Reason::kConditionFailed;  // what a failed condition is called
  v1::PutArgs put_args;                       // what Compile parses into
  // Compile failed on a function or a kind of condition that this program does not know.
  bool unknown = false;
  // A condition or mutation has a sharding key, which format 1 ignores.
  bool names_sharding_key = false;
  // Of a stored function: its outcome. The mutations have been moved out.
  std::optional<v1::Effects> effects;
};

// Replaces what `txn` held; one that is used again keeps its memory.
// Errors: UNIMPLEMENTED/UNKNOWN_FUNCTION, INVALID_ARGUMENT/MALFORMED (two buckets, too),
// INVALID_ARGUMENT/TOO_LARGE, NOT_FOUND/UNKNOWN_SPACE.
Status Compile(const v1::Call& call, const ShardState& state, Txn* txn);

// What a leader checks before it logs a call: Compile, and that the routing value is the hash of
// the sharding key. FAILED_PRECONDITION/FORMAT_TOO_OLD if the call needs a later format.
Status CheckCall(const v1::Call& call, const ShardState& state, Txn* txn);

// The status that stops a replica when its log holds `what`, which only a newer program can apply.
Status NewerFormat(const std::string& what);

// The status of a write whose condition did not hold. Built from what is kept of a request, so
// that a retry gets the same words.
Status ConditionFailure(Reason failure, std::uint64_t number);

// The outcome of the first attempt with the call's request ID, if it is known. A map call does not
// get the outcome of one half of its bucket.
Result<std::optional<CallOutcome>> FirstOutcome(const v1::Call& call, std::uint32_t bucket_count,
                                                const RequestIds& requests, LogTime now);

class Calls {
 public:
  Calls(ShardState& state, const store::Store& store, Changes& changes, RequestIds& requests)
      : state_(state), store_(store), changes_(changes), requests_(requests) {}

  // Applies the serialized calls of one entry, in order. A status means that the store could not be
  // read, or NEWER_FORMAT: this replica must stop.
  Result<std::vector<CallOutcome>> Apply(const v1::LogEntry& entry);

 private:
  // `stamped`: the call's entry has a collection time.
  Result<CallOutcome> Apply(const v1::Call& call, bool stamped);
  // Rejects a late attempt, and the effects of functions that may have read its writes.
  Status CheckInTime(const v1::Call& call, bool stamped);
  // The number of the first condition that does not hold. If all hold, the mutations are resolved
  // to the records that they mean.
  Result<std::optional<std::size_t>> Evaluate(RoutingValue routing_value, Txn* txn);
  void Mutate(RoutingValue value, bool captured, std::vector<Mutation>* mutations);
  void TellKey(std::uint32_t bucket, const std::string& key);
  // Reports a record of a moving bucket as changed, and journals it if the transfer is resumable.
  void Capture(std::uint32_t bucket, const std::string& key);

  ShardState& state_;
  const store::Store& store_;
  Changes& changes_;
  RequestIds& requests_;
  ForwardJournal journal_;
  std::set<std::uint32_t> rejected_effects_;  // The base buckets that have some in this entry.
  std::vector<v1::Call> calls_;  // of the entry under way; reused: they keep their memory
  Txn txn_;                      // the same, of the call under way
};

}  // namespace etalon::bucket
