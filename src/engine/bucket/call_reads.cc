#include "engine/bucket/call_reads.h"

#include <optional>
#include <utility>

#include "engine/bucket/calls.h"
#include "engine/bucket/shard_state.h"
#include "engine/store/keys.h"
#include "etalon/v1/log.pb.h"
#include "proto/elements.h"
#include "proto/functions.h"

namespace etalon::bucket {
namespace {

// False for a write without conditions that needs no search for a sharding key, and for a malformed
// call. Every write passes here, so the reader is inlined.
[[gnu::flatten]] bool MayReadAtApply(std::string_view call, const ShardState& state) {
  using protozero::pbf_wire_type;
  using protozero::tag_and_type;
  RoutingValue value;
  bool keyed = false;
  try {
    for (protozero::pbf_reader fields(call.data(), call.size()); fields.next();) {
      switch (fields.tag_and_type()) {
        case tag_and_type(v1::Call::kRoutingValueFieldNumber, pbf_wire_type::varint):
          value = RoutingValue(fields.get_uint64());
          break;
        case tag_and_type(v1::Call::kFunctionFieldNumber, pbf_wire_type::length_delimited): {
          const protozero::data_view name = fields.get_view();
          const std::string_view function(name.data(), name.size());
          if (function == kEffectsFunction) return false;  // Its mutations have sharding keys.
          if (!TraitsOf(FunctionNamed(function)).blind) return true;
          break;
        }
        default:
          keyed = keyed || fields.tag() == v1::Call::kShardingKeyFieldNumber;
          fields.skip();
      }
    }
  } catch (const protozero::exception&) {
    return false;
  }
  return !keyed && state.MayHold(state.BaseBucketAt(value), RecordKind::kKeyed);
}

Status TouchKey(const ApplyReads::Key& one, Records& records) {
  if (!one.end.empty()) return records.MayHaveKeyless({one.key, one.end}).status();
  return one.condition ? records.Get(one.key).status() : records.KeyedMatches(one.key).status();
}

// `call` and `txn` only lend their memory.
std::optional<ApplyReads> ReadsOfCall(std::string_view bytes, const ShardState& state,
                                      v1::Call& call, Txn& txn) {
  if (!call.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return std::nullopt;
  if (!Compile(call, state, &txn).ok()) return std::nullopt;
  ApplyReads found{RecordScope::Of(state, RoutingValue(call.routing_value())), {}};
  for (Txn::Condition& condition : txn.conditions) {
    found.keys.push_back({std::move(condition.key), true});
  }
  for (const Txn::Report& report : txn.reports) {
    found.keys.push_back({txn.mutations[report.mutation].key, true});
  }
  for (const Txn::Update& update : txn.updates) {
    found.keys.push_back({txn.mutations[update.mutation].key, true});
  }
  for (const Txn::ExpiringPut& put : txn.expiring) {
    if (put.expiry.keep()) found.keys.push_back({txn.mutations[put.mutation].key, true});
  }
  for (const Txn::RangeDelete& range : txn.ranges) {
    if (!range.keyless || !found.scope.keyless) continue;
    found.keys.push_back({range.keyless->begin, false, range.keyless->end});
  }
  for (Mutation& mutation : txn.mutations) {
    if (found.scope.keyed && !store::HasShardingKey(mutation.key)) {
      found.keys.push_back({std::move(mutation.key), false});
    }
  }
  return found.keys.empty() ? std::nullopt : std::optional(std::move(found));
}

// `command` is a serialized v1::RemoveExpired.
ApplyReads ReadsOfRemoval(std::string_view command, const ShardState& state) {
  ApplyReads reads;
  ForEachElement(command, v1::RemoveExpired::kKeysFieldNumber, [&](std::string_view key) {
    const auto parts = store::ParseDataKey(key, state.bucket_count());
    if (!parts.ok() || state.purging_spaces().contains(parts->space)) return;
    reads.keys.push_back({std::string(key), true});
  });
  return reads;
}

}  // namespace

Result<v1::GetResult> GetRead::Run(StoreView view) const {
  ETALON_ASSIGN_OR_RETURN(std::optional<LiveRecord> record, Records(scope, view).Get(key));
  return ToGetResult(std::move(record));
}

std::vector<ApplyReads::Key> ApplyReads::Touch(StoreView view) const {
  Records records(scope, view);
  std::vector<Key> cold;
  for (const Key& one : keys) {
    const Status status = TouchKey(one, records);
    if (store::IsWouldBlock(status)) {
      cold.push_back(one);
    } else if (!status.ok()) {
      break;
    }
  }
  return cold;
}

Status ApplyReads::CheckReadable(StoreView view) const {
  Records records(scope, view);
  for (const Key& one : keys) {
    Status status = TouchKey(one, records);
    if (status.code() == Code::kDataLoss || store::IsWouldBlock(status)) return status;
  }
  return OkStatus();
}

std::optional<ApplyReads> PredictReads(std::string_view call, const ShardState& state) {
  if (!MayReadAtApply(call, state)) return std::nullopt;
  v1::Call parsed;
  Txn txn;
  return ReadsOfCall(call, state, parsed, txn);
}

void PredictReads(std::string_view entry, const ShardState& state, std::vector<ApplyReads>* reads) {
  v1::Call call;
  Txn txn;
  ForEachElement(entry, v1::LogEntry::kCallsFieldNumber, [&](std::string_view bytes) {
    if (!MayReadAtApply(bytes, state)) return;
    if (auto found = ReadsOfCall(bytes, state, call, txn)) reads->push_back(*std::move(found));
  });
  if (state.ttl_spaces() == nullptr) return;
  ForEachElement(entry, v1::LogEntry::kControlFieldNumber, [&](std::string_view control) {
    ForEachElement(control, v1::Control::kRemoveExpiredFieldNumber, [&](std::string_view command) {
      reads->push_back(ReadsOfRemoval(command, state));
    });
  });
}

}  // namespace etalon::bucket
