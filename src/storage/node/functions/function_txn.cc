#include "storage/node/functions/function_txn.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/text/utf8.h"
#include "engine/bucket/calls.h"
#include "engine/bucket/collection_time.h"
#include "engine/bucket/key_ranges.h"
#include "engine/bucket/sharding_keys.h"
#include "placement/modulus.h"
#include "proto/format.h"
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

v1::Expiry LuaExpiryToProto(const function::Expiry& expiry) {
  using Kind = function::Expiry::Kind;
  v1::Expiry message;
  if (expiry.kind == Kind::kAfter) message.set_ttl_millis(expiry.millis);
  if (expiry.kind == Kind::kAt) message.set_at_millis(expiry.millis);
  if (expiry.kind == Kind::kNever) message.set_never(true);
  if (expiry.kind == Kind::kKeep) message.set_keep(true);
  return message;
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

template <class Item>
void FunctionTxn::SetOwner(std::string_view sharding_key, Item& item) const {
  if (call_.has_sharding_key() && sharding_key == call_.sharding_key()) return;
  const function::ShardingKey owner = Decode(sharding_key);
  if (const auto* number = std::get_if<std::int64_t>(&owner)) {
    item.set_int_key(*number);
  } else {
    item.set_string_key(std::string(sharding_key));
  }
}

bool FunctionTxn::HasTtl(std::string_view space) const {
  const auto found = code_.spaces.find(space);
  return found != code_.spaces.end() && scope_.expiry.HasTtl(found->second);
}

Status FunctionTxn::CheckFormat(std::string_view what) const {
  if (scope_.format >= kMutateFormat) return OkStatus();
  return FailedPrecondition(Reason::kFormatTooOld,
                            std::string(what) + " needs data format 6, and format " +
                                std::to_string(scope_.format) + " is in force. Finish the upgrade",
                            {.number = scope_.format});
}

Result<UnixTime> FunctionTxn::Now() const {
  if (scope_.now) return *scope_.now;
  ETALON_RETURN_IF_ERROR(CheckFormat("tx:now()"));
  return bucket::WaitingForClocks();
}

Result<SpaceId> FunctionTxn::SpaceOf(std::string_view name) const {
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, OpenOrClosedSpaceOf(name));
  if (!code_.closed_spaces.contains(space)) return space;
  return NotFound(SpaceIsClosed(name).message(), Reason::kUnknownSpace);
}

Result<SpaceId> FunctionTxn::OpenOrClosedSpaceOf(std::string_view name) const {
  const auto& allowed = call_.allowed_spaces().names();
  if (call_.has_allowed_spaces() &&
      std::find(allowed.begin(), allowed.end(), name) == allowed.end()) {
    // A function cannot catch this code, and nothing is logged for the run.
    return Status(Code::kPermissionDenied, Reason::kNone,
                  "the caller has no Function grant on the space \"" + text::Printable(name) +
                      "\", which " + call_.function() + " uses");
  }
  const auto found = code_.spaces.find(name);
  if (found == code_.spaces.end()) {
    return NotFound("there is no space '" + std::string(name.substr(0, 64)) + "'",
                    Reason::kUnknownSpace);
  }
  if (!scope_.read_only && !scope_.now && scope_.expiry.HasTtl(found->second))
    return Now().status();
  return found->second;
}

Result<FunctionTxn::Owner> FunctionTxn::OwnerOf(
    const std::optional<function::ShardingKey>& named) const {
  if (!named) {
    if (!call_.has_sharding_key()) {
      return InvalidArgument("this call has no sharding key. Name one with space:of(key)");
    }
    return Owner{RoutingValue(call_.routing_value()), call_.sharding_key()};
  }
  const auto* number = std::get_if<std::int64_t>(&*named);
  if ((number != nullptr) != (code_.shard_by.type() == v1::KEY_TYPE_INT64)) {
    return InvalidArgument("the sharding key does not have the type in spec.shardBy");
  }
  std::string owner =
      number != nullptr ? IntKeyBytes(*number) : std::string(std::get<std::string_view>(*named));
  ETALON_RETURN_IF_ERROR(CheckShardingKeySize(owner.size()));
  ETALON_ASSIGN_OR_RETURN(const RoutingValue value, bucket::HashShardingKey(code_.shard_by, owner));
  if (placement::BucketOf(value, code_.bucket_count, scope_.bucket.level) != scope_.bucket) {
    return InvalidArgument("the sharding key belongs to a different bucket than the call");
  }
  return Owner{value, std::move(owner)};
}

Result<std::string> FunctionTxn::StoreKeyOf(const function::Table& table, SpaceId space,
                                            std::string_view key) const {
  ETALON_ASSIGN_OR_RETURN(const Owner owner, OwnerOf(table.owner));
  return store::DataKey(owner.value, code_.bucket_count, space, key, owner.sharding_key);
}

Result<std::optional<function::RecordValue>> FunctionTxn::Get(const function::Table& table,
                                                              std::string_view key) {
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, SpaceOf(table.space));
  ETALON_ASSIGN_OR_RETURN(const std::string at, StoreKeyOf(table, space, key));
  return reader_.Get(space, at);
}

Status FunctionTxn::Put(const function::Table& table, std::string_view key,
                        std::string_view value) {
  return Write(table, key, value);
}

Status FunctionTxn::Delete(const function::Table& table, std::string_view key) {
  return Write(table, key, std::nullopt);
}

Status FunctionTxn::CheckWritable() const {
  return scope_.read_only ? InvalidArgument("a read-only function cannot write") : OkStatus();
}

Status FunctionTxn::ChargeWrite(std::size_t bytes) {
  written_bytes_ += bytes;
  if (written_bytes_ <= max_write_bytes_) return OkStatus();
  return ResourceExhausted(
      "the function's writes exceed the limit of " + std::to_string(max_write_bytes_) + " bytes",
      Reason::kFunctionLimit);
}

Result<std::string> FunctionTxn::Encode(const function::Table& table, SpaceId space,
                                        const std::string& at, std::string_view value) const {
  const bool has_ttl = scope_.expiry.HasTtl(space);
  const bool is_default = table.expiry.kind == function::Expiry::Kind::kDefault;
  if (!has_ttl && is_default) return std::string(value);
  const v1::Expiry expiry = LuaExpiryToProto(table.expiry);
  if (!is_default) ETALON_RETURN_IF_ERROR(bucket::CheckRecordExpiry(expiry, has_ttl, table.space));
  if (expiry.has_at_millis()) {
    ETALON_RETURN_IF_ERROR(bucket::CheckAbsoluteExpiry(FromUnixMillis(expiry.at_millis()),
                                                       scope_.wall, scope_.expiry.current));
  }
  std::optional<store::ExpiringValue> previous;
  if (expiry.keep()) {
    ETALON_ASSIGN_OR_RETURN(const auto record, reader_.Get(space, at));
    if (record) previous = {{}, record->expires_at_millis, record->period};
  }
  store::ExpiringValue stored = bucket::NewExpiry(
      expiry, scope_.expiry.spaces->at(space), scope_.ttl_base,
      scope_.format >= kTimeCorrectionFormat ? bucket::kCurrentPeriod : 0, previous);
  stored.value = value;
  return store::EncodeExpiringValue(stored);
}

Status FunctionTxn::Write(const function::Table& table, std::string_view key,
                          std::optional<std::string_view> value) {
  ETALON_RETURN_IF_ERROR(CheckWritable());
  ETALON_RETURN_IF_ERROR(CheckSize("a key", key.size(), bucket::kMaxKeyBytes));
  ETALON_RETURN_IF_ERROR(CheckSize("a value", value ? value->size() : 0, bucket::kMaxValueBytes));
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, SpaceOf(table.space));
  ETALON_ASSIGN_OR_RETURN(std::string at, StoreKeyOf(table, space, key));
  std::optional<std::string> stored;
  if (value) {
    ETALON_ASSIGN_OR_RETURN(stored, Encode(table, space, at, *value));
  }
  if (const auto old = overlay_.uncommitted().find(at); old != overlay_.uncommitted().end()) {
    written_bytes_ -= BytesOfWrite(at.size(), old->second ? old->second->size() : 0);
  }
  ETALON_RETURN_IF_ERROR(ChargeWrite(BytesOfWrite(at.size(), stored ? stored->size() : 0)));
  // Applying the mutation will remove the keyless record too.
  if (scope_.keyless) overlay_.Write(store::WithoutShardingKey(at), std::nullopt);
  overlay_.Write(std::move(at), std::move(stored));
  return OkStatus();
}

Status FunctionTxn::DeleteRange(const function::Table& table, std::string_view start,
                                std::string_view end) {
  ETALON_RETURN_IF_ERROR(
      CheckSize("a bound", std::max(start.size(), end.size()), bucket::kMaxKeyBytes + 1));
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, SpaceOf(table.space));
  v1::Change change;
  change.set_space(std::string(table.space));
  change.mutable_delete_range()->set_start(std::string(start));
  change.mutable_delete_range()->set_end(std::string(end));
  const store::KeyRange suffixes = bucket::SuffixRange(space, change.delete_range());
  return DeleteSuffixes(table.owner, suffixes, std::move(change));
}

Status FunctionTxn::DeleteAll(const std::optional<function::ShardingKey>& owner) {
  if (!owner && !call_.has_sharding_key()) {
    return InvalidArgument("this call has no sharding key. Name one with tx:delete_all(key)");
  }
  for (const auto& [name, number] : code_.spaces) {
    ETALON_RETURN_IF_ERROR(OpenOrClosedSpaceOf(name).status());
  }
  v1::Change change;
  change.set_delete_all(true);
  return DeleteSuffixes(owner, bucket::AllSuffixes(), std::move(change));
}

Status FunctionTxn::DeleteSuffixes(const std::optional<function::ShardingKey>& named,
                                   const store::KeyRange& suffixes, v1::Change change) {
  ETALON_RETURN_IF_ERROR(CheckWritable());
  ETALON_RETURN_IF_ERROR(CheckFormat("a range delete"));
  ETALON_ASSIGN_OR_RETURN(const Owner owner, OwnerOf(named));
  if (suffixes.begin == suffixes.end) return OkStatus();
  if (range_deletes_.size() == bucket::kMaxTxnRanges) {
    return ResourceExhausted("the function exceeded its limit of " +
                                 std::to_string(bucket::kMaxTxnRanges) + " range deletes",
                             Reason::kFunctionLimit);
  }
  const auto keys_of = [&](std::optional<std::string_view> sharding_key) {
    return bucket::UnderPrefix(store::RecordPrefix(owner.value, code_.bucket_count, sharding_key),
                               suffixes);
  };
  if (scope_.keyless) {
    ETALON_ASSIGN_OR_RETURN(const bool ambiguous, reader_.AnyIn(keys_of(std::nullopt)));
    if (ambiguous) return bucket::KeylessInRange(owner.value);
  }
  const store::KeyRange keys = keys_of(owner.sharding_key);
  ETALON_RETURN_IF_ERROR(ChargeWrite(BytesOfWrite(keys.begin.size() + keys.end.size(), 0)));
  // Earlier writes in the range are still logged, as deletes, since they remove keyless records.
  overlay_.DeleteRange(keys);
  SetOwner(owner.sharding_key, change);
  range_deletes_.push_back(std::move(change));
  return OkStatus();
}

Result<std::optional<function::Record>> FunctionTxn::Next(const function::Table& table,
                                                          const function::ScanRange& range,
                                                          std::string_view position) {
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, SpaceOf(table.space));
  std::string prefix;
  if (table.owner || call_.has_sharding_key()) {
    ETALON_ASSIGN_OR_RETURN(prefix, StoreKeyOf(table, space, ""));
  }
  ETALON_ASSIGN_OR_RETURN(const auto found, reader_.Next(prefix, space, range, position));
  if (!found) return std::optional<function::Record>();
  const store::DataKeyParts& parts = found->parts;
  function::Record record{parts.key, found->value, std::nullopt, found->position};
  if (parts.sharding_key) record.owner = Decode(*parts.sharding_key);
  return std::optional(record);
}

Status FunctionTxn::AddWrites(v1::Effects* effects) const {
  for (const v1::Change& change : range_deletes_) *effects->add_changes() = change;
  for (const auto& [at, value] : overlay_.uncommitted()) {
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(at, code_.bucket_count));
    if (!parts.sharding_key) continue;
    const auto address = [&, owner = *parts.sharding_key](auto* item) {
      item->set_space(code_.space_names.at(parts.space));
      item->set_key(std::string(parts.key));
      SetOwner(owner, *item);
      return item;
    };
    if (!value || !scope_.expiry.HasTtl(parts.space)) {
      v1::Mutation& mutation = *address(effects->add_mutations());
      value ? mutation.set_put(*value) : mutation.set_delete_(true);
      continue;
    }
    ETALON_ASSIGN_OR_RETURN(const store::ExpiringValue record, store::DecodeExpiringValue(*value));
    v1::Change& change = *address(effects->add_changes());
    change.set_put(std::string(record.value));
    if (record.expires_at_millis == 0) {
      change.mutable_expiry()->set_never(true);
    } else {
      change.mutable_expiry()->set_at_millis(record.expires_at_millis);
    }
    if (record.period == 0) continue;
    effects->set_ttl_base_micros(UnixMicros(scope_.ttl_base));
    effects->mutable_periods()->Resize(effects->changes_size() - 1, 0);
    effects->add_periods(record.period);
  }
  return OkStatus();
}

}  // namespace etalon::storage
