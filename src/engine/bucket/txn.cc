#include "engine/bucket/txn.h"

#include <algorithm>
#include <utility>

#include "engine/bucket/key_ranges.h"
#include "engine/bucket/put_view.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/sharding_keys.h"
#include "engine/bucket/unknown_fields.h"
#include "proto/functions.h"

namespace etalon::bucket {
namespace {

Status TooLarge(std::string_view what, std::size_t bytes, std::size_t limit) {
  return InvalidArgument(std::string(what) + " of " + std::to_string(bytes) +
                             " bytes is over the limit of " + std::to_string(limit),
                         Reason::kTooLarge);
}

// Null unless the change writes a value.
std::string* NewValueOf(v1::Change& change) {
  if (change.has_put()) return change.mutable_put();
  if (change.has_insert()) return change.mutable_insert();
  return change.has_update() ? change.mutable_update() : nullptr;
}

bool IsUpdate(const v1::Change& change) { return change.has_increment() || change.touch(); }

bool HasUnknownOption(const v1::Change& change) {
  return HasUnknownFields(change) || HasUnknownFields(change.expiry()) ||
         HasUnknownFields(change.delete_range()) || !v1::Previous_IsValid(change.previous());
}

// Rejects the fields that the change's action would ignore.
Status CheckAction(const v1::Change& change) {
  if (change.has_put() || change.has_insert() || change.has_update() || IsUpdate(change))
    return OkStatus();
  if (!change.delete_() && !change.has_delete_range() && !change.delete_all()) {
    return InvalidArgument(
        "a change must set put, insert, update, increment or delete_range, or set delete, "
        "delete_all or touch to true");
  }
  if (change.has_expiry()) return InvalidArgument("a delete cannot have an expiry");
  if (change.delete_()) return OkStatus();
  if (!change.key().empty() || change.previous() != v1::PREVIOUS_NONE) {
    return InvalidArgument("a range delete cannot have `key` or `previous`");
  }
  if (change.delete_all() && !change.space().empty()) {
    return InvalidArgument("delete_all applies to all spaces. For one space, use delete_range");
  }
  return OkStatus();
}

// Rejects what apply would ignore. Older leaders have logged such calls, so apply cannot fail them.
Status CheckConditionFields(const v1::Condition& condition) {
  if (HasUnknownFields(condition)) {
    return InvalidArgument("a condition has a field that this storage does not know");
  }
  if (condition.kind() == v1::Condition::EQUALS || condition.value().empty()) return OkStatus();
  return InvalidArgument("a condition with a value must have the kind EQUALS");
}

// Builds the Txn of one call.
class Compiler {
 public:
  // kCheck makes the same checks, and rejects fields without an effect. It builds no conditions or
  // mutations, and so allocates nothing for a put.
  enum class Goal : std::uint8_t { kCheck, kBuild };

  Compiler(const v1::Call& call, const ShardState& state, Goal goal, Txn* txn)
      : call_(call), state_(state), goal_(goal), txn_(*txn) {}

  Status Run() {
    txn_.conditions.clear();
    txn_.mutations.clear();
    txn_.ranges.clear();
    txn_.expiring.clear();
    txn_.reports.clear();
    txn_.updates.clear();
    txn_.touched_bytes = 0;
    txn_.uses_ttl_space = false;
    txn_.failure = Reason::kConditionFailed;
    txn_.unknown = false;
    txn_.names_sharding_key = false;
    txn_.effects.reset();
    const Function function = FunctionNamed(call_.function());
    const std::uint32_t format = state_.header().version();
    if (!IsInFormat(function, format)) {
      txn_.unknown = true;
      return NotInFormat(function, format);
    }
    switch (function) {
      case Function::kPut:
        return Put();
      case Function::kInsert:
        txn_.failure = Reason::kKeyExists;
        return Put(Txn::Test::kAbsent);
      case Function::kUpdate:
        txn_.failure = Reason::kKeyNotFound;
        return Put(Txn::Test::kExists);
      case Function::kDelete:
        return Delete();
      case Function::kTxn:
        return Transaction();
      case Function::kMutate:
        return Mutate();
      case Function::kOther:
        // The table has no row for effects, so that no client can send them.
        if (call_.function() == kEffectsFunction && format >= kFunctionsFormat) return Effects();
        break;
      case Function::kGet:
      case Function::kPage:
      case Function::kScan:
      case Function::kStored:
      case Function::kStoredRead:
      case Function::kStoredWrite:
        break;
    }
    txn_.unknown = true;
    return Status(Code::kUnimplemented, Reason::kUnknownFunction,
                  "\"" + call_.function().substr(0, 64) +
                      "\" is not a write function. Use one of " + BuiltInNames(IsWrite));
  }

 private:
  // Whose record a condition or mutation names.
  struct Owner {
    RoutingValue value;
    std::optional<std::string_view> sharding_key;
  };

  Owner OwnerOfCall() const {
    return {RoutingValue(call_.routing_value()), state_.ShardingKeyOf(call_)};
  }

  template <class Args>
  Status Parse(Args* args) {
    if (args->ParseFromString(call_.args())) return OkStatus();
    return InvalidArgument("the arguments of " + call_.function() + " cannot be parsed");
  }

  Status Put(std::optional<Txn::Test> test = std::nullopt) {
    std::optional<PutView> put = ViewPut(call_.args());
    if (!put) {
      v1::PutArgs& args = txn_.put_args;
      ETALON_RETURN_IF_ERROR(Parse(&args));
      put = {args.space(), args.key(), args.value()};
    }
    const Owner owner = OwnerOfCall();
    if (test) ETALON_RETURN_IF_ERROR(AddCondition(put->space, put->key, owner, *test, {}));
    if (goal_ == Goal::kCheck)
      return CheckRecord(put->space, put->key, owner, put->value.size()).status();
    std::string value(put->value);
    return AddMutation(put->space, put->key, owner, &value);
  }

  Status Delete() {
    v1::DeleteArgs args;
    ETALON_RETURN_IF_ERROR(Parse(&args));
    return AddMutation(args.space(), args.key(), OwnerOfCall(), nullptr);
  }

  Status Transaction() {
    v1::TxnArgs args;
    ETALON_RETURN_IF_ERROR(Parse(&args));
    if (goal_ == Goal::kCheck &&
        (HasUnknownFields(args) ||
         std::any_of(args.mutations().begin(), args.mutations().end(), HasUnknownFields))) {
      return InvalidArgument(
          "txn has a field that this storage does not know. For expiries, range deletes and "
          "previous values, use the function mutate");
    }
    ETALON_RETURN_IF_ERROR(AddConditions(args.mutable_conditions()));
    return AddMutations(args.mutable_mutations());
  }

  Status Mutate() {
    v1::MutateArgs args;
    ETALON_RETURN_IF_ERROR(Parse(&args));
    if (HasUnknownFields(args)) return UnknownOption();
    if (std::ranges::any_of(args.changes(), IsUpdate)) ETALON_RETURN_IF_ERROR(AllowUpdates(args));
    ETALON_RETURN_IF_ERROR(AddConditions(args.mutable_conditions()));
    const bool alone = args.conditions().empty() && args.changes_size() == 1;
    for (v1::Change& change : *args.mutable_changes()) {
      ETALON_RETURN_IF_ERROR(AddChange(change, alone));
    }
    return OkStatus();
  }

  // An update sees the earlier changes of its record. With one sharding key, equal store keys are
  // the only way for two changes to mean the same record.
  Status AllowUpdates(const v1::MutateArgs& args) {
    if (const std::uint32_t format = state_.header().version(); format < kIncrementFormat) {
      txn_.unknown = true;
      return NotInFormat("increments and touches", kIncrementFormat, format);
    }
    const auto names_owner = [](const v1::Change& change) {
      return change.sharding_key_case() != v1::Change::SHARDING_KEY_NOT_SET;
    };
    if (OwnerOfCall().sharding_key && std::ranges::none_of(args.changes(), names_owner))
      return OkStatus();
    return InvalidArgument(
        "a call with an increment or a touch needs a sharding key, and its changes cannot name "
        "another");
  }

  Status UnknownOption() {
    txn_.unknown = true;
    return InvalidArgument("the call has an option that this storage does not support");
  }

  Status AddConditions(google::protobuf::RepeatedPtrField<v1::Condition>* conditions) {
    for (v1::Condition& condition : *conditions) {
      Txn::Test test = Txn::Test::kEquals;
      if (condition.kind() == v1::Condition::EXISTS) {
        test = Txn::Test::kExists;
      } else if (condition.kind() == v1::Condition::ABSENT) {
        test = Txn::Test::kAbsent;
      } else if (condition.kind() != v1::Condition::EQUALS) {
        txn_.unknown = true;
        return InvalidArgument("a condition must be EXISTS, ABSENT or EQUALS");
      }
      if (goal_ == Goal::kCheck) ETALON_RETURN_IF_ERROR(CheckConditionFields(condition));
      ETALON_ASSIGN_OR_RETURN(const Owner owner, OwnerOf(condition));
      ETALON_RETURN_IF_ERROR(AddCondition(condition.space(), condition.key(), owner, test,
                                          std::move(*condition.mutable_value())));
    }
    return OkStatus();
  }

  Status Effects() {
    v1::Effects& effects = txn_.effects.emplace();
    ETALON_RETURN_IF_ERROR(Parse(&effects));
    // Functions that ran together saw each other's writes, so none of them may be applied alone.
    if (effects.shard_level() != state_.level()) {
      return Aborted(Reason::kBucketOutOfRange, "the modulus doubled while the function ran",
                     {.number = state_.level()});
    }
    // The names of spaces may now stand for other spaces than those that the function read.
    if (std::cmp_not_equal(effects.dropped_spaces(), state_.topology().dropped_spaces_size())) {
      return Aborted(Reason::kNone, "a space was dropped while the function ran");
    }
    for (int i = 0; i < effects.changes_size(); ++i) {
      const std::size_t before = txn_.expiring.size();
      ETALON_RETURN_IF_ERROR(AddChange(*effects.mutable_changes(i), /*alone=*/false));
      if (i < effects.periods_size() && txn_.expiring.size() > before) {
        txn_.expiring.back().period = effects.periods(i);
      }
    }
    return AddMutations(effects.mutable_mutations());
  }

  Status AddChange(v1::Change& change, bool alone) {
    if (HasUnknownOption(change)) return UnknownOption();
    ETALON_RETURN_IF_ERROR(CheckAction(change));
    Owner owner = OwnerOfCall();
    if (change.sharding_key_case() != v1::Change::SHARDING_KEY_NOT_SET) {
      ETALON_ASSIGN_OR_RETURN(owner, NamedOwner(change));
    }
    if (change.has_delete_range() || change.delete_all()) return AddRangeDelete(change, owner);
    if (change.has_insert() || change.has_update()) {
      if (!alone) {
        return InvalidArgument(
            "an insert or update must be alone in its request. Use a put with a condition");
      }
      txn_.failure = change.has_insert() ? Reason::kKeyExists : Reason::kKeyNotFound;
      const Txn::Test test = change.has_insert() ? Txn::Test::kAbsent : Txn::Test::kExists;
      ETALON_RETURN_IF_ERROR(AddCondition(change.space(), change.key(), owner, test, {}));
    }
    if (goal_ == Goal::kBuild && change.previous() != v1::PREVIOUS_NONE) {
      txn_.reports.push_back({txn_.mutations.size(), change.previous() == v1::PREVIOUS_VALUE});
    }
    if (IsUpdate(change)) return AddUpdate(change, owner);
    return AddMutation(change.space(), change.key(), owner, NewValueOf(change),
                       change.has_expiry() ? &change.expiry() : nullptr);
  }

  Status AddUpdate(const v1::Change& change, const Owner& owner) {
    if (change.touch()) {
      ETALON_ASSIGN_OR_RETURN(const SpaceId space, state_.FindSpace(change.space()));
      if (!HasTtl(space)) return SpaceWithoutTtl(change.space());
    }
    if (goal_ == Goal::kBuild) {
      txn_.updates.push_back({txn_.mutations.size(), std::nullopt});
      if (change.has_increment()) txn_.updates.back().increment = change.increment();
    }
    std::string value;
    return AddMutation(change.space(), change.key(), owner, &value,
                       change.has_expiry() ? &change.expiry() : nullptr);
  }

  Status AddRangeDelete(const v1::Change& change, const Owner& owner) {
    if (call_.has_level() && !owner.sharding_key) {
      return InvalidArgument("a range delete in a map call needs a sharding key");
    }
    if (++ranges_ > kMaxTxnRanges) {
      return InvalidArgument(
          "a transaction can delete at most " + std::to_string(kMaxTxnRanges) + " ranges",
          Reason::kTooLarge);
    }
    const v1::KeyRange& range = change.delete_range();
    ETALON_RETURN_IF_ERROR(CheckRangeBounds(range));
    // Both ends of the range hold the sharding key.
    if (owner.sharding_key) sharding_key_bytes_ += owner.sharding_key->size();
    ETALON_RETURN_IF_ERROR(
        CheckItem(owner, range.start().size() + range.end().size() + range.prefix().size()));
    store::KeyRange suffixes = AllSuffixes();
    if (!change.delete_all()) {
      ETALON_ASSIGN_OR_RETURN(const SpaceId space, state_.FindSpace(change.space()));
      suffixes = SuffixRange(space, range);
    }
    if (goal_ == Goal::kCheck || suffixes.begin == suffixes.end) return OkStatus();
    const auto keys_of = [&](std::optional<std::string_view> sharding_key) {
      return UnderPrefix(store::RecordPrefix(owner.value, state_.bucket_count(), sharding_key),
                         suffixes);
    };
    txn_.ranges.push_back({txn_.mutations.size(), owner.value, keys_of(owner.sharding_key), {}});
    if (!owner.sharding_key) return OkStatus();
    if (!txn_.effects) {
      txn_.ranges.back().keyless = keys_of(std::nullopt);
    } else if (state_.header().version() >= kTimeCorrectionFormat &&
               state_.MayHold(state_.BaseBucketAt(owner.value), RecordKind::kKeyless)) {
      // The function has found only expired keyless records. They would return if time went back.
      txn_.ranges.push_back({txn_.mutations.size(), owner.value, keys_of(std::nullopt), {}});
    }
    return OkStatus();
  }

  Status AddMutations(google::protobuf::RepeatedPtrField<v1::Mutation>* mutations) {
    for (v1::Mutation& mutation : *mutations) {
      std::string* put = nullptr;
      if (!mutation.delete_()) {
        put = mutation.mutable_put();
      } else if (!mutation.put().empty()) {
        return InvalidArgument("a mutation must be either a put or a delete");
      }
      ETALON_ASSIGN_OR_RETURN(const Owner owner, OwnerOf(mutation));
      ETALON_RETURN_IF_ERROR(AddMutation(mutation.space(), mutation.key(), owner, put));
    }
    return OkStatus();
  }

  // The result is valid until the next call of this function.
  template <class Item>
  Result<Owner> OwnerOf(const Item& item) {
    const bool keyed = item.sharding_key_case() != Item::SHARDING_KEY_NOT_SET;
    txn_.names_sharding_key = txn_.names_sharding_key || keyed;
    if (!keyed || !state_.stores_sharding_keys()) {
      if (!item.has_routing_value()) return OwnerOfCall();
      return Owner{RoutingValue(item.routing_value()), std::nullopt};
    }
    if (item.has_routing_value()) {
      return InvalidArgument(
          "a condition or mutation has both a sharding key and a routing value. Set only one");
    }
    return NamedOwner(item);
  }

  template <class Item>
  Result<Owner> NamedOwner(const Item& item) {
    const v1::ShardBy& shard_by = state_.topology().shard_by();
    if (item.has_int_key() != (shard_by.type() == v1::KEY_TYPE_INT64)) {
      return InvalidArgument(
          "the sharding key of a condition or mutation does not have the type in spec.shardBy");
    }
    item_key_ = item.has_int_key() ? IntKeyBytes(item.int_key()) : item.string_key();
    ETALON_ASSIGN_OR_RETURN(const RoutingValue value, HashShardingKey(shard_by, item_key_));
    return Owner{value, item_key_};
  }

  // Counts one condition, mutation or range against the limits, and checks its bucket.
  Status CheckItem(const Owner& owner, std::size_t bytes) {
    bytes_ += bytes + kTxnItemBytes;
    if (bytes_ > kMaxTxnBytes) return TooLarge("a transaction", bytes_, kMaxTxnBytes);
    if (owner.sharding_key) {
      ETALON_RETURN_IF_ERROR(CheckShardingKeySize(owner.sharding_key->size()));
      sharding_key_bytes_ += owner.sharding_key->size();
      if (sharding_key_bytes_ > kMaxTxnShardingKeyBytes) {
        return TooLarge("a transaction's sum of sharding keys", sharding_key_bytes_,
                        kMaxTxnShardingKeyBytes);
      }
    }
    const RoutingValue of_call(call_.routing_value());
    if (owner.value != of_call && state_.BucketAt(owner.value) != state_.BucketAt(of_call)) {
      return InvalidArgument("a transaction must stay within one bucket, but routing value " +
                             std::to_string(owner.value.value()) +
                             " belongs to a different bucket than the call");
    }
    return OkStatus();
  }

  // Makes all checks of one condition or mutation, and returns the number of its space.
  Result<SpaceId> CheckRecord(std::string_view space, std::string_view key, const Owner& owner,
                              std::size_t value_bytes) {
    if (key.size() > kMaxKeyBytes) return TooLarge("a key", key.size(), kMaxKeyBytes);
    if (value_bytes > kMaxValueBytes) return TooLarge("a value", value_bytes, kMaxValueBytes);
    ETALON_RETURN_IF_ERROR(CheckItem(owner, key.size() + value_bytes));
    return state_.FindSpace(space);
  }

  bool HasTtl(SpaceId space) const {
    return state_.ttl_spaces() != nullptr && state_.ttl_spaces()->contains(space);
  }

  // The store key of a condition or mutation.
  std::string Place(SpaceId number, std::string_view key, const Owner& owner) {
    txn_.uses_ttl_space = txn_.uses_ttl_space || HasTtl(number);
    return store::DataKey(owner.value, state_.bucket_count(), number, key, owner.sharding_key);
  }

  Status AddCondition(std::string_view space, std::string_view key, const Owner& owner,
                      Txn::Test test, std::string value) {
    ETALON_ASSIGN_OR_RETURN(const SpaceId number, CheckRecord(space, key, owner, value.size()));
    if (goal_ == Goal::kCheck) return OkStatus();
    txn_.conditions.push_back({Place(number, key, owner), test, std::move(value)});
    return OkStatus();
  }

  // Takes the value from `put`. Null means a delete.
  Status AddMutation(std::string_view space, std::string_view key, const Owner& owner,
                     std::string* put, const v1::Expiry* expiry = nullptr) {
    ETALON_ASSIGN_OR_RETURN(const SpaceId number,
                            CheckRecord(space, key, owner, put ? put->size() : 0));
    if (expiry != nullptr)
      ETALON_RETURN_IF_ERROR(CheckRecordExpiry(*expiry, HasTtl(number), space));
    if (goal_ == Goal::kCheck) return OkStatus();
    if (put != nullptr && HasTtl(number)) {
      txn_.expiring.push_back({txn_.mutations.size(), expiry != nullptr ? *expiry : v1::Expiry(),
                               state_.ttl_spaces()->at(number)});
    }
    Mutation& mutation = txn_.mutations.emplace_back();
    mutation.key = Place(number, key, owner);
    if (put != nullptr) mutation.put = std::move(*put);
    return OkStatus();
  }

  const v1::Call& call_;
  const ShardState& state_;
  const Goal goal_;
  std::size_t bytes_ = 0;
  std::size_t sharding_key_bytes_ = 0;
  std::size_t ranges_ = 0;
  std::string item_key_;
  Txn& txn_;
};

}  // namespace

Status Compile(const v1::Call& call, const ShardState& state, Txn* txn) {
  return Compiler(call, state, Compiler::Goal::kBuild, txn).Run();
}

Status CheckCall(const v1::Call& call, const ShardState& state, Txn* txn) {
  ETALON_RETURN_IF_ERROR(Compiler(call, state, Compiler::Goal::kCheck, txn).Run());
  if (txn->names_sharding_key && !state.stores_sharding_keys()) {
    return FailedPrecondition(Reason::kFormatTooOld,
                              "a sharding key in a condition or mutation needs data format 2, and "
                              "format 1 is in force. Finish the upgrade, or use routing_value",
                              {.number = kFirstFormat});
  }
  if (const auto sharding_key = state.ShardingKeyOf(call)) {
    ETALON_ASSIGN_OR_RETURN(const RoutingValue value,
                            HashShardingKey(state.topology().shard_by(), *sharding_key));
    if (value.value() != call.routing_value()) {
      return InvalidArgument("the routing value of the call is not the hash of its sharding key");
    }
  }
  return OkStatus();
}

Status CheckRangeBounds(const v1::KeyRange& range) {
  const std::size_t longest =
      std::max({range.start().size(), range.end().size(), range.prefix().size()});
  // The bound that follows a longest key has one more byte.
  if (longest > kMaxKeyBytes + 1) return TooLarge("a range bound", longest, kMaxKeyBytes + 1);
  return OkStatus();
}

}  // namespace etalon::bucket
