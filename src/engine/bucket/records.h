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
// So a keyless record and a keyed record that it could stand for never exist together, unless the
// keyed one has expired.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/store_view.h"
#include "engine/store/keys.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

class Changes;
class ShardState;

// A call without a sharding key looks at each sharding key of its routing value. Above this number
// of them it fails with AMBIGUOUS_KEY, unless a keyless record answers it.
inline constexpr std::size_t kMaxKeysOfRoutingValue = 256;

// The bound on the work and memory of one call without a sharding key: the bytes of the sharding
// keys that it tries, plus kLookupBytes for each but the first of a routing value. Above it the
// call fails with INVALID_ARGUMENT/TOO_LARGE.
inline constexpr std::size_t kMaxSearchBytes = std::size_t{32} << 20;
inline constexpr std::size_t kLookupBytes = 4096;

// Whether a status of an evaluation is the result of the call. Any other means that the store
// failed.
bool IsCallFailure(const Status& status);

// One write or delete of a transaction.
struct Mutation {
  std::string key;                 // The store key.
  std::optional<std::string> put;  // No value means a delete.
};

struct LiveRecord {
  std::string value;
  std::uint64_t expires_at_millis = 0;  // 0 means never.
  std::uint64_t period = 0;             // As in store::ExpiringValue.
};

v1::GetResult ToGetResult(std::optional<LiveRecord> record);

// All that Records needs of a shard's state, for one base bucket.
struct RecordScope {
  // `value` is any routing value of the bucket.
  static RecordScope Of(const ShardState& state, RoutingValue value);

  std::uint32_t bucket_count = 0;
  bool keyless = false;  // Whether the bucket may hold records of that kind.
  bool keyed = false;
  ExpiryFilter expiry = {};  // Of sets both of its times to ShardState::SettledTime.
};

// A view of the records of one base bucket, valid for one call. The records must not change while
// it is used.
class Records {
 public:
  // `pending` holds changes that the store does not have yet, and may be null.
  Records(RecordScope scope, StoreView view, Changes* pending = nullptr)
      : scope_(std::move(scope)), view_(view), pending_(pending) {}

  // The record that a call with this store key means, unless it has expired.
  Result<std::optional<LiveRecord>> Get(const std::string& key);

  // A record that expires by this time is absent.
  UnixTime settled_time() const { return scope_.expiry.settled; }

  // Whether this range of keyless store keys has a record, or too many expired ones to tell.
  Result<bool> MayHaveKeyless(const store::KeyRange& range);

  // Gives each keyless mutation the store key of the record that it means after the mutations
  // before it. Reads nothing if all have a sharding key, or if the bucket has no keyed records.
  Status Resolve(std::vector<Mutation>* mutations);

  // The record prefixes (store::RecordPrefix) that a scan of one routing value reads, ascending.
  Result<std::vector<std::string>> PrefixesOf(RoutingValue value,
                                              std::optional<std::string_view> sharding_key);

  // The store keys of the keyed records that a keyless store key can mean.
  Result<std::set<std::string>> KeyedMatches(const std::string& key);
  // The keyed records that KeyedMatches has left out because they have expired.
  const std::set<std::string>& expired_matches() const { return expired_matches_; }

 private:
  Result<std::optional<std::string>> ReadStored(const std::string& key) const;
  Result<std::optional<LiveRecord>> Read(const std::string& key) const;
  // The first key in [from, end), with the pending changes, or else `end`. `stored` covers the
  // range and is not past that key.
  Result<std::string_view> FirstKey(store::Iterator& stored, std::string_view from,
                                    std::string_view end);
  // The record prefixes of the sharding keys that have a record with this routing value.
  const Result<std::vector<std::string>>& KeyedPrefixesOf(RoutingValue value);
  Result<std::vector<std::string>> FindKeyedPrefixes(RoutingValue value);
  // Counts one use of a sharding key against kMaxSearchBytes.
  Status Charge(std::size_t key_bytes, bool first);

  const RecordScope scope_;
  const StoreView view_;
  Changes* const pending_;
  std::map<RoutingValue, Result<std::vector<std::string>>> prefixes_;
  std::set<std::string> expired_matches_;
  std::size_t search_bytes_ = 0;
};

}  // namespace etalon::bucket
