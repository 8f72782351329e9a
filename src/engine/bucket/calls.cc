#include "engine/bucket/calls.h"

#include <algorithm>
#include <utility>

#include "engine/bucket/collection_time.h"
#include "engine/bucket/sharding_keys.h"
#include "etalon/v1/log.pb.h"
#include "proto/functions.h"
#include "proto/request_ttl.h"
#include "proto/wire.h"

namespace etalon::bucket {
namespace {

constexpr std::size_t kKeptBytes = 64u << 10;  // of calls, whose memory is used again

Status TooLarge(std::string_view what, std::size_t bytes, std::size_t limit) {
  return InvalidArgument(std::string(what) + " of " + std::to_string(bytes) +
                             " bytes is over the limit of " + std::to_string(limit),
                         Reason::kTooLarge);
}

CallOutcome OutcomeOf(v1::RequestResult result) {
  CallOutcome outcome{etalon::FromProto(result.failure()), {}};
  const auto reason = static_cast<Reason>(result.reason());
  if (reason == Reason::kAmbiguousKey || reason == Reason::kTooLarge) {
    outcome.status =
        Status(reason == Reason::kTooLarge ? Code::kInvalidArgument : Code::kFailedPrecondition,
               reason, "the first attempt with this request ID needed a sharding key");
  } else if (reason != Reason::kNone) {
    outcome.status = ConditionFailure(reason, result.number());
  }
  outcome.result = std::move(*result.mutable_result());
  return outcome;
}

// What a request ID keeps of an outcome. It is empty for a write that was applied.
std::string KeptOf(const CallOutcome& outcome, const Txn& txn) {
  if (outcome.status.ok() && !txn.effects) return {};
  v1::RequestResult kept;
  if (txn.effects) {
    kept.set_result(outcome.result);
    if (!outcome.status.ok()) *kept.mutable_failure() = ToProto(outcome.status);
    if (txn.effects->has_map_level()) kept.set_map_level(txn.effects->map_level());
  } else {
    kept.set_reason(static_cast<v1::Reason>(outcome.status.reason()));
    if (outcome.status.reason() == Reason::kConditionFailed) {
      kept.set_number(*outcome.status.hint().number);
    }
  }
  return kept.SerializeAsString();
}

// Builds the Txn of one call.
class Compiler {
 public:
  // kCheck makes the same checks, but builds no conditions or mutations and so allocates nothing
  // for a put.
  enum class Goal : std::uint8_t { kCheck, kBuild };

  Compiler(const v1::Call& call, const ShardState& state, Goal goal, Txn* txn)
      : call_(call), state_(state), goal_(goal), txn_(*txn) {}

  Status Run() {
    txn_.conditions.clear();
    txn_.mutations.clear();
    txn_.failure = Reason::kConditionFailed;
    txn_.unknown = false;
    txn_.names_sharding_key = false;
    txn_.effects.reset();
    const std::string_view function = call_.function();
    if (function == "put") {
      ETALON_RETURN_IF_ERROR(Put());
    } else if (function == "insert") {
      txn_.failure = Reason::kKeyExists;
      ETALON_RETURN_IF_ERROR(Put(Txn::Test::kAbsent));
    } else if (function == "update") {
      txn_.failure = Reason::kKeyNotFound;
      ETALON_RETURN_IF_ERROR(Put(Txn::Test::kExists));
    } else if (function == "delete") {
      ETALON_RETURN_IF_ERROR(Delete());
    } else if (function == "txn") {
      ETALON_RETURN_IF_ERROR(Transaction());
    } else if (function == kEffectsFunction && state_.header().version() >= kFunctionsFormat) {
      ETALON_RETURN_IF_ERROR(Effects());
    } else {
      txn_.unknown = true;
      return Status(Code::kUnimplemented, Reason::kUnknownFunction,
                    "\"" + call_.function().substr(0, 64) +
                        "\" is not a write function. Use put, insert, update, delete or txn");
    }
    return OkStatus();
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
    v1::PutArgs& args = txn_.put_args;
    ETALON_RETURN_IF_ERROR(Parse(&args));
    const Owner owner = OwnerOfCall();
    if (test) ETALON_RETURN_IF_ERROR(AddCondition(args.space(), args.key(), owner, *test, {}));
    return AddMutation(args.space(), args.key(), owner, args.mutable_value());
  }

  Status Delete() {
    v1::DeleteArgs args;
    ETALON_RETURN_IF_ERROR(Parse(&args));
    return AddMutation(args.space(), args.key(), OwnerOfCall(), nullptr);
  }

  Status Transaction() {
    v1::TxnArgs args;
    ETALON_RETURN_IF_ERROR(Parse(&args));
    for (v1::Condition& condition : *args.mutable_conditions()) {
      Txn::Test test = Txn::Test::kEquals;
      if (condition.kind() == v1::Condition::EXISTS) {
        test = Txn::Test::kExists;
      } else if (condition.kind() == v1::Condition::ABSENT) {
        test = Txn::Test::kAbsent;
      } else if (condition.kind() != v1::Condition::EQUALS) {
        txn_.unknown = true;
        return InvalidArgument("a condition must be EXISTS, ABSENT or EQUALS");
      }
      ETALON_ASSIGN_OR_RETURN(const Owner owner, OwnerOf(condition));
      ETALON_RETURN_IF_ERROR(AddCondition(condition.space(), condition.key(), owner, test,
                                          std::move(*condition.mutable_value())));
    }
    return AddMutations(args.mutable_mutations());
  }

  Status Effects() {
    v1::Effects& effects = txn_.effects.emplace();
    ETALON_RETURN_IF_ERROR(Parse(&effects));
    // Functions that ran together saw each other's writes, so none of them may be applied alone.
    if (effects.shard_level() != state_.level()) {
      return Aborted(Reason::kBucketOutOfRange, "the modulus doubled while the function ran",
                     {.number = state_.level()});
    }
    return AddMutations(effects.mutable_mutations());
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
    const v1::ShardBy& shard_by = state_.topology().shard_by();
    if (item.has_int_key() != (shard_by.type() == v1::KEY_TYPE_INT64)) {
      return InvalidArgument(
          "the sharding key of a condition or mutation does not have the type in spec.shardBy");
    }
    item_key_ = item.has_int_key() ? IntKeyBytes(item.int_key()) : item.string_key();
    ETALON_ASSIGN_OR_RETURN(const RoutingValue value, HashShardingKey(shard_by, item_key_));
    return Owner{value, item_key_};
  }

  // The store key, after all checks of one condition or mutation. Empty for kCheck.
  Result<std::string> Place(const std::string& space, const std::string& key, const Owner& owner,
                            std::size_t value_bytes) {
    if (key.size() > kMaxKeyBytes) return TooLarge("a key", key.size(), kMaxKeyBytes);
    if (value_bytes > kMaxValueBytes) return TooLarge("a value", value_bytes, kMaxValueBytes);
    bytes_ += key.size() + value_bytes + kTxnItemBytes;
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
    ETALON_ASSIGN_OR_RETURN(const SpaceId number, state_.FindSpace(space));
    if (goal_ == Goal::kCheck) return std::string();
    return store::DataKey(owner.value, state_.bucket_count(), number, key, owner.sharding_key);
  }

  Status AddCondition(const std::string& space, const std::string& key, const Owner& owner,
                      Txn::Test test, std::string value) {
    ETALON_ASSIGN_OR_RETURN(std::string at, Place(space, key, owner, value.size()));
    if (goal_ == Goal::kBuild) txn_.conditions.push_back({std::move(at), test, std::move(value)});
    return OkStatus();
  }

  // Takes the value from `put`. Null means a delete.
  Status AddMutation(const std::string& space, const std::string& key, const Owner& owner,
                     std::string* put) {
    ETALON_ASSIGN_OR_RETURN(std::string at, Place(space, key, owner, put ? put->size() : 0));
    if (goal_ == Goal::kCheck) return OkStatus();
    txn_.mutations.push_back({std::move(at), std::nullopt});
    if (put != nullptr) txn_.mutations.back().put = std::move(*put);
    return OkStatus();
  }

  const v1::Call& call_;
  const ShardState& state_;
  const Goal goal_;
  std::size_t bytes_ = 0;
  std::size_t sharding_key_bytes_ = 0;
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

Status NewerFormat(const std::string& what) {
  return FailedPrecondition(Reason::kNewerFormat,
                            "the log holds " + what +
                                ", which this program cannot apply: it supports data formats up "
                                "to " +
                                std::to_string(kMaxFormat) + ". Run a newer version");
}

Status ConditionFailure(Reason failure, std::uint64_t number) {
  if (failure == Reason::kKeyExists) {
    return Status(Code::kAlreadyExists, failure, "the key already exists");
  }
  if (failure == Reason::kKeyNotFound) return NotFound("the key does not exist", failure);
  return FailedPrecondition(failure, "condition " + std::to_string(number) + " did not hold",
                            {.number = number});
}

Result<std::optional<CallOutcome>> FirstOutcome(const v1::Call& call, std::uint32_t bucket_count,
                                                const RequestIds& requests, LogTime now) {
  const std::optional<RequestKey> request = KeyOfRequest(call, bucket_count);
  const auto first = request ? requests.Find(*request, now) : std::nullopt;
  if (!first) return std::optional<CallOutcome>();
  v1::RequestResult kept;
  if (!kept.ParseFromArray(first->result.data(), static_cast<int>(first->result.size()))) {
    return DataLoss("the stored result of a request ID is corrupt");
  }
  if (call.has_level() && kept.map_level() > call.level()) return std::optional<CallOutcome>();
  return std::optional(OutcomeOf(std::move(kept)));
}

Result<std::optional<std::size_t>> Calls::Evaluate(RoutingValue routing_value, Txn* txn) {
  Records records(RecordScope::Of(state_, routing_value), {store_, store::ReadMode::kBlocking},
                  &changes_);
  for (std::size_t i = 0; i < txn->conditions.size(); ++i) {
    const Txn::Condition& condition = txn->conditions[i];
    ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> value, records.Get(condition.key));
    bool holds = false;
    switch (condition.test) {
      case Txn::Test::kExists:
        holds = value.has_value();
        break;
      case Txn::Test::kAbsent:
        holds = !value.has_value();
        break;
      case Txn::Test::kEquals:
        holds = value == condition.value;
        break;
    }
    if (!holds) return std::optional<std::size_t>(i);
  }
  ETALON_RETURN_IF_ERROR(records.Resolve(&txn->mutations));
  return std::optional<std::size_t>();
}

void Calls::Mutate(RoutingValue value, bool captured, std::vector<Mutation>* mutations) {
  const std::uint32_t base_bucket = state_.BaseBucketAt(value);
  for (Mutation& mutation : *mutations) {
    if (state_.MayHold(base_bucket, RecordKind::kKeyless) && store::HasShardingKey(mutation.key)) {
      std::string keyless = store::WithoutShardingKey(mutation.key);
      if (captured) Capture(state_.BucketAt(value), keyless);
      changes_.batch().Delete(std::move(keyless));
    }
    if (captured) Capture(state_.BucketAt(value), mutation.key);
    if (mutation.put) {
      state_.PutRecord(base_bucket, std::move(mutation.key), std::move(*mutation.put));
    } else {
      changes_.batch().Delete(std::move(mutation.key));
    }
  }
}

void Calls::Capture(std::uint32_t bucket, const std::string& key) {
  const TransferId id = state_.FindRow(bucket)->transfer;
  if (state_.outgoing().at(id).resumable) journal_.Add(id, key);
  TellKey(bucket, key);
}

void Calls::TellKey(std::uint32_t bucket, const std::string& key) {
  changes_.Tell({.kind = Event::Kind::kDataKey, .bucket = bucket, .text = key});
}

Result<std::vector<CallOutcome>> Calls::Apply(const v1::LogEntry& entry) {
  const auto& calls = entry.calls();
  rejected_effects_.clear();
  const auto count = static_cast<std::size_t>(calls.size());
  if (calls_.size() < count) calls_.resize(count);
  std::vector<bool> good(count);
  std::vector<RequestKey> requests;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const std::string& call = calls[static_cast<int>(i)];
    bytes += call.size();
    good[i] = calls_[i].ParseFromString(call);
    if (!good[i]) continue;
    if (const auto request = KeyOfRequest(calls_[i], state_.bucket_count())) {
      requests.push_back(*request);
    }
  }
  requests_.ReadAhead(requests);
  std::vector<CallOutcome> outcomes;
  outcomes.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    if (good[i]) {
      ETALON_ASSIGN_OR_RETURN(CallOutcome done,
                              Apply(calls_[i], entry.collection_time_micros() != 0));
      outcomes.push_back(std::move(done));
    } else {
      outcomes.push_back({InvalidArgument("a call in the log cannot be parsed"), {}});
    }
  }
  journal_.EndEntry(LogIndex(state_.header().applied_index()), &changes_.batch());
  if (bytes > kKeptBytes) calls_ = {};
  return outcomes;
}

Status Calls::CheckInTime(const v1::Call& call, bool stamped) {
  if (!state_.has_collection_time()) return OkStatus();
  Status status =
      CheckExpiry(call.request(), state_.collection_time(), state_.expiry_floor(), stamped);
  if (call.function() != kEffectsFunction) return status;
  const std::uint32_t base_bucket = state_.BaseBucketAt(RoutingValue(call.routing_value()));
  if (!status.ok()) {
    rejected_effects_.insert(base_bucket);
  } else if (rejected_effects_.contains(base_bucket)) {
    status = Aborted(Reason::kNone, "the function ran on top of a call that was rejected");
  }
  return status;
}

Result<CallOutcome> Calls::Apply(const v1::Call& call, bool stamped) {
  const RoutingValue value(call.routing_value());
  if (Status refused = state_.CheckLevel(call); !refused.ok()) {
    return CallOutcome{std::move(refused), {}};
  }
  if (Status refused = state_.CheckWrite(value, Epoch(call.epoch())); !refused.ok()) {
    return CallOutcome{std::move(refused), {}};
  }
  ETALON_ASSIGN_OR_RETURN(std::optional<CallOutcome> first,
                          FirstOutcome(call, state_.bucket_count(), requests_, state_.log_time()));
  if (first) return *std::move(first);
  if (Status late = CheckInTime(call, stamped); !late.ok()) return CallOutcome{std::move(late), {}};

  Txn& txn = txn_;
  if (Status bad = Compile(call, state_, &txn); !bad.ok()) {
    // The leader understood the call, so to skip it would make this replica diverge.
    if (txn.unknown) return NewerFormat("a call with an unknown function or condition");
    return CallOutcome{std::move(bad), {}};
  }
  const Result<std::optional<std::size_t>> evaluated = Evaluate(value, &txn);
  if (!evaluated.ok() && !IsCallFailure(evaluated.status())) return evaluated.status();

  const std::uint32_t bucket = state_.BucketAt(value);
  const bool captured = static_cast<bool>(state_.FindRow(bucket)->transfer);
  CallOutcome outcome;  // WriteResult and TxnResult are empty messages
  if (!evaluated.ok()) {
    outcome.status = evaluated.status();
  } else if (evaluated->has_value()) {
    outcome.status = ConditionFailure(txn.failure, **evaluated);
  } else {
    Mutate(value, captured, &txn.mutations);
    if (txn.effects) {
      outcome = {etalon::FromProto(txn.effects->failure()),
                 std::move(*txn.effects->mutable_result())};
    }
  }
  if (const std::optional<RequestKey> request = KeyOfRequest(call, state_.bucket_count())) {
    const std::string result = KeptOf(outcome, txn);
    const std::uint64_t life = state_.has_collection_time()
                                   ? RetentionMillis(call.request(), state_.collection_time())
                                   : TtlMillis(call.request());
    requests_.Put(*request, EndOfLife(state_.log_time(), life), result);
    if (captured) TellKey(bucket, StoreKey(*request));
  }
  return outcome;
}

}  // namespace etalon::bucket
