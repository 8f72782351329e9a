#include "router/node/calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "common/division.h"
#include "placement/modulus.h"
#include "proto/elements.h"
#include "proto/functions.h"
#include "proto/request_ttl.h"
#include "proto/wire.h"
#include "router/call/verdict.h"

namespace etalon::router {

namespace {

// How often held reads check whether their client has taken its responses.
constexpr Duration kHeldReadsPoll = std::chrono::milliseconds(5);

// A wire ID is the call's number and the number of the try: an answer to an earlier try of the same
// call is not taken for one to the present.
constexpr unsigned kTryBits = 8;
constexpr std::uint64_t kOverhead = 64;  // of a call beside its bytes

std::uint32_t MillisLeft(SteadyTime now, SteadyTime until) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - now).count();
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 1, 0xffffffff));
}

Outbox::Kind KindOf(const CallMachine& call) {
  return call.traits().read ? Outbox::Kind::kRead : Outbox::Kind::kWrite;
}

Flow::Kind FlowKindOf(const CallMachine::Traits& traits) {
  if (traits.stored) return Flow::Kind::kFunction;
  if (!traits.read) return Flow::Kind::kWrite;
  return traits.mode == v1::MODE_RW ? Flow::Kind::kLeaderRead : Flow::Kind::kReplicaRead;
}

// Inlining the writer turns the encoding of each field's tag into a constant.
[[gnu::flatten]] std::string FieldsOfAllTries(const v1::ClientCall& client, RoutingValue value) {
  std::string bytes;
  bytes.reserve(kOverhead + client.target().string_key().size() + client.args().size());
  protozero::pbf_writer call(bytes);
  call.add_uint64(v1::Call::kRoutingValueFieldNumber, value.value());
  // The storage decides by its format in force whether the key counts.
  if (client.target().has_string_key()) {
    call.add_bytes(v1::Call::kShardingKeyFieldNumber, client.target().string_key());
  } else if (client.target().has_int_key()) {
    call.add_bytes(v1::Call::kShardingKeyFieldNumber, IntKeyBytes(client.target().int_key()));
  }
  if (client.mode() != v1::MODE_RW) call.add_enum(v1::Call::kModeFieldNumber, client.mode());
  call.add_string(v1::Call::kFunctionFieldNumber, client.function());
  call.add_bytes(v1::Call::kArgsFieldNumber, client.args());
  if (client.request().client() != 0) {
    const protozero::pbf_writer request(call, v1::Call::kRequestFieldNumber);
    client.request().AppendPartialToString(&bytes);
  }
  if (client.max_staleness_millis() != 0) {
    call.add_uint32(v1::Call::kMaxStalenessMillisFieldNumber, client.max_staleness_millis());
  }
  // Other calls are logged as they arrive, so they must not have this field.
  if (client.has_allowed_spaces() && FunctionNamed(client.function()) == Function::kStored) {
    call.add_message(v1::Call::kAllowedSpacesFieldNumber,
                     client.allowed_spaces().SerializeAsString());
  }
  return bytes;
}

[[gnu::flatten]] std::string EncodeTry(std::uint64_t wire_id, Epoch epoch,
                                       std::uint32_t timeout_millis, const std::string& fields) {
  std::string bytes;
  bytes.reserve(kOverhead + fields.size());
  protozero::pbf_writer call(bytes);
  call.add_uint64(v1::Call::kIdFieldNumber, wire_id);
  call.add_uint64(v1::Call::kEpochFieldNumber, epoch.value());
  call.add_uint32(v1::Call::kTimeoutMillisFieldNumber, timeout_millis);
  bytes += fields;  // serialized messages in a row are one
  return bytes;
}

Status StatusOfReply(const v1::CallReply& reply, Function function, const NodeName& from) {
  Status status = FromProto(reply.status());
  const FunctionTraits& traits = TraitsOf(function);
  if (status.reason() != Reason::kUnknownFunction || traits.since.empty()) return status;
  return FailedPrecondition(
      Reason::kFormatTooOld,
      fmt::format("{} needs version {}, and the storage {} is older: finish the upgrade",
                  traits.name, traits.since, from));
}

Status Unreachable(const NodeName& peer) {
  return Unavailable(Reason::kUnreachableReplicaset, peer + " cannot be reached");
}

}  // namespace

void Calls::Refuse(const Caller& caller, const v1::ClientCall& call, const Status& why) {
  counters_.Finished(call.mode(), FunctionNamed(call.function()), why.code(), Duration::zero());
  host_.Answer(caller, why, {});
}

void Calls::Admit(SteadyTime now, Caller caller, const v1::ClientCall& call, RoutingValue value,
                  std::uint32_t bucket_count) {
  const Function function = FunctionNamed(call.function());
  if (IsWrite(function) && call.mode() != v1::MODE_RW) {
    return Refuse(caller, call,
                  InvalidArgument(call.function() + " modifies records: use mode rw"));
  }
  if (!v1::Mode_IsValid(call.mode())) {
    return Refuse(caller, call,
                  InvalidArgument("this router version does not support the call mode"));
  }
  if (const Status large = CheckShardingKeySize(call.target().string_key().size());
      !large.ok() && IsWrite(function)) {
    return Refuse(caller, call, large);
  }
  if (const Status id = CheckRequestId(call.request()); !id.ok() && !IsRead(function)) {
    return Refuse(caller, call, id);
  }
  const auto [client, exceeded] = windows_.Add(caller.client, caller.bytes);
  if (!exceeded.empty()) {
    windows_.Remove(client, caller.bytes);
    host_.NoteRejection(exceeded);
    return Refuse(caller, call,
                  ResourceExhausted("too many request bytes are in flight: back off"));
  }

  CallMachine::Traits traits;
  traits.value = value;
  traits.mode = call.mode();
  traits.read = IsRead(function) || call.mode() != v1::MODE_RW;
  traits.safe = traits.read || call.request().client() != 0;
  traits.stored = function == Function::kStored;
  if (TraitsOf(function).keeps_snapshot) traits.turn = value.value();
  traits.deadline =
      now + (call.timeout_millis() == 0 ? options_.default_timeout
                                        : std::chrono::milliseconds(call.timeout_millis()));
  if (!traits.read && call.request().client() != 0) {
    traits.id = IdLifetime::From(now, call.request());
  }
  // Random, so that what storages still answer to an earlier life of this router does not match.
  if (last_ == 0) last_ = host_.random().NextId() >> 16;
  const auto it = calls_.try_emplace(calls_.end(), ++last_, traits, options_.call);
  Pending& pending = it->second;
  auto output = pending.machine.Start(now, host_, host_.random());
  // Parked calls can fill the space of a storage beyond any window. New calls then wait for it.
  if (const auto* send = std::get_if<CallMachine::Send>(&output.action);
      send != nullptr && !windows_.AnyParked() &&
      !outbox_.HasRoom(send->to, caller.bytes + kOverhead)) {
    windows_.Remove(client, caller.bytes);
    host_.NoteRejection("bytes in flight to " + send->to);
    const Status full =
        ResourceExhausted(send->to + " has too many request bytes in flight: back off");
    calls_.erase(it);
    return Refuse(caller, call, full);
  }
  sweep_at_ = std::min(sweep_at_, now + kSweepInterval);
  pending.client = client;
  pending.flow.kind = FlowKindOf(traits);
  // Only a storage knows whether a stored function reads.
  pending.paced = !caller.request && (pending.flow.kind != Flow::Kind::kWrite ||
                                      MayReturnValues(function, call.args()));
  pending.caller = std::move(caller);
  pending.function = function;
  pending.fields = FieldsOfAllTries(call, value);
  pending.trace.started = now;
  pending.base_bucket = static_cast<std::uint32_t>(Divide(value.value(), bucket_count).remainder);
  Perform(now, it->first, pending, std::move(output));
}

void Calls::Ask(const CallMachine::Output& output) {
  switch (output.ask) {
    case CallMachine::Ask::kNothing:
      return;
    case CallMachine::Ask::kOwners:
      return host_.AskOwners(output.shard);
    case CallMachine::Ask::kReplicas:
      return host_.AskReplicas(output.shard);
    case CallMachine::Ask::kTopology:
      return host_.AskTopology();
  }
}

void Calls::Perform(SteadyTime now, Number number, Pending& pending, CallMachine::Output output) {
  pending.lacks_space = false;
  for (;;) {
    Ask(output);
    if (auto* finish = std::get_if<CallMachine::Finish>(&output.action)) {
      if (finish->status.code() == Code::kDeadlineExceeded && pending.flow.shard) {
        finish->status = finish->status.Annotate("shard " + host_.ShardName(pending.flow.shard));
      }
      return Finish(now, calls_.find(number), finish->status, {});
    }
    if (const auto* wait = std::get_if<CallMachine::Wait>(&output.action)) {
      return Wait(now, number, pending, *wait);
    }
    const auto& send = std::get<CallMachine::Send>(output.action);
    pending.flow.shard = send.owner.shard;
    if (!MaySend(now, number, pending) || Send(now, number, pending, send)) return;
    if (pending.paced) pending.client->second.pacer.EndAttempt(pending.flow);
    pending.lacks_space = true;
    output = pending.machine.OnNotSent(
        now, ResourceExhausted(send.to + " has too many request bytes in flight"), host_,
        host_.random());
  }
}

bool Calls::Send(SteadyTime now, Number number, Pending& pending, const CallMachine::Send& send) {
  pending.wire_id = (number << kTryBits) | (pending.machine.tries() & ((1u << kTryBits) - 1));
  const SteadyTime until = pending.machine.StartBy(now);
  std::string bytes =
      EncodeTry(pending.wire_id, send.owner.epoch, MillisLeft(now, until), pending.fields);
  if (!outbox_.HasRoom(send.to, bytes.size())) return false;
  pending.queued_bytes = bytes.size();
  pending.sent = now;
  pending.extended = false;
  outbox_.Queue(now, send.to, KindOf(pending.machine), pending.wire_id, std::move(bytes));
  host_.ScheduleFlush();
  alarms_.Set(number, send.until);
  return true;
}

void Calls::Wait(SteadyTime now, Number number, Pending& pending, const CallMachine::Wait& wait) {
  pending.flow.shard = wait.shard;
  if (!pending.lacks_space && outages_.HasOutage(now, pending.flow) && !KeepBlocked(now, pending)) {
    return ReturnEarly(now, number, pending);
  }
  switch (wait.what) {
    case CallMachine::WaitFor::kBackoff:
      break;
    case CallMachine::WaitFor::kOwner:
    case CallMachine::WaitFor::kBucket:
      by_bucket_.emplace(pending.base_bucket, number);
      break;
    case CallMachine::WaitFor::kReplica:
      by_shard_.emplace(wait.shard, number);
      break;
    case CallMachine::WaitFor::kTopology:
      by_topology_.insert(number);
      break;
  }
  alarms_.Set(number, wait.until);
}

void Calls::StopWaiting(Number number, Pending& pending) {
  if (std::exchange(pending.held, false)) {
    return pending.client->second.pacer.Remove(pending.flow, number);
  }
  by_bucket_.erase({pending.base_bucket, number});
  by_shard_.erase({pending.flow.shard, number});
  by_topology_.erase(number);
}

void Calls::EndTry(SteadyTime now, Pending& pending) {
  if (pending.queued_bytes == 0) return;
  outbox_.Release(pending.machine.peer(), KindOf(pending.machine), pending.queued_bytes);
  pending.queued_bytes = 0;
  pending.trace.OnAttemptEnded(now - pending.sent);
  ReadPacer& pacer = pending.client->second.pacer;
  if (pending.paced) pacer.EndAttempt(pending.flow);
  if (!outbox_.empty() || pacer.held() != 0) host_.ScheduleFlush();  // others waited for the answer
}

void Calls::Finish(SteadyTime now, Table::iterator it, const Status& status, std::string&& result) {
  auto& [number, pending] = *it;
  alarms_.Clear(number);
  counters_.Finished(pending.machine.traits().mode, pending.function, status.code(),
                     now - pending.trace.started);
  slow_.OnCallFinished(now, pending.trace, pending.machine, pending.fields,
                       pending.client->second.user, status.code());
  if (pending.blocked.parked) windows_.Unpark(pending.client, pending.caller.bytes);
  windows_.Remove(pending.client, pending.caller.bytes);
  host_.Answer(pending.caller, status, std::move(result));
  calls_.erase(it);
}

void Calls::OnReplies(SteadyTime now, const NodeName& from, const std::string& frame) {
  v1::CallReply reply;  // one for all, which keeps its memory
  ForEachElement(frame, v1::ReplyFrame::kRepliesFieldNumber, [&](std::string_view bytes) {
    if (reply.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      OnReply(now, from, &reply);
    }
  });
}

void Calls::OnReply(SteadyTime now, const NodeName& from, v1::CallReply* reply) {
  const Number number = reply->id() >> kTryBits;
  const auto it = calls_.find(number);
  if (it == calls_.end()) return;
  Pending& pending = it->second;
  // Late, twice, or of an earlier life of this router.
  if (pending.queued_bytes == 0 || pending.wire_id != reply->id() ||
      pending.machine.peer() != from) {
    return;
  }
  EndTry(now, pending);
  const Status status = StatusOfReply(*reply, pending.function, from);
  pending.trace.OnReply(*reply, status);
  backlogs_.OnReply(now, from, pending.sent);
  if (pending.extended && pending.machine.traits().read &&
      status.reason() == Reason::kDeadlinePassed) {
    // Only the try has expired, in the storage's queue. The call still has time.
    counters_.Retried(status.reason());
    return Perform(now, number, pending,
                   pending.machine.OnLost(now, Loss::kSilent, host_, host_.random()));
  }
  const Verdict verdict = Judge(status);
  if (verdict != Verdict::kFinal && verdict != Verdict::kRefused) {
    counters_.Retried(status.reason());
  }
  host_.TakeHints(pending.machine, status);
  if (IsAnswer(verdict)) {
    outages_.OnResult(now, pending.flow, pending.blocked.since.has_value());
    if (pending.paced) pending.client->second.pacer.OnResult(pending.flow, reply->result().size());
  }
  if (status.ok()) return Finish(now, it, status, std::move(*reply->mutable_result()));
  Perform(now, number, pending, pending.machine.OnReply(now, status, host_, host_.random()));
}

void Calls::Wake(SteadyTime now, const std::vector<Number>& numbers) {
  for (Number number : numbers) {
    Pending& pending = calls_.at(number);
    StopWaiting(number, pending);
    Perform(now, number, pending, pending.machine.OnNews(now, host_, host_.random()));
  }
}

void Calls::OnBucketNews(SteadyTime now, BucketId bucket, bool writable,
                         std::uint32_t bucket_count) {
  std::vector<Number> woken;
  const std::uint32_t base = bucket.number % bucket_count;
  for (auto it = by_bucket_.lower_bound({base, 0}); it != by_bucket_.end() && it->first == base;
       ++it) {
    const CallMachine::Traits& traits = calls_.at(it->second).machine.traits();
    if (placement::BucketOf(traits.value, bucket_count, bucket.level) != bucket) continue;
    if (writable || traits.read) woken.push_back(it->second);
  }
  Wake(now, woken);
}

void Calls::OnReplicaNews(SteadyTime now, ShardUid shard, const NodeName& leader) {
  if (!leader.empty()) {
    for (auto& [number, pending] : calls_) {
      CallMachine& machine = pending.machine;
      if (pending.queued_bytes == 0 || machine.traits().mode != v1::MODE_RW ||
          machine.asked().shard != shard || machine.peer() == leader || machine.deposed()) {
        continue;
      }
      alarms_.Set(number, machine.OnDeposed(now));
    }
  }
  std::vector<Number> woken;
  for (auto it = by_shard_.lower_bound({shard, 0}); it != by_shard_.end() && it->first == shard;
       ++it) {
    woken.push_back(it->second);
  }
  Wake(now, woken);
}

void Calls::OnTopologyNews(SteadyTime now) {
  Wake(now, std::vector<Number>(by_topology_.begin(), by_topology_.end()));
}

void Calls::OnPeerLost(SteadyTime now, const NodeName& peer, Loss why) {
  const std::set<std::uint64_t> unsent = outbox_.TakeBack(peer);
  std::vector<Number> lost;
  for (const auto& [number, pending] : calls_) {
    if (pending.queued_bytes != 0 && pending.machine.peer() == peer) lost.push_back(number);
  }
  for (Number number : lost) {
    Pending& pending = calls_.at(number);
    EndTry(now, pending);
    counters_.Retried(Reason::kUnreachableReplicaset);
    Perform(now, number, pending,
            unsent.contains(pending.wire_id)
                ? pending.machine.OnNotSent(now, Unreachable(peer), host_, host_.random())
                : pending.machine.OnLost(now, why, host_, host_.random()));
  }
}

void Calls::Interrupt(SteadyTime now, Number number, Pending& pending) {
  if (pending.queued_bytes == 0) return StopWaiting(number, pending);
  if (!outbox_.empty()) withdrawn_.insert(pending.wire_id);
  EndTry(now, pending);
}

void Calls::DropWrites(SteadyTime now, const Status& why) {
  for (auto it = calls_.begin(); it != calls_.end();) {
    auto& [number, pending] = *it++;
    if (pending.machine.traits().read) continue;
    Interrupt(now, number, pending);
    Finish(now, calls_.find(number), why, {});
  }
}

void Calls::OnWake(SteadyTime now) {
  for (Number number : alarms_.TakeDue(now)) OnAlarm(now, number);
  if (now >= sweep_at_) Sweep(now);
  if (now >= release_at_) ReleaseHeld(now);
}

void Calls::OnAlarm(SteadyTime now, Number number) {
  Pending& pending = calls_.at(number);
  CallMachine& machine = pending.machine;
  if (pending.queued_bytes != 0 && now < machine.traits().deadline) {
    if (!machine.deposed() && backlogs_.IsDraining(now, machine.peer(), pending.sent)) {
      pending.extended = true;
      return alarms_.Set(number, machine.Extend(now));
    }
    counters_.Retried(Reason::kUnreachableReplicaset);
    // One that does not lead any more may owe no answer.
    if (!machine.deposed()) host_.NoteSilence(machine.peer());
  }
  Interrupt(now, number, pending);
  Perform(now, number, pending, machine.OnWake(now, host_, host_.random()));
}

void Calls::Flush(SteadyTime now, const v1::CallFrame& head,
                  const std::function<SendResult(const NodeName&, std::string)>& send) {
  // After a pause, a try can be over before it has left.
  if (now >= alarms_.next()) OnWake(now);
  ReleaseHeld(now);
  if (!withdrawn_.empty()) outbox_.Withdraw(std::exchange(withdrawn_, {}));
  for (const Outbox::NotSent& failed : outbox_.Flush(now, head, send)) {
    if (failed.why == SendResult::kUnknown) host_.NoteUnreachable(failed.peer);
    const Status why = failed.why == SendResult::kUnknown
                           ? Unreachable(failed.peer)
                           : ResourceExhausted("the send queue to " + failed.peer + " is full");
    for (std::uint64_t wire_id : failed.ids) {
      const Number number = wire_id >> kTryBits;
      const auto it = calls_.find(number);
      if (it == calls_.end() || it->second.wire_id != wire_id || it->second.queued_bytes == 0) {
        continue;
      }
      EndTry(now, it->second);
      counters_.Retried(why.reason());
      Perform(now, number, it->second,
              it->second.machine.OnNotSent(now, why, host_, host_.random()));
    }
  }
}

bool Calls::MaySend(SteadyTime now, Number number, Pending& pending) {
  if (outages_.IsSilent(now, pending.flow) && !KeepBlocked(now, pending)) {
    pending.machine.OnHeldBack();
    ReturnEarly(now, number, pending);
    return false;
  }
  if (!pending.paced || pending.client->second.pacer.BeginAttempt(pending.flow, number))
    return true;
  pending.machine.OnHeldBack();
  pending.held = true;
  alarms_.Set(number, pending.machine.traits().deadline);
  holding_.insert(pending.caller.client);
  if (release_at_ == SteadyTime::max()) release_at_ = now + kHeldReadsPoll;
  return false;
}

void Calls::ReleaseHeld(SteadyTime now) {
  for (auto name = holding_.begin(); name != holding_.end();) {
    const auto client = windows_.accounts().find(*name);
    if (client == windows_.accounts().end() || client->second.pacer.held() == 0) {
      name = holding_.erase(name);
      continue;
    }
    while (const std::optional<Number> number = client->second.pacer.NextReady()) {
      Pending& pending = calls_.at(*number);
      StopWaiting(*number, pending);
      Perform(now, *number, pending, pending.machine.OnNews(now, host_, host_.random()));
    }
    ++name;
  }
  release_at_ = holding_.empty() ? SteadyTime::max() : now + kHeldReadsPoll;
}

void Calls::Sweep(SteadyTime now) {
  std::vector<Number> blocked;
  for (const auto& [number, pending] : calls_) {
    if (now - pending.trace.started < Outages::kBlockedAfter) break;
    if (IsBlocked(now, pending)) blocked.push_back(number);
  }
  // The newest calls are returned first, because a slow shard is working on the oldest.
  std::reverse(blocked.begin(), blocked.end());
  for (const Number number : blocked) {
    Pending& pending = calls_.at(number);
    if (KeepBlocked(now, pending)) continue;
    Interrupt(now, number, pending);
    ReturnEarly(now, number, pending);
  }
  windows_.Sweep();
  outages_.Forget(now);
  backlogs_.Forget(now);
  sweep_at_ = windows_.accounts().empty() ? SteadyTime::max() : now + kSweepInterval;
}

bool Calls::IsBlocked(SteadyTime now, const Pending& pending) {
  if (pending.queued_bytes != 0) {
    outages_.OnUnanswered(now, pending.flow, pending.sent);
  } else if (!pending.held && !pending.lacks_space) {
    return true;
  }
  // A queue in front of a shard that is answering is ordinary backpressure.
  return outages_.IsSilent(now, pending.flow);
}

bool Calls::KeepBlocked(SteadyTime now, Pending& pending) {
  const std::string shard = pending.blocked.parked ? "" : host_.ShardName(pending.flow.shard);
  return blocked_.Keep(
      now,
      {pending.client, pending.flow, shard, pending.caller.bytes, pending.machine.traits().safe},
      &pending.blocked);
}

void Calls::ReturnEarly(SteadyTime now, Number number, Pending& pending) {
  const std::string calls = "calls that wait for shard " + host_.ShardName(pending.flow.shard);
  host_.NoteRejection(calls);
  const std::string why = "there are too many " + calls;
  Finish(now, calls_.find(number),
         pending.machine.in_doubt()
             ? Unavailable(Reason::kOutcomeUnknown, why + "; the write may have been applied")
             : ResourceExhausted(why + ": back off"),
         {});
}

}  // namespace etalon::router
