#include "storage/node/calls/calls.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/check.h"
#include "engine/bucket/calls.h"
#include "engine/bucket/collection_time.h"
#include "engine/bucket/request_ids.h"
#include "engine/bucket/sharding_keys.h"
#include "placement/modulus.h"
#include "proto/functions.h"
#include "storage/node/calls/change_expiries.h"
#include "storage/node/calls/stale_topology.h"

namespace etalon::storage {

namespace {

constexpr std::size_t kMaxFunctionArgsBytes = std::size_t{1} << 20;

Status HeldTooLong() {
  return Status(Code::kDeadlineExceeded, Reason::kTransferIsInProgress,
                "the deadline passed while the bucket was being transferred to another shard");
}

Status WriteTooLate() {
  return DeadlineExceeded("the deadline passed before the write was proposed");
}

Status StillReplaying() {
  return Unavailable(Reason::kNone, "this replica is still replaying its log");
}

// Whether the effects of a function were rejected because its bucket changed while it ran.
bool MustRunAgain(const Status& status) {
  return status.code() == Code::kAborted || status.reason() == Reason::kTransferIsInProgress;
}

bool FreesSpace(const CallTicket& ticket) {
  const auto frees_space = TraitsOf(ticket.function).frees_space;
  v1::Call call;
  return frees_space != nullptr && call.ParseFromString(ticket.bytes) && frees_space(call.args());
}

}  // namespace

Calls::Calls(const ReplicaParts& parts, CallHost& host, Stats& stats, Random random,
             std::uint64_t max_request_ids, CallLimits limits)
    : context_(parts.context),
      replica_(parts.replica),
      admission_(parts.admission),
      proposer_(parts.proposer),
      host_(host),
      stats_(stats),
      budget_(parts, stats, max_request_ids),
      max_queued_bytes_(limits.queued_bytes),
      expiry_(parts, *this,
              [this](RoutingValue value, UnixTime time) {
                return functions_.ExpiryFilterOf(value, time);
              }),
      reads_(parts, host, *this, expiry_, stats, random, limits.checkpoint_bytes),
      functions_(parts, host, *this, budget_, stats, random.Fork()),
      prefetcher_(parts, stats),
      read_check_(parts, [this] { ScheduleFlush(/*paused=*/true); }) {}

void Calls::Handle(const NodeName& from, std::string bytes, CallerTopology topology,
                   CallTicket::Sink sink) {
  CallTicket ticket;
  ticket.from = from;
  ticket.topology = topology;
  ticket.timer = CallTimer(context_.Now());
  if (sink) ticket.sink = std::make_shared<CallTicket::Sink>(std::move(sink));
  v1::Call call;
  Admit(std::move(ticket), std::move(bytes), &call);
}

void Calls::Handle(const NodeName& from, v1::CallFrame& frame) {
  CallTicket ticket;
  ticket.from = from;
  ticket.topology = {TopologyVersion(frame.topology_version()), frame.required_drops()};
  ticket.timer = CallTimer(context_.Now());
  v1::Call call;  // one for all, which keeps its memory
  for (std::string& bytes : *frame.mutable_calls()) Admit(ticket, std::move(bytes), &call);
}

Duration Calls::TimeoutOf(std::uint32_t millis) {
  if (millis == 0) return kDefaultTimeout;
  return std::min<Duration>(std::chrono::milliseconds(millis), kMaxTimeout);
}

void Calls::Later(UniqueFunction<void()> task) {
  ++later_;
  context_.Later([this, task = std::move(task)]() mutable {
    --later_;
    task();
  });
}

void Calls::Admit(CallTicket ticket, std::string bytes, v1::Call* parsed) {
  if (!parsed->ParseFromString(bytes)) {
    // Without an ID there is nobody to answer on a stream; a sink is answered all the same.
    host_.Reply(ticket, InvalidArgument("the call cannot be parsed"), {});
    return;
  }
  const v1::Call& call = *parsed;
  ticket.id = call.id();
  ticket.function = FunctionNamed(call.function());
  ticket.value = RoutingValue(call.routing_value());
  stats_.busiest.Count(ticket.value);
  ticket.deadline = Deadline::After(ticket.timer.arrived(), TimeoutOf(call.timeout_millis()));
  const std::uint64_t size = bytes.size();
  // An idle replica admits a call of any size, whatever the limit is.
  if (queued_bytes_ != 0 && queued_bytes_ + size > max_queued_bytes_) {
    const Status full = ResourceExhausted("too many calls are queued on this storage: back off");
    if (!IsRead(ticket.function)) NoteRejectedWrite(full);
    return host_.Reply(ticket, full, {});
  }
  if (Status s = CheckDrops(ticket, replica_); !s.ok()) return host_.Reply(ticket, s, {});
  queued_bytes_ += size;
  ticket.bytes = std::move(bytes);
  if (IsRead(ticket.function)) {
    HandleRead(std::move(ticket), call);
  } else if (IsWrite(ticket.function)) {
    ++open_writes_;
    HandleWrite(std::move(ticket), call);
  } else if (ticket.function == Function::kStored) {
    HandleStored(std::move(ticket), call);
  } else {
    Finish(ticket, UnknownFunction(call.function()));
  }
}

void Calls::HandleStored(CallTicket ticket, const v1::Call& call) {
  ticket.function = Function::kOther;
  const Result<Function> declared = functions_.Classify(call.function());
  if (!declared.ok()) {
    // The function of the first attempt may have been removed since.
    if (!IsFirstAttempt(ticket, call)) return;
    // A replica that is behind may lack the function.
    if (call.mode() == v1::MODE_RW && !replica_.IsLeader())
      return Finish(ticket, replica_.NotLeader());
    if (call.mode() != v1::MODE_RW && replica_.Replaying()) return Finish(ticket, StillReplaying());
    return Finish(ticket, declared.status());
  }
  if (call.args().size() > kMaxFunctionArgsBytes) {
    return Finish(ticket, InvalidArgument("the arguments of a stored function exceed " +
                                              std::to_string(kMaxFunctionArgsBytes) + " bytes",
                                          Reason::kTooLarge));
  }
  ticket.function = *declared;
  if (IsRead(*declared)) return HandleRead(std::move(ticket), call);
  ++open_writes_;
  HandleWrite(std::move(ticket), call);
}

bool Calls::IsFirstAttempt(const CallTicket& ticket, const v1::Call& call) {
  if (!replica_.IsLeader()) return true;
  const bucket::StateMachine& state = replica_.State();
  auto first =
      bucket::FirstOutcome(call, state.bucket_count(), state.requests(), proposer_.NextLogTime());
  if (!first.ok()) {
    Finish(ticket, first.status());
  } else if (std::optional<bucket::CallOutcome>& outcome = *first; outcome) {
    Finish(ticket, outcome->status, std::move(outcome->result));
  } else {
    return true;
  }
  return false;
}

void Calls::HandleWrite(CallTicket&& ticket, const v1::Call& call) {
  if (!MayWrite(ticket, call)) return;
  if (ticket.function == Function::kStoredWrite) return functions_.Call(std::move(ticket), call);
  const bool mutate = ticket.function == Function::kMutate;
  if (mutate && !(PrepareExpiries(ticket, call) && ReserveResult(ticket, call))) return;
  functions_.Write(std::move(ticket));
}

bool Calls::PrepareExpiries(CallTicket& ticket, const v1::Call& call) {
  if (replica_.State().ttl_spaces() == nullptr) return true;
  const UnixTime now = proposer_.NextCollectionTime().value_or(replica_.State().collection_time());
  const auto args = ResolveKeptExpiries(call, replica_.State(), now);
  const Status status =
      args.ok() ? CheckAbsoluteExpiries(call, proposer_.WallTime(), now) : args.status();
  if (!status.ok()) {
    if (IsFirstAttempt(ticket, call)) Finish(ticket, status);
    return false;
  }
  if (!args->has_value()) return true;
  v1::Call resolved = call;
  resolved.set_args(**args);
  queued_bytes_ -= ticket.bytes.size();
  ticket.bytes = resolved.SerializeAsString();
  queued_bytes_ += ticket.bytes.size();
  return true;
}

bool Calls::ReserveResult(CallTicket& ticket, const v1::Call& call) {
  if (!MutateResults::AreRequested(call)) return true;
  // A repeated call needs no more memory, and its first result may exceed any estimate.
  if (!IsFirstAttempt(ticket, call)) return false;
  const std::size_t size = ticket.bytes.size();
  const Status status = results_.Reserve(ticket, call);
  queued_bytes_ += ticket.bytes.size() - size;
  if (!status.ok()) Finish(ticket, status);
  return status.ok();
}

bool Calls::MayWrite(CallTicket& ticket, const v1::Call& call) {
  const auto fail = [&](const Status& status) {
    Finish(ticket, status);
    return false;
  };
  if (call.mode() != v1::MODE_RW) {
    return fail(
        InvalidArgument("'" + call.function() + "' is a write function: call it with mode rw"));
  }
  if (!replica_.IsLeader()) return fail(replica_.NotLeader());
  if (ticket.function == Function::kStoredWrite) {
    if (!IsFirstAttempt(ticket, call)) return false;
    if (Status s = CheckFunctionWrite(call); !s.ok()) return fail(s);
  } else {
    if (Status s = CheckLevel(call); !s.ok()) return fail(s);
    if (Status s = replica_.State().CheckArguments(call); !s.ok()) return fail(s);
  }
  if (Status s = CheckAllowed(ticket); !s.ok()) return fail(s);
  if (Status s = replica_.State().CheckWrite(ticket.value, Epoch(call.epoch())); !s.ok()) {
    return !Hold(ticket) && fail(s);
  }
  if (!held_.empty() && held_.contains(replica_.State().BucketAt(ticket.value))) {
    return !Hold(ticket) &&
           fail(ResourceExhausted("this bucket is written faster than it can be copied to its new "
                                  "shard. Back off and retry"));
  }
  if (Status s = budget_.CheckId(call, open_writes_ - 1); !s.ok()) return fail(s);
  return true;
}

bool Calls::MayRun(CallTicket& ticket, const v1::Call& call) {
  Status status;
  if (IsRead(ticket.function)) {
    if (PutOff(ticket)) return false;
    status = CheckLevel(call);
    if (status.ok()) status = replica_.State().CheckRead(ticket.value, Epoch(call.epoch()));
  } else if (effects_bytes_ > max_queued_bytes_) {
    status = ResourceExhausted("too many writes of stored functions are queued. Back off");
  } else {
    return MayWrite(ticket, call);
  }
  if (!status.ok()) Finish(ticket, status);
  return status.ok();
}

// BUCKET_OUT_OF_RANGE tells a map call that the function has not run on the bucket as a whole and
// never will (see RunsAtNamedLevel). Only the owner knows that, so ownership is checked first.
Status Calls::CheckFunctionWrite(const v1::Call& call) const {
  if (call.read_only()) {
    return InvalidArgument(call.function() + " modifies records: set `write` in the request");
  }
  const bucket::StateMachine& state = replica_.State();
  const RoutingValue value(call.routing_value());
  ETALON_RETURN_IF_ERROR(state.CheckRead(value, Epoch(call.epoch())));
  if (call.has_sharding_key()) {
    ETALON_RETURN_IF_ERROR(CheckShardingKeySize(call.sharding_key().size()));
    ETALON_ASSIGN_OR_RETURN(
        const RoutingValue hash,
        bucket::HashShardingKey(state.topology().shard_by(), call.sharding_key()));
    if (hash != value) {
      return InvalidArgument("the routing value of the call is not the hash of its sharding key");
    }
  }
  const auto id = bucket::KeyOfRequest(call, state.bucket_count());
  if (call.has_level() && id && state.requests().Find(*id, proposer_.NextLogTime())) {
    return Aborted(Reason::kBucketOutOfRange, "this request has run on a part of the bucket");
  }
  return CheckLevel(call);
}

void Calls::Enqueue(CallTicket&& ticket) {
  effects_bytes_ += ticket.effects.size();
  read_check_.Start(writes_.emplace_back(std::move(ticket)));
  ScheduleFlush(/*paused=*/false);
}

void Calls::ScheduleFlush(bool paused) {
  if (!std::exchange(flush_scheduled_, true)) context_.Later([this, paused] { Flush(paused); });
}

void Calls::Settle(CallTicket* ticket) {
  functions_.Settle(*ticket);
  effects_bytes_ -= ticket->effects.size();
  ticket->effects = {};
  ticket->joined = false;
  budget_.Release(std::exchange(ticket->reserved_bytes, 0));
  results_.Release(std::exchange(ticket->reply_bytes, 0));
}

Status Calls::CheckAllowed(const CallTicket& ticket) const {
  Status status = admission_.WritesAllowed();
  if (status.reason() != Reason::kDiskFull) return status;
  return FreesSpace(ticket) ? admission_.DeletesAllowed() : status;
}

Status Calls::CheckLevel(const v1::Call& call) const {
  const bucket::StateMachine& state = replica_.State();
  if (call.has_level()) {
    const auto level = static_cast<std::uint8_t>(std::min<std::uint32_t>(call.level(), 255));
    ETALON_RETURN_IF_ERROR(placement::CheckLevel(state.bucket_count(), level));
  }
  return state.CheckLevel(call);
}

// A write of a bucket that is about to be given up waits: it is decided within milliseconds.
bool Calls::Hold(CallTicket& ticket) {
  auto it = held_.find(replica_.State().BucketAt(ticket.value));
  // The other half of the queue stays free for the calls of other buckets.
  const std::uint64_t most = std::min(kMaxHeldBytes, max_queued_bytes_ / 2);
  if (it == held_.end() || (held_bytes_ > 0 && held_bytes_ + ticket.bytes.size() > most)) {
    return false;
  }
  held_bytes_ += ticket.bytes.size();
  ticket.timer.Enter(CallTimer::Stage::kMove, context_.Now());
  it->second.push_back(std::move(ticket));
  return true;
}

void Calls::Flush(bool paused) {
  flush_scheduled_ = false;
  while (!writes_.empty()) {
    const SteadyTime now = context_.Now();
    if (now < pacer_.next()) {
      flush_scheduled_ = true;
      stats_.Count("write_pauses");
      return context_.LaterAt(pacer_.next(), [this] { Flush(/*paused=*/true); });
    }
    std::vector<CallTicket> batch;
    batch.reserve(std::min(writes_.size(), kMaxEntryCalls));
    std::uint64_t bytes = 0;
    while (!writes_.empty() && !ReadCheck::IsPending(writes_.front())) {
      CallTicket& next = writes_.front();
      Status status = paused ? CheckAllowed(next) : OkStatus();
      if (status.ok() && next.readable) status = ReadCheck::Outcome(next);
      if (next.deadline.Passed(now)) status = WriteTooLate();
      // Later functions may have read what these effects write, so they cannot be left out.
      if (!status.ok() && next.effects.empty()) {
        OnLost(std::move(next), status);
        writes_.pop_front();
        continue;
      }
      const bool full = batch.size() >= kMaxEntryCalls ||
                        (!batch.empty() && bytes + next.logged().size() > kMaxEntryBytes);
      if (full && !next.joined) break;
      bytes += next.logged().size();
      next.timer.Enter(CallTimer::Stage::kCommit, now);
      batch.push_back(std::move(next));
      writes_.pop_front();
    }
    if (batch.empty()) return;
    pacer_.OnProposed(bytes, admission_.WritePressure(), now);
    if (Status s = proposer_.ProposeCalls(batch); !s.ok()) {
      for (CallTicket& ticket : batch) OnLost(std::move(ticket), s);
    }
  }
}

// The results of reads may be large, and whoever asks for many of them has to take them first.
bool Calls::PutOff(CallTicket& ticket) {
  if (ticket.sink || host_.MayReply(ticket.from)) return false;
  put_off_[ticket.from].push_back(std::move(ticket));
  return true;
}

void Calls::Resume(const NodeName& peer) {
  auto it = put_off_.find(peer);
  if (it == put_off_.end()) return;
  // Those that are put off again come behind the others.
  std::deque<CallTicket> tickets = std::move(it->second);
  put_off_.erase(it);
  while (!tickets.empty() && host_.MayReply(peer)) {
    CallTicket ticket = std::move(tickets.front());
    tickets.pop_front();
    Retry(std::move(ticket));
  }
  if (tickets.empty()) return;
  auto& again = put_off_[peer];
  for (CallTicket& ticket : again) tickets.push_back(std::move(ticket));
  again = std::move(tickets);
}

void Calls::Retry(CallTicket ticket) {
  if (ticket.deadline.Passed(context_.Now())) return Finish(ticket, ReadTooLate());
  v1::Call call;
  ETALON_CHECK(call.ParseFromString(ticket.bytes), "the call was parsed when it arrived");
  HandleRead(std::move(ticket), call);
}

void Calls::Forget(const NodeName& peer) {
  const auto it = put_off_.find(peer);
  if (it == put_off_.end()) return;
  const std::deque<CallTicket> tickets = std::move(it->second);
  put_off_.erase(it);
  for (const CallTicket& ticket : tickets)
    Finish(ticket, Status(Code::kCancelled, Reason::kNone, "the caller has disconnected"));
}

void Calls::HandleRead(CallTicket ticket, const v1::Call& call) {
  if (PutOff(ticket)) return;
  if (call.mode() == v1::MODE_RW) {
    if (!replica_.IsLeader()) return Finish(ticket, replica_.NotLeader());
    if (replica_.HasLease()) return Read(std::move(ticket), call);
    const Deadline deadline = ticket.deadline;
    replica_.ReadBarrier(deadline, [this, ticket = std::move(ticket), call](Status status) mutable {
      if (!status.ok()) return Finish(ticket, status);
      Read(std::move(ticket), call);
    });
    return;
  }
  // The last checkpoint can be far older than what this replica served before its restart.
  if (replica_.Replaying()) {
    stats_.Count("reads_during_replay");
    return Finish(ticket, StillReplaying());
  }
  if (call.max_staleness_millis() != 0 &&
      host_.Staleness() > Duration(std::chrono::milliseconds(call.max_staleness_millis()))) {
    return Finish(ticket,
                  Unavailable(Reason::kNone,
                              "this replica is further behind its leader than the call allows"));
  }
  Read(std::move(ticket), call);
}

void Calls::Read(CallTicket ticket, const v1::Call& call) {
  if (PutOff(ticket)) return;
  const SteadyTime now = context_.Now();
  if (ticket.deadline.Passed(now)) return Finish(ticket, ReadTooLate());
  if (ticket.function == Function::kStoredRead) {
    expiry_.SetReadTime(ticket, call);
    return functions_.Call(std::move(ticket), call);
  }
  const bool next_page = ticket.function == Function::kScan;
  v1::ScanArgs scan;
  if (next_page && !scan.ParseFromString(call.args())) {
    return Finish(ticket, InvalidArgument("the arguments of 'scan' cannot be parsed"));
  }
  if (Status s = CheckLevel(call); !s.ok()) return Finish(ticket, s);
  if (Status s = replica_.State().CheckRead(ticket.value, Epoch(call.epoch())); !s.ok()) {
    if (next_page && Scans::NeedsSnapshot(scan)) {
      s = Status(Code::kAborted, Reason::kScanRestarted, "the bucket moved. Restart its scan",
                 s.hint());
    }
    return Finish(ticket, s);
  }
  switch (ticket.function) {
    case Function::kGet:
      return reads_.Get(std::move(ticket), call);
    case Function::kPage:
      return reads_.Page(std::move(ticket), call);
    case Function::kScan:
      return reads_.Scan(std::move(ticket), call, scan);
    case Function::kDelete:
    case Function::kInsert:
    case Function::kMutate:
    case Function::kPut:
    case Function::kTxn:
    case Function::kUpdate:
    case Function::kStored:
    case Function::kStoredRead:
    case Function::kStoredWrite:
    case Function::kOther:
      ETALON_CHECK(false, "only built-in reads get here");
  }
}

void Calls::OnOutcome(CallTicket&& ticket, bucket::CallOutcome outcome) {
  Settle(&ticket);
  if ((ticket.function == Function::kStoredWrite && MustRunAgain(outcome.status)) ||
      MutateResults::NeedMore(outcome.status, ticket)) {
    v1::Call call;
    ETALON_CHECK(call.ParseFromString(ticket.bytes), "the call was parsed when it arrived");
    return HandleWrite(std::move(ticket), call);
  }
  // Ordered after the SENDING of its bucket: refused on every replica alike, so it can wait and be
  // proposed again.
  if (outcome.status.reason() == Reason::kTransferIsInProgress && replica_.IsLeader() &&
      Hold(ticket))
    return;
  Finish(ticket, outcome.status, std::move(outcome.result));
}

void Calls::OnLost(CallTicket ticket, const Status& status) {
  Settle(&ticket);
  Finish(ticket, status);
}

void Calls::OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row) {
  if (!row || !bucket::IsReadable(row->status)) reads_.scans().OnBucketGone(bucket);
}

void Calls::OnRebase() { reads_.scans().OnRebase(); }

void Calls::EndHold(std::uint32_t bucket) {
  auto it = held_.find(bucket);
  if (it == held_.end()) return;
  auto tickets = std::move(it->second);
  held_.erase(it);
  for (CallTicket& ticket : tickets) {
    held_bytes_ -= ticket.bytes.size();
    v1::Call call;
    if (!call.ParseFromString(ticket.bytes)) continue;  // it was parsed when it came
    call.set_epoch(0);  // what the caller knew may be older than the move that was given up
    if (ticket.deadline.Passed(context_.Now())) {
      Finish(ticket, HeldTooLong());
    } else {
      HandleWrite(std::move(ticket), call);
    }
  }
}

void Calls::OnLeadershipLost() {
  functions_.OnLeadershipLost();
  expiry_.OnChange();
  std::deque<CallTicket> out = std::exchange(writes_, {});
  for (CallTicket& ticket : out) Settle(&ticket);
  for (auto& [bucket, tickets] : std::exchange(held_, {})) {
    for (auto& ticket : tickets) out.push_back(std::move(ticket));
  }
  held_bytes_ = 0;
  for (const auto& ticket : out) Finish(ticket, replica_.NotLeader());
}

void Calls::OnTick() {
  const SteadyTime now = context_.Now();
  reads_.Expire(now);
  prefetcher_.Expire(now);
  budget_.OnTick();
  expiry_.OnTick();
  const auto passed = [now](const CallTicket& t) { return t.deadline.Passed(now); };
  const auto expire = [&](std::deque<CallTicket>& tickets, Status (*why)()) {
    for (const CallTicket& ticket : tickets) {
      if (passed(ticket)) Finish(ticket, why());
    }
    std::erase_if(tickets, passed);
  };
  functions_.Expire(now);
  for (CallTicket& ticket : std::exchange(writes_, {})) {
    if (passed(ticket) && ticket.effects.empty()) {
      OnLost(std::move(ticket), WriteTooLate());
    } else {
      writes_.push_back(std::move(ticket));
    }
  }
  for (auto& [peer, tickets] : put_off_) expire(tickets, ReadTooLate);
  std::erase_if(put_off_, [](const auto& waiting) { return waiting.second.empty(); });
  for (auto it = held_.begin(); it != held_.end();) {
    auto& tickets = it->second;
    for (auto t = tickets.begin(); t != tickets.end();) {
      if (!t->deadline.Passed(now)) {
        ++t;
        continue;
      }
      held_bytes_ -= t->bytes.size();
      Finish(*t, HeldTooLong());
      t = tickets.erase(t);
    }
    ++it;
  }
}

void Calls::Finish(const CallTicket& ticket, const Status& status, std::string result) {
  if (ticket.read_time != UnixTime() && bucket::IsExpiryUnsettled(status))
    return expiry_.Wait(ticket);
  if (ticket.function == Function::kMutate) {
    // It still has its reservations if it ends while it waits for stored functions.
    budget_.Release(ticket.reserved_bytes);
    results_.Release(ticket.reply_bytes);
  }
  if (!IsWrite(ticket.function) || ticket.function == Function::kStoredWrite) {
    stats_.reads += 1 + result.size() / Stats::kBytesPerRead;
  }
  queued_bytes_ -= ticket.bytes.size();
  const SteadyTime now = context_.Now();
  stats_.call_seconds.Add(now - ticket.timer.arrived());
  ++stats_.call_waits.calls;
  stats_.call_waits.time += ticket.timer.Waited(now);
  if (IsWrite(ticket.function)) {
    --open_writes_;
    if (!status.ok()) NoteRejectedWrite(status);
  }
  ++stats_.calls[{ticket.function, status.code()}];
  host_.Reply(ticket, WithTopology(status, ticket, replica_), std::move(result));
}

void Calls::NoteRejectedWrite(const Status& why) {
  // An overloaded store has an alert of its own.
  if (why.reason() == Reason::kOverloaded && why.message() != replica_.Store().Health().message()) {
    rejections_.Add(why.message(), context_.Now());
  }
  // If all servers have the same wrong time, only these rejections show it.
  if (why.reason() == Reason::kClockSkew) {
    rejections_.Add("expiries conflict with the shard's time. Check the clocks", context_.Now());
  }
  if (why.reason() == Reason::kRequestExpired) {
    stats_.Count("request_ids_expired");
    // After a restore or a correction of the time, these rejections say nothing about clocks.
    if (why.hint().number >= bucket::kEraMillis) return;
    if (replica_.State().expiry_floor() > replica_.State().collection_time()) return;
    rejections_.Add("request IDs arrive expired by the shard's time. Check the clocks",
                    context_.Now());
  }
}

}  // namespace etalon::storage
