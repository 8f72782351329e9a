#include "engine/bucket/records.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/bytes.h"
#include "engine/bucket/changes.h"
#include "engine/bucket/shard_state.h"
#include "engine/store/keys.h"

namespace etalon::bucket {
namespace {

Status Ambiguous(std::size_t records) {
  return FailedPrecondition(Reason::kAmbiguousKey,
                            "the call has no sharding key, and " + std::to_string(records) +
                                " sharding keys with its routing value have a record with this "
                                "key. Name the sharding key",
                            {.number = records});
}

Status TooManyShardingKeys() {
  return FailedPrecondition(Reason::kAmbiguousKey,
                            "the call has no sharding key, and more than " +
                                std::to_string(kMaxKeysOfRoutingValue) +
                                " sharding keys share its routing value. Name the sharding key");
}

}  // namespace

bool IsCallFailure(const Status& status) {
  const Reason reason = status.reason();
  return reason == Reason::kAmbiguousKey || reason == Reason::kTooLarge ||
         reason == Reason::kNotANumber || reason == Reason::kCounterOverflow;
}

v1::GetResult ToGetResult(std::optional<LiveRecord> record) {
  v1::GetResult result;
  if (!record) return result;
  result.set_found(true);
  result.set_value(std::move(record->value));
  result.set_expires_at_millis(record->expires_at_millis);
  return result;
}

RecordScope RecordScope::Of(const ShardState& state, RoutingValue value) {
  const std::uint32_t base_bucket = state.BaseBucketAt(value);
  const UnixTime time = state.ttl_spaces() == nullptr ? UnixTime() : state.SettledTime(value);
  return {.bucket_count = state.bucket_count(),
          .keyless = state.MayHold(base_bucket, RecordKind::kKeyless),
          .keyed = state.MayHold(base_bucket, RecordKind::kKeyed),
          .expiry = {state.ttl_spaces(), time, time, state.time().corrections()}};
}

Result<std::optional<std::string>> Records::ReadStored(const std::string& key) const {
  if (const store::Batch::Op* op = pending_ == nullptr ? nullptr : pending_->Find(key)) {
    if (op->kind == store::Batch::Kind::kDelete) return std::optional<std::string>();
    return std::optional<std::string>(op->value);
  }
  return view_.Get(key);
}

Result<std::optional<LiveRecord>> Records::Read(const std::string& key) const {
  ETALON_ASSIGN_OR_RETURN(std::optional<std::string> stored, ReadStored(key));
  if (!stored) return std::optional<LiveRecord>();
  if (scope_.expiry.spaces == nullptr) return std::optional(LiveRecord{*std::move(stored)});
  ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                          store::ParseDataKey(key, scope_.bucket_count));
  ETALON_ASSIGN_OR_RETURN(const auto live, scope_.expiry.Open(parts.space, *stored));
  if (!live) return std::optional<LiveRecord>();
  stored->erase(0, stored->size() - live->value.size());
  return std::optional(LiveRecord{*std::move(stored), live->expires_at_millis, live->period});
}

Result<std::optional<LiveRecord>> Records::Get(const std::string& key) {
  if (store::HasShardingKey(key)) {
    Result<std::optional<LiveRecord>> keyed = Read(key);
    if (!keyed.ok() || keyed->has_value() || !scope_.keyless) return keyed;
    return Read(store::WithoutShardingKey(key));
  }
  ETALON_ASSIGN_OR_RETURN(const std::set<std::string> matches, KeyedMatches(key));
  if (matches.size() > 1) return Ambiguous(matches.size());
  return Read(matches.empty() ? key : *matches.begin());
}

Status Records::Resolve(std::vector<Mutation>* mutations) {
  // The caller deletes these, so they must not include records that it has only read.
  expired_matches_.clear();
  const auto keyed = [](const Mutation& mutation) { return store::HasShardingKey(mutation.key); };
  if (std::all_of(mutations->begin(), mutations->end(), keyed)) return OkStatus();
  if (!scope_.keyed && std::none_of(mutations->begin(), mutations->end(), keyed)) {
    return OkStatus();
  }
  // The keyed records that each keyless store key can mean, as the transaction proceeds.
  std::map<std::string, std::set<std::string>> matches;
  for (const Mutation& mutation : *mutations) {
    if (keyed(mutation) || matches.contains(mutation.key)) continue;
    ETALON_ASSIGN_OR_RETURN(matches[mutation.key], KeyedMatches(mutation.key));
  }
  for (Mutation& mutation : *mutations) {
    const auto found =
        matches.find(keyed(mutation) ? store::WithoutShardingKey(mutation.key) : mutation.key);
    if (found == matches.end()) continue;
    std::set<std::string>& records = found->second;
    if (!keyed(mutation)) {
      if (records.size() > 1) return Ambiguous(records.size());
      if (records.empty()) continue;
      ETALON_RETURN_IF_ERROR(Charge(records.begin()->size() - mutation.key.size(), true));
      mutation.key = *records.begin();
    }
    if (mutation.put) {
      records.insert(mutation.key);
    } else {
      records.erase(mutation.key);
    }
  }
  return OkStatus();
}

Result<std::vector<std::string>> Records::PrefixesOf(RoutingValue value,
                                                     std::optional<std::string_view> sharding_key) {
  std::vector<std::string> prefixes;
  if (scope_.keyless) {
    prefixes.push_back(store::RecordPrefix(value, scope_.bucket_count, std::nullopt));
  }
  if (sharding_key) {
    prefixes.push_back(store::RecordPrefix(value, scope_.bucket_count, sharding_key));
    return prefixes;
  }
  ETALON_ASSIGN_OR_RETURN(const std::vector<std::string> keyed, FindKeyedPrefixes(value));
  prefixes.insert(prefixes.end(), keyed.begin(), keyed.end());
  return prefixes;
}

Status Records::Charge(std::size_t key_bytes, bool first) {
  search_bytes_ += key_bytes + (first ? 0 : kLookupBytes);
  if (search_bytes_ <= kMaxSearchBytes) return OkStatus();
  return InvalidArgument(
      "the call addresses too many records without a sharding key. Name the sharding keys, or "
      "divide the transaction",
      Reason::kTooLarge);
}

const Result<std::vector<std::string>>& Records::KeyedPrefixesOf(RoutingValue value) {
  auto found = prefixes_.find(value);
  if (found == prefixes_.end()) found = prefixes_.emplace(value, FindKeyedPrefixes(value)).first;
  return found->second;
}

// Replicas group entries into store writes differently, so the result must not depend on which
// changes are still pending.
Result<std::string_view> Records::FirstKey(store::Iterator& stored, std::string_view from,
                                           std::string_view end) {
  if (stored.Valid() && stored.key() < from) stored.Seek(from);
  // A stored record with a pending change is deleted, or is among the pending puts.
  while (stored.Valid() && pending_ != nullptr && pending_->Find(stored.key()) != nullptr) {
    if (const auto deleted_to = pending_->EndOfDeletedRange(stored.key())) {
      stored.Seek(*deleted_to);
    } else {
      stored.Next();
    }
  }
  ETALON_RETURN_IF_ERROR(stored.status());
  const std::string_view first = stored.Valid() ? stored.key() : end;
  if (pending_ == nullptr) return first;
  return std::min(first, pending_->FirstPutFrom(from).value_or(first));
}

Result<bool> Records::MayHaveKeyless(const store::KeyRange& range) {
  if (!scope_.keyless) return false;
  const auto stored = view_.NewIterator(range.begin, range.end);
  for (std::string key = range.begin;; key.push_back('\0')) {
    ETALON_ASSIGN_OR_RETURN(key, FirstKey(*stored, key, range.end));
    if (key == range.end) return false;
    ETALON_ASSIGN_OR_RETURN(const std::optional<LiveRecord> record, Read(key));
    if (record || !Charge(key.size(), false).ok()) return true;
  }
}

Result<std::vector<std::string>> Records::FindKeyedPrefixes(RoutingValue value) {
  std::vector<std::string> prefixes;
  if (!scope_.keyed) return prefixes;
  const store::KeyRange range = store::KeyedRange(value, scope_.bucket_count);
  const auto stored = view_.NewIterator(range.begin, range.end);
  for (std::string from = range.begin;;) {
    ETALON_ASSIGN_OR_RETURN(const std::string_view first, FirstKey(*stored, from, range.end));
    if (first >= range.end) return prefixes;
    if (prefixes.size() == kMaxKeysOfRoutingValue) return TooManyShardingKeys();
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(first, scope_.bucket_count));
    ETALON_RETURN_IF_ERROR(Charge(parts.prefix.size(), prefixes.empty()));
    prefixes.emplace_back(parts.prefix);
    from = PrefixEnd(parts.prefix);
  }
}

Result<std::set<std::string>> Records::KeyedMatches(const std::string& key) {
  std::set<std::string> matches;
  if (!scope_.keyed) return matches;
  ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                          store::ParseDataKey(key, scope_.bucket_count));
  const Result<std::vector<std::string>>& prefixes = KeyedPrefixesOf(parts.value);
  if (prefixes.status().reason() == Reason::kAmbiguousKey) {
    // A keyless record proves that no keyed record matches.
    ETALON_ASSIGN_OR_RETURN(const std::optional<LiveRecord> keyless, Read(key));
    if (keyless) return matches;
  }
  ETALON_RETURN_IF_ERROR(prefixes.status());
  for (const std::string& prefix : *prefixes) {
    ETALON_RETURN_IF_ERROR(Charge(prefix.size(), &prefix == &prefixes->front()));
    std::string candidate = store::RecordKey(prefix, parts.space, parts.key);
    ETALON_ASSIGN_OR_RETURN(const std::optional<LiveRecord> value, Read(candidate));
    if (value) {
      matches.insert(std::move(candidate));
    } else if (scope_.expiry.HasTtl(parts.space)) {
      ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> expired, ReadStored(candidate));
      if (expired) expired_matches_.insert(std::move(candidate));
    }
  }
  return matches;
}

}  // namespace etalon::bucket
