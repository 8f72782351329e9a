// Which stored record a call means (docs/concepts/data-model.md).
//
// A keyed record is stored with its sharding key. A keyless record was written in format 1 or by a
// call without a sharding key.
//
//   * A call with a sharding key means its keyed record, or else the keyless record with the same
//     routing value, space and key. A write or delete also removes that keyless record.
//   * A call without one means the only record with that routing value, space and key, whatever
//     its sharding key, and creates a keyless record if there is none. If there are several, it
//     fails with FAILED_PRECONDITION/AMBIGUOUS_KEY.
//
// So a keyless record and a keyed record that it could stand for never exist together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/bucket/changes.h"
#include "engine/bucket/shard_state.h"
#include "engine/store/store.h"

namespace etalon::bucket {

// A call without a sharding key looks at each sharding key of its routing value. Above this number
// of them it fails with AMBIGUOUS_KEY, unless a keyless record answers it.
inline constexpr std::size_t kMaxKeysOfRoutingValue = 256;

// One write or delete of a transaction.
struct Mutation {
  std::string key;                 // The store key.
  std::optional<std::string> put;  // No value means a delete.
};

// A view of the records of one base bucket, valid for one call. Apart from AMBIGUOUS_KEY, an error
// means that the store failed.
class Records {
 public:
  // `value` is any routing value of the bucket. `pending` holds changes that the store does not
  // have yet, and may be null.
  Records(const ShardState& state, const store::Store& store, Changes* pending, RoutingValue value);

  // The value of the record that a call with this store key means.
  Result<std::optional<std::string>> Get(const std::string& key) const;

  // Gives each keyless mutation the store key of the record that it means after the mutations
  // before it. Reads nothing if all have a sharding key, or if the bucket has no keyed records.
  Status Resolve(std::vector<Mutation>* mutations) const;

  // The record prefixes (store::RecordPrefix) that a scan of one routing value reads, ascending.
  Result<std::vector<std::string>> PrefixesOf(RoutingValue value,
                                              std::optional<std::string_view> sharding_key) const;

 private:
  bool MayHold(RecordKind kind) const { return state_.MayHold(base_bucket_, kind); }
  Result<std::optional<std::string>> Read(const std::string& key) const;
  // The record prefixes of the sharding keys that have a record with this routing value.
  Result<std::vector<std::string>> KeyedPrefixesOf(RoutingValue value) const;
  // The store keys of the keyed records that a keyless store key can mean.
  Result<std::set<std::string>> KeyedMatches(const std::string& key) const;

  const ShardState& state_;
  const store::Store& store_;
  Changes* const pending_;
  const std::uint32_t base_bucket_;
};

}  // namespace etalon::bucket
