// How the writes of applications compile to the one data command, a transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "engine/bucket/records.h"
#include "engine/bucket/shard_state.h"
#include "engine/store/keys.h"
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
  // These refer to `mutations` by index, so that plain writes do not pay for them.
  struct RangeDelete {
    std::size_t before = 0;  // The mutation that follows it.
    RoutingValue value;
    store::KeyRange keys;
    std::optional<store::KeyRange> keyless;  // If set, these keys must have no record.
  };
  struct ExpiringPut {
    std::size_t mutation = 0;
    v1::Expiry expiry;
    std::uint64_t default_ttl_millis = 0;
    std::uint64_t period = 0;  // Of a function's put: as in Effects.periods.
  };
  struct Report {
    std::size_t mutation = 0;
    bool with_value = false;
  };
  // A put whose value depends on its record.
  struct Update {
    std::size_t mutation = 0;
    std::optional<std::int64_t> increment;  // Without one, it is a touch.
  };

  bool HasResult() const { return !reports.empty() || !updates.empty(); }

  std::vector<Condition> conditions;
  std::vector<Mutation> mutations;
  std::vector<RangeDelete> ranges;
  std::vector<ExpiringPut> expiring;  // Their values have no expiry yet.
  std::vector<Report> reports;        // The previous records that the call returns.
  std::vector<Update> updates;        // If there are any, all mutations have the same sharding key.
  std::size_t touched_bytes = 0;      // Of the values that evaluation has copied for touches.
  bool uses_ttl_space = false;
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

// Fails with TOO_LARGE if a bound is longer than any key needs.
Status CheckRangeBounds(const v1::KeyRange& range);

}  // namespace etalon::bucket
