#include "storage/node/calls/change_expiries.h"

#include <cstddef>
#include <map>
#include <protozero/pbf_reader.hpp>
#include <string_view>
#include <utility>

#include "engine/bucket/collection_time.h"
#include "engine/bucket/key_ranges.h"
#include "engine/bucket/sharding_keys.h"
#include "engine/store/delta/range_set.h"
#include "engine/store/keys.h"
#include "proto/elements.h"
#include "proto/functions.h"

namespace etalon::storage {
namespace {

// Every mutate passes here, so it reads the arguments in place.
bool HasKeepAfterAChange(std::string_view args) {
  std::size_t index = 0;
  bool found = false;
  ForEachElement(args, v1::MutateArgs::kChangesFieldNumber, [&](std::string_view change) {
    if (index++ == 0) return;
    ForEachElement(change, v1::Change::kExpiryFieldNumber, [&](std::string_view expiry) {
      protozero::pbf_reader fields(expiry.data(), expiry.size());
      found = found || fields.next(v1::Expiry::kKeepFieldNumber);
    });
  });
  return found;
}

// The changes of a request so far, by store key.
class EarlierChanges {
 public:
  // `change` must outlive the instance.
  void Add(const std::string& prefix, SpaceId space, const v1::Change& change) {
    if (!change.has_delete_range() && !change.delete_all()) {
      last_[store::RecordKey(prefix, space, change.key())] = &change;
      return;
    }
    const store::KeyRange range = bucket::UnderPrefix(
        prefix, change.delete_all() ? bucket::AllSuffixes()
                                    : bucket::SuffixRange(space, change.delete_range()));
    if (range.begin == range.end) return;
    last_.erase(last_.lower_bound(range.begin), last_.lower_bound(range.end));
    deleted_.Add(range.begin, range.end);
  }

  // Null if no change has named the key since the last range delete that covers it.
  const v1::Change* LastOf(const std::string& key) const {
    const auto found = last_.find(key);
    return found == last_.end() ? nullptr : found->second;
  }
  bool Affect(const std::string& key) const {
    return last_.contains(key) || deleted_.Containing(key).has_value();
  }

 private:
  std::map<std::string, const v1::Change*> last_;
  store::RangeSet deleted_;
};

// The start of the store keys that the change names.
Result<std::string> PrefixOfChange(const v1::Change& change, const v1::Call& call,
                                   const bucket::StateMachine& state) {
  if (change.sharding_key_case() == v1::Change::SHARDING_KEY_NOT_SET) {
    return store::RecordPrefix(RoutingValue(call.routing_value()), state.bucket_count(),
                               state.ShardingKeyOf(call));
  }
  const std::string owner =
      change.has_int_key() ? IntKeyBytes(change.int_key()) : change.string_key();
  ETALON_ASSIGN_OR_RETURN(const RoutingValue value,
                          bucket::HashShardingKey(state.topology().shard_by(), owner));
  return store::RecordPrefix(value, state.bucket_count(), owner);
}

// A record that was deleted, or that has expired at once, is new and gets the space's default.
void InheritExpiry(const v1::Change* last, UnixTime now, v1::Change& change) {
  const bool lives =
      last != nullptr && last->has_expiry() &&
      (!last->expiry().has_at_millis() || FromUnixMillis(last->expiry().at_millis()) > now);
  if (lives) {
    *change.mutable_expiry() = last->expiry();
  } else {
    change.clear_expiry();
  }
}

}  // namespace

Result<std::optional<std::string>> ResolveKeptExpiries(const v1::Call& call,
                                                       const bucket::StateMachine& state,
                                                       UnixTime now) {
  v1::MutateArgs args;
  if (!HasKeepAfterAChange(call.args()) || AnyChange(call.args(), &ChangeView::updates) ||
      !args.ParseFromString(call.args())) {
    return std::optional<std::string>();
  }
  const bool keyless_call = !state.ShardingKeyOf(call);
  EarlierChanges earlier;
  EarlierChanges keyed_as_keyless;  // Those with a sharding key, as if they had none.
  bool replaced = false;
  for (v1::Change& change : *args.mutable_changes()) {
    ETALON_ASSIGN_OR_RETURN(const std::string prefix, PrefixOfChange(change, call, state));
    SpaceId space;
    if (!change.delete_all()) {
      ETALON_ASSIGN_OR_RETURN(space, state.FindSpace(change.space()));
    }
    const std::string key = store::RecordKey(prefix, space, change.key());
    const bool keyed =
        !keyless_call || change.sharding_key_case() != v1::Change::SHARDING_KEY_NOT_SET;
    if (change.expiry().keep()) {
      // A keyless key can stand for a keyed record, which a keyless range delete leaves alone.
      const bool unclear = keyed ? earlier.Affect(store::WithoutShardingKey(key))
                                 : keyed_as_keyless.Affect(key) ||
                                       (earlier.Affect(key) && earlier.LastOf(key) == nullptr);
      if (unclear) {
        return InvalidArgument(
            "a change keeps an expiry that an earlier change may have removed or replaced. Name "
            "the sharding key in both, or set the expiry");
      }
      if (earlier.Affect(key)) {
        InheritExpiry(earlier.LastOf(key), now, change);
        replaced = replaced || !change.expiry().keep();
      }
    }
    earlier.Add(prefix, space, change);
    if (keyless_call && keyed) {
      ETALON_ASSIGN_OR_RETURN(const RoutingValue value,
                              store::RoutingValueOf(prefix, state.bucket_count()));
      keyed_as_keyless.Add(store::RecordPrefix(value, state.bucket_count(), std::nullopt), space,
                           change);
    }
  }
  return replaced ? std::optional(args.SerializeAsString()) : std::nullopt;
}

Status CheckAbsoluteExpiries(const v1::Call& call, UnixTime wall, UnixTime now) {
  v1::MutateArgs args;
  if (!bucket::IsAheadOfClocks(now, wall) || !args.ParseFromString(call.args())) return OkStatus();
  for (const v1::Change& change : args.changes()) {
    if (!change.expiry().has_at_millis()) continue;
    const UnixTime expiry = FromUnixMillis(change.expiry().at_millis());
    ETALON_RETURN_IF_ERROR(bucket::CheckAbsoluteExpiry(expiry, wall, now));
  }
  return OkStatus();
}

}  // namespace etalon::storage
