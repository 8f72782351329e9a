#include "engine/bucket/calls.h"

#include <algorithm>
#include <utility>

#include "engine/bucket/collection_time.h"
#include "engine/bucket/journal_events.h"
#include "engine/bucket/key_ranges.h"
#include "engine/bucket/meta_codec.h"
#include "engine/bucket/record_expiry.h"
#include "etalon/v1/log.pb.h"
#include "proto/request_ttl.h"
#include "proto/wire.h"

namespace etalon::bucket {
namespace {

constexpr std::size_t kKeptBytes = 64u << 10;  // of calls, whose memory is used again

// The result of a request that a replay may or may not have recorded. It cannot be parsed, so
// FirstOutcome fails on it.
constexpr std::string_view kUndecidedResult = "\xff";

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
  if (outcome.status.ok() && !txn.effects && !txn.HasResult()) return {};
  v1::RequestResult kept;
  if (txn.effects || txn.HasResult() || !txn.ranges.empty()) {
    kept.set_result(outcome.result);
    if (!outcome.status.ok()) *kept.mutable_failure() = ToProto(outcome.status);
    if (txn.effects && txn.effects->has_map_level()) kept.set_map_level(txn.effects->map_level());
  } else {
    kept.set_reason(static_cast<v1::Reason>(outcome.status.reason()));
    if (outcome.status.reason() == Reason::kConditionFailed) {
      kept.set_number(*outcome.status.hint().number);
    }
  }
  return kept.SerializeAsString();
}

// A call whose result is too large leaves no trace, so its retry runs again.
bool IsAlwaysRecorded(const v1::Call& call, const Txn& txn) {
  return !call.has_max_result_bytes() || !txn.HasResult();
}

// Whether the transaction needs no record. Most writes are like that.
bool IsBlind(const Txn& txn) {
  return txn.conditions.empty() && txn.ranges.empty() && !txn.HasResult() &&
         std::all_of(txn.mutations.begin(), txn.mutations.end(),
                     [](const Mutation& mutation) { return store::HasShardingKey(mutation.key); });
}

bool Holds(const Txn::Condition& condition, const std::optional<LiveRecord>& record) {
  if (!record) return condition.test == Txn::Test::kAbsent;
  if (condition.test == Txn::Test::kEquals) return record->value == condition.value;
  return condition.test == Txn::Test::kExists;
}

Status ReportPrevious(const Txn& txn, Records& records, v1::MutateResult* result) {
  std::size_t bytes = 0;
  for (const Txn::Report& report : txn.reports) {
    ETALON_ASSIGN_OR_RETURN(std::optional<LiveRecord> record,
                            records.Get(txn.mutations[report.mutation].key));
    v1::GetResult& previous = *result->add_previous();
    previous = ToGetResult(std::move(record));
    if (!report.with_value) std::string().swap(*previous.mutable_value());
    bytes += previous.value().size();
    if (bytes > kMaxValueBytes) {
      return InvalidArgument("the previous values exceed " + std::to_string(kMaxValueBytes) +
                                 " bytes, so nothing was changed. Request fewer of them",
                             Reason::kTooLarge);
    }
  }
  return OkStatus();
}

// Makes the transaction begin by deleting these records.
void DeleteFirst(const std::vector<Mutation>& deletes, Txn* txn) {
  txn->mutations.insert(txn->mutations.begin(), deletes.begin(), deletes.end());
  for (Txn::RangeDelete& range : txn->ranges) range.before += deletes.size();
}

}  // namespace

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

Status Admit(const v1::Call& call, const ShardState& state, const RequestIds& requests, Txn* txn) {
  Status status = CheckCall(call, state, txn);
  if (status.reason() != Reason::kUnknownSpace) return status;
  // Only the owner of the bucket knows whether an earlier attempt was applied.
  ETALON_RETURN_IF_ERROR(state.CheckRead(RoutingValue(call.routing_value()), Epoch(call.epoch())));
  ETALON_ASSIGN_OR_RETURN(const std::optional<CallOutcome> first,
                          FirstOutcome(call, state.bucket_count(), requests, state.log_time()));
  return first ? OkStatus() : status;
}

Result<CallOutcome> Calls::Evaluate(RoutingValue routing_value, TtlOrigin origin, Txn* txn) {
  RecordScope scope = RecordScope::Of(state_, routing_value);
  const StoreView view{store_, store::ReadMode::kBlocking};
  Records records(scope, view, &changes_);
  for (std::size_t i = 0; i < txn->conditions.size(); ++i) {
    const Txn::Condition& condition = txn->conditions[i];
    ETALON_ASSIGN_OR_RETURN(const std::optional<LiveRecord> record, records.Get(condition.key));
    if (!Holds(condition, record)) return CallOutcome{ConditionFailure(txn->failure, i), {}};
  }
  // A keyless record that only a jump hides would return if the jump is undone.
  std::optional<Records> confirmed;
  if (!txn->ranges.empty() && state_.time().Confirmed() < scope.expiry.settled) {
    scope.expiry.settled = scope.expiry.current = state_.time().Confirmed();
    confirmed.emplace(std::move(scope), view, &changes_);
  }
  for (const Txn::RangeDelete& range : txn->ranges) {
    if (!range.keyless) continue;
    ETALON_ASSIGN_OR_RETURN(const bool found,
                            (confirmed ? *confirmed : records).MayHaveKeyless(*range.keyless));
    if (found) return KeylessInRange(range.value);
  }
  v1::MutateResult result;
  ETALON_RETURN_IF_ERROR(ReportPrevious(*txn, records, &result));
  ETALON_RETURN_IF_ERROR(CompleteMutations(routing_value, origin, records, txn, &result));
  return CallOutcome{OkStatus(), result.SerializeAsString()};
}

Status Calls::CompleteMutations(RoutingValue routing_value, TtlOrigin origin, Records& records,
                                Txn* txn, v1::MutateResult* result) {
  ETALON_ASSIGN_OR_RETURN(const auto expiries, CompleteValues(origin, records, txn, result));
  ETALON_RETURN_IF_ERROR(records.Resolve(&txn->mutations));
  if (state_.header().version() >= kTimeCorrectionFormat) {
    // If the time went back, they would return and hide what this call writes or deletes.
    std::vector<Mutation> deletes;
    for (const std::string& key : records.expired_matches()) deletes.push_back({key, std::nullopt});
    DeleteFirst(deletes, txn);
  }
  for (const std::uint64_t expiry : expiries) {
    changes_.Tell({.kind = Event::Kind::kExpiring,
                   .bucket = state_.BaseBucketAt(routing_value),
                   .marker = expiry});
  }
  return OkStatus();
}

std::optional<CallOutcome> Calls::Recall(const v1::Call& call, const v1::LogEntry& entry) {
  const std::optional<RequestKey> request = KeyOfRequest(call, state_.bucket_count());
  // The journal does not tell a function's own error from the rejection of its effects.
  if (!replay_.peer_journal || !request || txn_.effects) return std::nullopt;
  const auto same_request = [&](const v1::Call& other) {
    return KeyOfRequest(other, state_.bucket_count()) == request;
  };
  // The recorded outcome may be that of another attempt in this entry.
  if (!IsAlwaysRecorded(call, txn_) &&
      std::count_if(calls_.begin(), calls_.begin() + entry.calls_size(), same_request) > 1) {
    return std::nullopt;
  }
  const std::string list = JournalKey(EndOfResult(call), LogIndex(state_.header().applied_index()));
  const std::optional<std::string_view> bytes = FindInJournal(replay_.peer_journal(list), *request);
  v1::RequestResult kept;
  if (!bytes || !kept.ParseFromArray(bytes->data(), static_cast<int>(bytes->size()))) {
    return std::nullopt;
  }
  CallOutcome outcome = OutcomeOf(std::move(kept));
  if (!outcome.status.ok()) return outcome;
  // The failed evaluation may have changed some mutations.
  if (!Compile(call, state_, &txn_).ok()) return std::nullopt;
  const RoutingValue value(call.routing_value());
  Records records(RecordScope::Of(state_, value), {store_, store::ReadMode::kBlocking}, &changes_);
  v1::MutateResult unused;
  if (!CompleteMutations(value, OriginOf(entry), records, &txn_, &unused).ok()) return std::nullopt;
  return outcome;
}

Result<CallOutcome> Calls::LeaveUndecided(const v1::Call& call, const Status& failure) {
  // All buckets depend on the collection time.
  if (!replay_.unknown ||
      (txn_.effects && FromUnixMicros(txn_.effects->time_micros()) > state_.collection_time())) {
    return failure;
  }
  replay_.unknown(StateKeys());
  const std::uint32_t base_bucket = state_.BaseBucketAt(RoutingValue(call.routing_value()));
  // Later calls must look for each kind of record that this one may have written.
  for (const Mutation& mutation : txn_.mutations) {
    if (mutation.put) state_.PutRecord(base_bucket, mutation.key, {});
  }
  for (const Txn::RangeDelete& range : txn_.ranges) replay_.unknown(range.keys);
  for (const Mutation& mutation : txn_.mutations) {
    replay_.unknown({mutation.key, mutation.key + '\0'});
    const bool keyed = store::HasShardingKey(mutation.key);
    if (keyed && state_.MayHold(base_bucket, RecordKind::kKeyless)) {
      const std::string keyless = store::WithoutShardingKey(mutation.key);
      replay_.unknown({keyless, keyless + '\0'});
    } else if (!keyed && state_.MayHold(base_bucket, RecordKind::kKeyed)) {
      ETALON_ASSIGN_OR_RETURN(const RoutingValue value,
                              store::RoutingValueOf(mutation.key, state_.bucket_count()));
      replay_.unknown(store::KeyedRange(value, state_.bucket_count()));
    }
  }
  if (const std::optional<RequestKey> request = KeyOfRequest(call, state_.bucket_count())) {
    Remember(call, *request,
             IsAlwaysRecorded(call, txn_) ? KeptOf({}, txn_) : std::string(kUndecidedResult));
  }
  return CallOutcome{failure, {}};
}

LogTime Calls::EndOfResult(const v1::Call& call) const {
  return EndOfLife(state_.log_time(), state_.time().RetentionOf(call.request()));
}

void Calls::Remember(const v1::Call& call, const RequestKey& request, std::string_view result) {
  requests_.Put(request, EndOfResult(call), result);
}

void Calls::Mutate(RoutingValue value, bool captured, Txn* txn) {
  const std::uint32_t base_bucket = state_.BaseBucketAt(value);
  if (state_.journal().on()) JournalTransaction(*txn, state_);
  auto range = txn->ranges.begin();
  for (std::size_t i = 0;; ++i) {
    for (; range != txn->ranges.end() && range->before == i; ++range) {
      DeleteRange(std::move(*range), captured);
    }
    if (i == txn->mutations.size()) return;
    Mutation& mutation = txn->mutations[i];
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

void Calls::DeleteRange(Txn::RangeDelete range, bool captured) {
  if (captured) {
    const std::uint32_t bucket = state_.BucketAt(range.value);
    const TransferId id = state_.FindRow(bucket)->transfer;
    if (state_.outgoing().at(id).resumable) journal_.AddRange(id, range.keys);
    changes_.Tell({.kind = Event::Kind::kDataRange,
                   .bucket = bucket,
                   .text = range.keys.begin,
                   .end = range.keys.end});
  }
  changes_.batch().DeleteRange(std::move(range.keys.begin), std::move(range.keys.end));
}

Status Calls::RemoveExpired(const v1::RemoveExpired& command) {
  const UnixTime time = std::min(FromUnixMicros(command.time_micros()), state_.time().Confirmed());
  const ExpiryFilter filter{state_.ttl_spaces(), time, time, state_.time().corrections()};
  // This scope reads exactly the given key, and sees expired records.
  Records records({}, {store_, store::ReadMode::kBlocking}, &changes_);
  for (const std::string& key : command.keys()) {
    const auto parts = store::ParseDataKey(key, state_.bucket_count());
    if (!parts.ok() || !state_.CheckWrite(parts->value, Epoch()).ok()) continue;
    if (state_.purging_spaces().contains(parts->space)) {
      Remove(parts->value, key);
      continue;
    }
    Result<std::optional<LiveRecord>> read = records.Get(key);
    if (!read.ok() && replay_.unknown) {
      replay_.unknown({key, key + '\0'});
      continue;
    }
    ETALON_ASSIGN_OR_RETURN(const std::optional<LiveRecord> stored, std::move(read));
    if (!stored) continue;
    // The record may have been written again since the leader found it.
    ETALON_ASSIGN_OR_RETURN(const auto live, filter.Open(parts->space, stored->value));
    if (live.has_value()) continue;
    if (state_.journal().on()) JournalExpiry(*parts, state_);
    Remove(parts->value, key);
  }
  return OkStatus();
}

void Calls::Remove(RoutingValue value, const std::string& key) {
  const std::uint32_t bucket = state_.BucketAt(value);
  if (state_.FindRow(bucket)->transfer) Capture(bucket, key);
  changes_.batch().Delete(key);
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
  if (outcomes_.empty()) rejected_effects_.clear();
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
  outcomes_.reserve(count);
  for (std::size_t i = outcomes_.size(); i < count; ++i) {
    if (good[i]) {
      ETALON_ASSIGN_OR_RETURN(CallOutcome done, Apply(calls_[i], entry));
      outcomes_.push_back(std::move(done));
    } else {
      outcomes_.push_back({InvalidArgument("a call in the log cannot be parsed"), {}});
    }
  }
  if (entry.control().has_remove_expired()) {
    ETALON_RETURN_IF_ERROR(RemoveExpired(entry.control().remove_expired()));
  }
  journal_.EndEntry(LogIndex(state_.header().applied_index()), &changes_.batch());
  if (bytes > kKeptBytes) calls_ = {};
  return std::exchange(outcomes_, {});
}

Status Calls::CheckInTime(const v1::Call& call, bool stamped) {
  if (!state_.has_collection_time()) return OkStatus();
  Status status = state_.time().Admit(call.request(), stamped);
  if (status.reason() == Reason::kRequestExpired && state_.ttl_spaces() != nullptr &&
      state_.header().version() >= kTimeCorrectionFormat && Compile(call, state_, &txn_).ok()) {
    for (const Txn::ExpiringPut& put : txn_.expiring) {
      Status skew = CheckClientClock(put.expiry, call.request(), state_.collection_time());
      if (!skew.ok()) return Judge(call, std::move(skew));
    }
  }
  return Judge(call, std::move(status));
}

Status Calls::CheckExpiries(const v1::Call& call, UnixTime wall) {
  for (const Txn::ExpiringPut& put : txn_.expiring) {
    Status status =
        CheckHonored(put.expiry, put.default_ttl_millis, wall, state_.collection_time());
    if (!status.ok()) return Judge(call, std::move(status));
  }
  return OkStatus();
}

TtlOrigin Calls::OriginOf(const v1::LogEntry& entry) {
  const UnixTime time =
      txn_.effects ? FromUnixMicros(txn_.effects->ttl_base_micros())
                   : std::max(state_.collection_time(), FromUnixMicros(entry.ttl_base_micros()));
  if (txn_.expiring.empty() || time == UnixTime()) return {time, 0};
  return {time, state_.time().PeriodOf(time)};
}

Status Calls::Judge(const v1::Call& call, Status status) {
  if (call.function() != kEffectsFunction) return status;
  const std::uint32_t base_bucket = state_.BaseBucketAt(RoutingValue(call.routing_value()));
  if (!status.ok()) {
    rejected_effects_.insert(base_bucket);
  } else if (rejected_effects_.contains(base_bucket)) {
    status = Aborted(Reason::kNone, "the function ran on top of a call that was rejected");
  }
  return status;
}

Result<CallOutcome> Calls::Apply(const v1::Call& call, const v1::LogEntry& entry) {
  const bool stamped = entry.collection_time_micros() != 0;
  const RoutingValue value(call.routing_value());
  if (Status refused = state_.CheckLevel(call); !refused.ok()) {
    return CallOutcome{std::move(refused), {}};
  }
  if (Status refused = state_.CheckWrite(value, Epoch(call.epoch())); !refused.ok()) {
    return CallOutcome{std::move(refused), {}};
  }
  // The call may repeat one that was applied, or may depend on whether an earlier one did.
  if (!requests_.lost().ok() && Compile(call, state_, &txn_).ok()) {
    return LeaveUndecided(call, requests_.lost());
  }
  Result<std::optional<CallOutcome>> first =
      FirstOutcome(call, state_.bucket_count(), requests_, state_.log_time());
  if (!first.ok()) {
    if (!Compile(call, state_, &txn_).ok() || !txn_.HasResult()) return first.status();
    return LeaveUndecided(call, first.status());
  }
  if (first->has_value()) return **std::move(first);
  if (Status late = CheckInTime(call, stamped); !late.ok()) return CallOutcome{std::move(late), {}};

  Txn& txn = txn_;
  if (Status bad = Compile(call, state_, &txn); !bad.ok()) {
    // The leader understood the call, so to skip it would make this replica diverge.
    if (txn.unknown) return NewerFormat("a call with an unknown function or condition");
    // The space was closed while the function ran. Later ones of its batch have seen its writes.
    if (bad.reason() == Reason::kUnknownSpace) bad = Judge(call, std::move(bad));
    return CallOutcome{std::move(bad), {}};
  }
  // After an outage the collection time may be old, and would end new TTLs early.
  if (txn.uses_ttl_space && !stamped && !txn.effects) return CallOutcome{WaitingForClocks(), {}};
  if (Status skew = CheckExpiries(call, FromUnixMicros(entry.wall_time_micros())); !skew.ok()) {
    return CallOutcome{std::move(skew), {}};
  }
  CallOutcome outcome;
  if (txn.uses_ttl_space || !IsBlind(txn)) {
    Result<CallOutcome> evaluated = Evaluate(value, OriginOf(entry), &txn);
    if (!evaluated.ok() && !IsCallFailure(evaluated.status())) {
      std::optional<CallOutcome> recalled = Recall(call, entry);
      if (!recalled) return LeaveUndecided(call, evaluated.status());
      evaluated = *std::move(recalled);
    }
    outcome = evaluated.ok() ? *std::move(evaluated) : CallOutcome{evaluated.status(), {}};
  }
  const std::size_t needed = outcome.status.ok() ? outcome.result.size() + txn.touched_bytes : 0;
  if (call.has_max_result_bytes() && needed > call.max_result_bytes()) {
    return CallOutcome{
        Aborted(Reason::kTooLarge, "the result exceeds its reserved memory", {.number = needed}),
        {}};
  }

  const std::uint32_t bucket = state_.BucketAt(value);
  const bool captured = !state_.outgoing().empty() && state_.FindRow(bucket)->transfer;
  if (outcome.status.ok()) {
    Mutate(value, captured, &txn);
    if (txn.effects) {
      state_.time().Raise(FromUnixMicros(txn.effects->time_micros()));
      outcome = {etalon::FromProto(txn.effects->failure()),
                 std::move(*txn.effects->mutable_result())};
    }
  }
  if (const std::optional<RequestKey> request = KeyOfRequest(call, state_.bucket_count())) {
    Remember(call, *request, KeptOf(outcome, txn));
    if (captured) TellKey(bucket, StoreKey(*request));
  }
  return outcome;
}

}  // namespace etalon::bucket
