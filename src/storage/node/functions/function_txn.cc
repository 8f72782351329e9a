#include "storage/node/functions/function_txn.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/text/utf8.h"
#include "engine/bucket/calls.h"
#include "engine/bucket/sharding_keys.h"
#include "placement/modulus.h"
#include "proto/functions.h"

namespace etalon::storage {
namespace {

Status CheckSize(std::string_view what, std::size_t bytes, std::size_t limit) {
  if (bytes <= limit) return OkStatus();
  return InvalidArgument(std::string(what) + " of " + std::to_string(bytes) +
                             " bytes is over the limit of " + std::to_string(limit),
                         Reason::kTooLarge);
}

// The store key includes the sharding key, which a mutation may have to repeat.
std::size_t BytesOfWrite(std::size_t store_key, std::size_t value) {
  return bucket::kTxnItemBytes + store_key + value;
}

}  // namespace

function::ShardingKey FunctionTxn::Decode(std::string_view sharding_key) const {
  std::uint64_t number = 0;
  std::string_view rest = sharding_key;
  if (code_.shard_by.type() != v1::KEY_TYPE_INT64 || !GetLe64(&rest, &number)) return sharding_key;
  return static_cast<std::int64_t>(number);
}

std::optional<function::ShardingKey> FunctionTxn::sharding_key() const {
  if (!call_.has_sharding_key()) return std::nullopt;
  return Decode(call_.sharding_key());
}

Result<SpaceId> FunctionTxn::SpaceOf(const function::Table& table) const {
  const auto& allowed = call_.allowed_spaces().names();
  if (call_.has_allowed_spaces() &&
      std::find(allowed.begin(), allowed.end(), table.space) == allowed.end()) {
    // A function cannot catch this code, and nothing is logged for the run.
    return Status(Code::kPermissionDenied, Reason::kNone,
                  "the caller has no Function grant on the space \"" +
                      text::Printable(table.space) + "\", which " + call_.function() + " uses");
  }
  const auto found = code_.spaces.find(table.space);
  if (found != code_.spaces.end()) return found->second;
  return NotFound("there is no space '" + std::string(table.space.substr(0, 64)) + "'",
                  Reason::kUnknownSpace);
}

Result<std::string> FunctionTxn::PrefixOf(const function::Table& table) const {
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, SpaceOf(table));
  if (!table.owner) {
    if (!call_.has_sharding_key()) {
      return InvalidArgument("this call has no sharding key. Name one with space:of(key)");
    }
    return store::DataKey(RoutingValue(call_.routing_value()), code_.bucket_count, space, "",
                          call_.sharding_key());
  }
  const auto* number = std::get_if<std::int64_t>(&*table.owner);
  if ((number != nullptr) != (code_.shard_by.type() == v1::KEY_TYPE_INT64)) {
    return InvalidArgument("the sharding key does not have the type in spec.shardBy");
  }
  const std::string owner = number != nullptr
                                ? IntKeyBytes(*number)
                                : std::string(std::get<std::string_view>(*table.owner));
  ETALON_RETURN_IF_ERROR(CheckShardingKeySize(owner.size()));
  ETALON_ASSIGN_OR_RETURN(const RoutingValue value, bucket::HashShardingKey(code_.shard_by, owner));
  if (placement::BucketOf(value, code_.bucket_count, scope_.bucket.level) != scope_.bucket) {
    return InvalidArgument("the sharding key belongs to a different bucket than the call");
  }
  return store::DataKey(value, code_.bucket_count, space, "", owner);
}

Result<std::optional<std::string>> FunctionTxn::Get(const function::Table& table,
                                                    std::string_view key) {
  ETALON_ASSIGN_OR_RETURN(std::string at, PrefixOf(table));
  at += key;
  Result<std::optional<std::string>> keyed = overlay_.Get(at);
  if (!keyed.ok() || keyed->has_value() || !scope_.keyless) return keyed;
  return overlay_.Get(store::WithoutShardingKey(at));
}

Status FunctionTxn::Put(const function::Table& table, std::string_view key,
                        std::string_view value) {
  return Write(table, key, value);
}

Status FunctionTxn::Delete(const function::Table& table, std::string_view key) {
  return Write(table, key, std::nullopt);
}

Status FunctionTxn::Write(const function::Table& table, std::string_view key,
                          std::optional<std::string_view> value) {
  if (scope_.read_only) return InvalidArgument("a read-only function cannot write");
  const std::size_t value_bytes = value ? value->size() : 0;
  ETALON_RETURN_IF_ERROR(CheckSize("a key", key.size(), bucket::kMaxKeyBytes));
  ETALON_RETURN_IF_ERROR(CheckSize("a value", value_bytes, bucket::kMaxValueBytes));
  ETALON_ASSIGN_OR_RETURN(std::string at, PrefixOf(table));
  at += key;
  if (const auto old = overlay_.uncommitted().find(at); old != overlay_.uncommitted().end()) {
    written_bytes_ -= BytesOfWrite(at.size(), old->second ? old->second->size() : 0);
  }
  written_bytes_ += BytesOfWrite(at.size(), value_bytes);
  if (written_bytes_ > limits_.write_bytes) {
    return ResourceExhausted("the function's writes exceed the limit of " +
                                 std::to_string(limits_.write_bytes) + " bytes",
                             Reason::kFunctionLimit);
  }
  // Applying the mutation will remove the keyless record too.
  if (scope_.keyless) overlay_.Write(store::WithoutShardingKey(at), std::nullopt);
  overlay_.Write(std::move(at), value ? std::optional<std::string>(*value) : std::nullopt);
  return OkStatus();
}

// The position is the least key that may follow.
Result<bool> FunctionTxn::NextOfOwner(const function::Table& table,
                                      const function::ScanRange& range, std::string_view position) {
  ETALON_ASSIGN_OR_RETURN(std::string prefix, PrefixOf(table));
  bool found = false;
  for (int kinds = scope_.keyless ? 2 : 1; kinds > 0; --kinds) {
    const store::KeyRange keys{
        prefix + std::string(range.start),
        range.end.empty() ? PrefixEnd(prefix) : prefix + std::string(range.end)};
    ETALON_ASSIGN_OR_RETURN(const auto entry, overlay_.First(keys, prefix + std::string(position)));
    if (entry && (!found || entry->key.substr(prefix.size()) < position_)) {
      found = true;
      found_key_ = entry->key;
      found_value_ = entry->value;
      position_ = entry->key.substr(prefix.size());
    }
    if (kinds > 1) prefix = store::WithoutShardingKey(prefix);
  }
  return found;
}

// The position is the least store key that may follow.
Result<bool> FunctionTxn::NextOfBucket(SpaceId space, const function::ScanRange& range,
                                       std::string_view position) {
  const store::KeyRange keys = store::BucketRange(scope_.bucket, code_.bucket_count);
  for (std::string from(position);;) {
    ETALON_ASSIGN_OR_RETURN(const auto entry, overlay_.First(keys, from));
    if (!entry) return false;
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(entry->key, code_.bucket_count));
    if (parts.space < space || (parts.space == space && parts.key < range.start)) {
      from = store::RecordKey(std::string(parts.prefix), space, range.start);
    } else if (parts.space > space || (!range.end.empty() && parts.key >= range.end)) {
      from = store::DataPrefixEnd(parts.prefix);
    } else {
      found_key_ = entry->key;
      found_value_ = entry->value;
      position_ = entry->key;
      return true;
    }
    if (limits_.deadline.Passed(clock_.Now())) {
      return ResourceExhausted("the function exceeded its time limit in a scan",
                               Reason::kFunctionLimit);
    }
  }
}

Result<std::optional<function::Record>> FunctionTxn::Next(const function::Table& table,
                                                          const function::ScanRange& range,
                                                          std::string_view position) {
  // The arguments may point into the previous record.
  const std::string after(position);
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, SpaceOf(table));
  const bool of_owner = table.owner || call_.has_sharding_key();
  ETALON_ASSIGN_OR_RETURN(const bool found, of_owner ? NextOfOwner(table, range, after)
                                                     : NextOfBucket(space, range, after));
  if (!found) return std::optional<function::Record>();
  position_.push_back('\0');
  ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                          store::ParseDataKey(found_key_, code_.bucket_count));
  function::Record record{parts.key, found_value_, std::nullopt, position_};
  if (parts.sharding_key) record.owner = Decode(*parts.sharding_key);
  return std::optional(record);
}

Status FunctionTxn::AddMutations(v1::Effects* effects) const {
  for (const auto& [at, value] : overlay_.uncommitted()) {
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(at, code_.bucket_count));
    if (!parts.sharding_key) continue;
    v1::Mutation& mutation = *effects->add_mutations();
    mutation.set_space(code_.space_names.at(parts.space));
    mutation.set_key(std::string(parts.key));
    value ? mutation.set_put(*value) : mutation.set_delete_(true);
    if (call_.has_sharding_key() && *parts.sharding_key == call_.sharding_key()) continue;
    const function::ShardingKey owner = Decode(*parts.sharding_key);
    if (const auto* number = std::get_if<std::int64_t>(&owner)) {
      mutation.set_int_key(*number);
    } else {
      mutation.set_string_key(std::string(*parts.sharding_key));
    }
  }
  return OkStatus();
}

}  // namespace etalon::storage
