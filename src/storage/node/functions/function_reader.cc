#include "storage/node/functions/function_reader.h"

#include <utility>

#include "common/bytes.h"
#include "engine/store/expiring_value.h"

namespace etalon::storage {
namespace {

// Where a scan of a bucket continues if it does not want this record.
std::optional<std::string> SkipUnwanted(const store::DataKeyParts& at, SpaceId space,
                                        const function::ScanRange& range) {
  const bool below = at.space < space || (at.space == space && at.key < range.start);
  const bool above = at.space > space || (!range.end.empty() && at.key >= range.end);
  if (!below && !above) return std::nullopt;
  const std::string owner(at.prefix);
  if (!range.reverse) {
    return below ? store::RecordKey(owner, space, range.start) : store::DataPrefixEnd(owner);
  }
  // The keyed records of a routing value precede the first space of its keyless ones.
  if (below) return store::RecordKey(owner, SpaceId(1), "");
  const std::string end = store::RecordKey(owner, space, range.end);
  return range.end.empty() ? PrefixEnd(end) : end;
}

}  // namespace

Result<std::optional<function::RecordValue>> FunctionReader::Get(SpaceId space,
                                                                 const std::string& key) const {
  Result<std::optional<function::RecordValue>> keyed = Read(space, key);
  if (!keyed.ok() || keyed->has_value() || !scope_.keyless) return keyed;
  return Read(space, store::WithoutShardingKey(key));
}

Result<std::optional<function::RecordValue>> FunctionReader::Read(SpaceId space,
                                                                  const std::string& key) const {
  ETALON_ASSIGN_OR_RETURN(std::optional<std::string> stored, overlay_.Get(key));
  if (!stored) return std::optional<function::RecordValue>();
  ETALON_ASSIGN_OR_RETURN(const auto live, scope_.expiry.Open(space, *stored));
  if (!live) return std::optional<function::RecordValue>();
  stored->erase(0, stored->size() - live->value.size());
  return std::optional(
      function::RecordValue{*std::move(stored), live->expires_at_millis, live->period});
}

Result<std::optional<Overlay::Entry>> FunctionReader::Step(const store::KeyRange& keys,
                                                           const std::string& prefix,
                                                           std::string_view position,
                                                           bool reverse) {
  if (!reverse) return overlay_.First(keys, prefix + std::string(position));
  if (position.empty()) return overlay_.Last(keys, keys.end);
  position.remove_suffix(1);
  return overlay_.Last(keys, prefix + std::string(position));
}

void FunctionReader::Keep(const Overlay::Entry& entry, std::size_t prefix_bytes, bool keys_only) {
  found_key_ = entry.key;
  found_value_ = keys_only ? entry.value.substr(0, store::kMaxExpiryBytes) : entry.value;
  position_ = entry.key.substr(prefix_bytes);
  position_.push_back('\0');
}

Result<bool> FunctionReader::NextOfOwner(std::string prefix, SpaceId space,
                                         const function::ScanRange& range) {
  const std::string from = position_;
  bool found = false;
  for (int kinds = scope_.keyless ? 2 : 1; kinds > 0; --kinds) {
    const store::KeyRange keys{
        prefix + std::string(range.start),
        range.end.empty() ? PrefixEnd(prefix) : prefix + std::string(range.end)};
    ETALON_ASSIGN_OR_RETURN(const auto entry, Step(keys, prefix, from, range.reverse));
    bool is_next = true;
    if (entry && found) {
      const int order = entry->key.substr(prefix.size())
                            .compare(std::string_view(position_).substr(0, position_.size() - 1));
      is_next = (order < 0) != range.reverse;
      if (order == 0) {
        // A keyless record can be written beside a keyed one that has expired.
        ETALON_ASSIGN_OR_RETURN(const auto keyed, scope_.expiry.Open(space, found_value_));
        is_next = !keyed;
      }
    }
    if (entry && is_next) {
      found = true;
      Keep(*entry, prefix.size(), range.keys_only);
    }
    if (kinds > 1) prefix = store::WithoutShardingKey(prefix);
  }
  return found;
}

Result<bool> FunctionReader::NextOfBucket(SpaceId space, const function::ScanRange& range) {
  const store::KeyRange keys = store::BucketRange(scope_.bucket, bucket_count_);
  ETALON_ASSIGN_OR_RETURN(auto entry, Step(keys, "", position_, range.reverse));
  while (entry) {
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(entry->key, bucket_count_));
    const std::optional<std::string> from = SkipUnwanted(parts, space, range);
    if (!from) {
      Keep(*entry, 0, range.keys_only);
      return true;
    }
    ETALON_RETURN_IF_ERROR(CheckDeadline());
    ETALON_ASSIGN_OR_RETURN(
        entry, range.reverse ? overlay_.Last(keys, *from) : overlay_.First(keys, *from));
  }
  return false;
}

Result<std::optional<FunctionReader::Found>> FunctionReader::Next(const std::string& prefix,
                                                                  SpaceId space,
                                                                  const function::ScanRange& range,
                                                                  std::string_view position) {
  position_ = position;
  while (true) {
    ETALON_ASSIGN_OR_RETURN(const bool found, prefix.empty() ? NextOfBucket(space, range)
                                                             : NextOfOwner(prefix, space, range));
    if (!found) return std::optional<Found>();
    ETALON_ASSIGN_OR_RETURN(const auto live, scope_.expiry.Open(space, found_value_));
    if (live) {
      ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                              store::ParseDataKey(found_key_, bucket_count_));
      return std::optional(Found{parts, live->value, position_});
    }
    ETALON_RETURN_IF_ERROR(ChargeExpired(found_value_.size()));
  }
}

Result<bool> FunctionReader::AnyIn(const store::KeyRange& keys) {
  for (std::string from;;) {
    ETALON_ASSIGN_OR_RETURN(const auto entry, overlay_.First(keys, from));
    if (!entry) return false;
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(entry->key, bucket_count_));
    ETALON_ASSIGN_OR_RETURN(const auto live, scope_.expiry.Open(parts.space, entry->value));
    if (live) return true;
    ETALON_RETURN_IF_ERROR(ChargeExpired(entry->value.size()));
    from = std::string(entry->key) + '\0';
  }
}

// This is no fault of the function. Unlike FUNCTION_LIMIT, the failure is not kept for the request
// ID, so a retry succeeds once the shard has removed the records.
Status FunctionReader::ChargeExpired(std::size_t value_bytes) {
  expired_records_ += 1 + value_bytes / 1024;
  if (expired_records_ <= limits_.expired_records && CheckDeadline().ok()) return OkStatus();
  return ResourceExhausted(
      "a function met too many expired records that are not removed yet. Back off and retry");
}

Status FunctionReader::CheckDeadline() const {
  if (!limits_.deadline.Passed(clock_.Now())) return OkStatus();
  return ResourceExhausted("the function exceeded its time limit in a scan",
                           Reason::kFunctionLimit);
}

}  // namespace etalon::storage
