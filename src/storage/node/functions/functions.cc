#include "storage/node/functions/functions.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/division.h"
#include "placement/modulus.h"
#include "proto/format.h"

namespace etalon::storage {
namespace {

Status FunctionTooLate() {
  return DeadlineExceeded("the deadline passed while the call waited for stored functions");
}

bool IsRetryOf(const v1::Call& call, const v1::Call& other) {
  return call.request().client() != 0 && call.request().client() == other.request().client() &&
         call.request().sequence() == other.request().sequence();
}

}  // namespace

const std::shared_ptr<const FunctionCode>& Functions::CurrentCode() {
  return cache_.Current(replica_.State().topology(), replica_.State().settings());
}

Result<Function> Functions::Classify(std::string_view name) {
  const std::uint32_t format = replica_.State().version();
  if (!IsInFormat(Function::kStored, format)) return NotInFormat(Function::kStored, format);
  const auto& declared = CurrentCode()->read_only;
  if (const auto found = declared.find(name); found != declared.end()) {
    return found->second ? Function::kStoredRead : Function::kStoredWrite;
  }
  return Status(Code::kUnimplemented, Reason::kUnknownFunction,
                "there is no stored function '" + std::string(name.substr(0, 128)) +
                    "'. Run `etalonctl functions` to list those in force");
}

std::uint32_t Functions::LaneOf(RoutingValue value) const {
  return static_cast<std::uint32_t>(
      Divide(value.value(), replica_.State().bucket_count()).remainder);
}

void Functions::Call(CallTicket ticket, const v1::Call& call) {
  ticket.timer.Enter(CallTimer::Stage::kFunction, context_.Now());
  Add({.ticket = std::move(ticket), .call = call});
}

void Functions::Add(FunctionCall call) {
  if (IsRead(call.ticket.function)) {
    Tier& tier = TierOf(call.tier);
    tier.turns.push_back({.read = std::move(call)});
    return Schedule();
  }
  const auto [lane, is_new] = lanes_.try_emplace(LaneOf(call.ticket.value));
  lane->second.functions.push_back(std::move(call));
  if (is_new) BeginCycle(lane->first);
}

void Functions::Write(CallTicket&& ticket) {
  const auto lane = lanes_.empty() ? lanes_.end() : lanes_.find(LaneOf(ticket.value));
  if (lane == lanes_.end() || lane->second.state == Lane::State::kWaiting) {
    return Enqueue(std::move(ticket));
  }
  ticket.timer.Enter(CallTimer::Stage::kFunction, context_.Now());
  lane->second.writes.push_back(std::move(ticket));
}

void Functions::Enqueue(CallTicket&& ticket) {
  if (ticket.timer.stage() != CallTimer::Stage::kQueue) {
    ticket.timer.Enter(CallTimer::Stage::kQueue, context_.Now());
  }
  in_flight_.resize(replica_.State().bucket_count());
  ++in_flight_[LaneOf(ticket.value)];
  owner_.Enqueue(std::move(ticket));
}

void Functions::Settle(const CallTicket& ticket) {
  if (!ticket.effects.empty()) ReleaseWriteRef(ticket.value);
  const std::uint32_t id = LaneOf(ticket.value);
  if (--in_flight_[id] == 0 && lanes_.contains(id)) CheckDrained(id);
}

bucket::ExpiryFilter Functions::ExpiryFilterOf(RoutingValue v, UnixTime read_time) const {
  const bucket::StateMachine& state = replica_.State();
  if (state.ttl_spaces() == nullptr) return {};
  UnixTime settled = state.SettledTime(v);
  if (!replica_.IsLeader()) settled = std::min(settled, state.logged_settled_time());
  if (const auto found = unsettled_.find(LaneOf(v)); found != unsettled_.end()) {
    settled = std::min(settled, found->second.time);
  }
  // A leader that does not know the time may be about to undo a jump.
  if (read_time == UnixTime::max()) settled = std::min(settled, state.time().Confirmed());
  return {state.ttl_spaces(), settled, read_time, state.time().corrections()};
}

UnixTime Functions::EarliestTime(UnixTime next) const {
  for (const auto& [lane, unsettled] : unsettled_) next = std::min(next, unsettled.time);
  return next;
}

void Functions::BeginCycle(std::uint32_t id) {
  Lane& lane = lanes_.at(id);
  for (CallTicket& write : lane.writes) Enqueue(std::move(write));
  lane.writes.clear();
  if (lane.functions.empty()) {
    lanes_.erase(id);
    return;
  }
  lane.tier = lane.functions.front().tier;
  if (lane.tier == FunctionTier::kFast) {
    lane.state = Lane::State::kDraining;
    return CheckDrained(id);
  }
  lane.state = Lane::State::kWaiting;
  TierOf(lane.tier).turns.push_back({.lane = id});
  Schedule();
}

void Functions::CheckDrained(std::uint32_t id) {
  Lane& lane = lanes_.at(id);
  const bool writes_in_flight = id < in_flight_.size() && in_flight_[id] != 0;
  if (lane.state != Lane::State::kDraining || writes_in_flight) return;
  lane.state = Lane::State::kReady;
  if (lane.tier == FunctionTier::kFast) {
    TierOf(lane.tier).turns.push_back({.lane = id});
  } else {
    drained_.push_back(id);
  }
  Schedule();
}

// Jobs start at the end of the turn, so that the calls of one frame share a job and a snapshot.
void Functions::Schedule() {
  if (std::exchange(scheduled_, true)) return;
  context_.Later([this] {
    scheduled_ = false;
    StartJobs();
  });
}

void Functions::StartJobs() {
  const auto may_start = [this](FunctionTier tier) {
    return !TierOf(tier).turns.empty() &&
           TierOf(tier).used < kSlots[static_cast<std::size_t>(tier)];
  };
  const auto start_alone = [this](FunctionTier tier, Turn turn) {
    std::vector<FunctionBatch> batches;
    if (FunctionBatch batch = TakeBatch(std::move(turn)); !batch.empty()) {
      batches.push_back(std::move(batch));
    }
    Start(tier, std::move(batches));
  };
  while (may_start(FunctionTier::kFast)) StartFastJob();
  for (const std::uint32_t id : std::exchange(drained_, {})) {
    start_alone(lanes_.at(id).tier, {.lane = id});
  }
  for (const FunctionTier tier : {FunctionTier::kCold, FunctionTier::kHeavy}) {
    while (may_start(tier)) {
      Turn turn = std::move(TierOf(tier).turns.front());
      TierOf(tier).turns.pop_front();
      ++TierOf(tier).used;
      if (turn.read) {
        start_alone(tier, std::move(turn));
      } else {
        lanes_.at(turn.lane).state = Lane::State::kDraining;
        CheckDrained(turn.lane);
      }
    }
  }
}

void Functions::StartFastJob() {
  Tier& fast = TierOf(FunctionTier::kFast);
  std::vector<FunctionBatch> batches;
  for (std::size_t calls = 0; calls < kJobCalls && !fast.turns.empty();) {
    Turn turn = std::move(fast.turns.front());
    fast.turns.pop_front();
    FunctionBatch batch = TakeBatch(std::move(turn));
    calls += batch.size();
    if (!batch.empty()) batches.push_back(std::move(batch));
  }
  ++fast.used;
  Start(FunctionTier::kFast, std::move(batches));
}

FunctionBatch Functions::TakeBatch(Turn turn) {
  FunctionBatch batch;
  if (turn.read) {
    if (!Prepare(*turn.read)) return batch;
    SetTimeOfRead(*turn.read);
    batch.push_back(*std::move(turn.read));
    return batch;
  }
  Lane& lane = lanes_.at(turn.lane);
  lane.state = Lane::State::kRunning;
  while (!lane.functions.empty() && batch.size() < kMaxBatchCalls) {
    // A retry waits for the next batch, which finds the first result in the applied state.
    const auto is_first_attempt = [&](const FunctionCall& earlier) {
      return IsRetryOf(lane.functions.front().call, earlier.call);
    };
    if (std::any_of(batch.begin(), batch.end(), is_first_attempt)) break;
    FunctionCall call = std::move(lane.functions.front());
    lane.functions.pop_front();
    if (refs_.IsClosed(call.ticket.value)) {
      parked_.push_back(std::move(call));
    } else if (Prepare(call)) {
      batch.push_back(std::move(call));
    }
  }
  batch.empty() ? BeginCycle(turn.lane) : SetTimeOfWrites(turn.lane, batch);
  return batch;
}

bool Functions::Prepare(FunctionCall& call) {
  if (call.ticket.deadline.Passed(context_.Now())) {
    owner_.Finish(call.ticket, FunctionTooLate(), {});
    return false;
  }
  if (!owner_.MayRun(call.ticket, call.call)) return false;
  const bucket::StateMachine& state = replica_.State();
  const RoutingValue value = call.ticket.value;
  const auto level =
      call.call.has_level() ? static_cast<std::uint8_t>(call.call.level()) : state.level();
  call.scope = {.bucket = placement::BucketOf(value, state.bucket_count(), level),
                .keyless = state.ScopeOf(value).keyless,
                .read_only = IsRead(call.ticket.function),
                .format = state.version()};
  call.epoch = state.FindRow(state.BucketAt(value)).value_or(bucket::Row()).epoch;
  call.seed = random_.Next();
  refs_.Acquire(value, call.scope.read_only);
  return true;
}

void Functions::SetTimeOfRead(FunctionCall& call) const {
  FunctionScope& scope = call.scope;
  if (scope.format < kMutateFormat) return;
  const UnixTime read_time = call.ticket.read_time;
  scope.expiry = ExpiryFilterOf(call.ticket.value, read_time);
  if (read_time != UnixTime() && read_time != UnixTime::max()) {
    // The function sees exactly the records that expire after this time.
    scope.now = std::max(read_time, scope.expiry.settled);
    return;
  }
  scope.now = proposer_.NextCollectionTime();
  if (scope.now || call.call.mode() == v1::MODE_RW) return;
  // An idle shard logs nothing, so a follower's collection time can be days old.
  const UnixTime local =
      std::max(replica_.State().collection_time(), context_.TimeSource().WallNow());
  if (local != UnixTime()) scope.now = local;
}

void Functions::SetTimeOfWrites(std::uint32_t lane, FunctionBatch& batch) {
  const std::optional<UnixTime> now = proposer_.NextCollectionTime();
  const UnixTime time = now.value_or(UnixTime());
  const bucket::ExpiryFilter expiry{replica_.State().ttl_spaces(), time, time,
                                    replica_.State().time().corrections()};
  const UnixTime ttl_base = expiry.spaces != nullptr ? std::max(time, proposer_.TtlBase()) : time;
  const UnixTime wall = expiry.spaces != nullptr ? proposer_.WallTime() : UnixTime();
  for (FunctionCall& call : batch) {
    call.scope.now = now;
    call.scope.expiry = expiry;
    call.scope.ttl_base = ttl_base;
    call.scope.wall = wall;
  }
  Unsettled& unsettled = unsettled_[lane];
  unsettled.calls += batch.size();
  if (now) unsettled.time = std::min(unsettled.time, time);
}

void Functions::Start(FunctionTier tier, std::vector<FunctionBatch> batches) {
  if (batches.empty()) {
    --TierOf(tier).used;
    return;
  }
  const auto job = std::make_shared<FunctionJob>();
  job->tier = tier;
  job->shard_level = replica_.State().level();
  job->code = CurrentCode();
  job->interpreter = cache_.Take();
  job->snapshot = replica_.Store().NewSnapshot();
  job->batches = std::move(batches);
  context_.Readers().Run(
      ReadPriority::kForeground, [job, &clock = context_.TimeSource()] { job->Run(clock); },
      tasks_.Bind([this, job, terms_lost = terms_lost_] {
        --TierOf(job->tier).used;
        cache_.Return(*job->code, std::move(job->interpreter));
        for (FunctionBatch& batch : job->batches) {
          if (batch.front().scope.read_only) {
            OnRead(std::move(batch.front()));
          } else {
            OnWrites(std::move(batch), terms_lost == terms_lost_);
          }
        }
        Schedule();
      }));
}

void Functions::OnRead(FunctionCall call) {
  refs_.Release(call.ticket.value, /*read_only=*/true);
  if (!call.outcome) {
    stats_.Count("function_reruns");
    return Add(std::move(call));
  }
  Result<std::string>& result = *call.outcome;
  if (!bucket::IsExpiryUnsettled(result.status())) LogOutput(call);
  owner_.Finish(call.ticket, result.status(), result.ok() ? std::move(*result) : std::string());
}

void Functions::OnWrites(FunctionBatch batch, bool same_term) {
  const std::uint32_t id = LaneOf(batch.front().ticket.value);
  FunctionBatch again;
  bool joined = false;
  if (same_term) ReserveResults(batch);
  for (FunctionCall& call : batch) {
    if (same_term && call.outcome) LogOutput(call);
    if (same_term && call.outcome && call.outcome->ok()) {
      call.ticket.effects = std::move(**call.outcome);
      call.ticket.joined = std::exchange(joined, true);
      Enqueue(std::move(call.ticket));
      continue;
    }
    ReleaseWriteRef(call.ticket.value);
    if (!same_term) {
      owner_.Finish(call.ticket, replica_.NotLeader(), {});
    } else if (call.outcome) {
      owner_.Finish(call.ticket, call.outcome->status(), {});
    } else {
      again.push_back(std::move(call));
    }
  }
  if (!same_term) return;
  Lane& lane = lanes_.at(id);
  if (!again.empty() && again.front().tier > lane.tier) stats_.Count("function_reruns");
  lane.functions.insert(lane.functions.begin(), std::make_move_iterator(again.begin()),
                        std::make_move_iterator(again.end()));
  BeginCycle(id);
}

void Functions::ReserveResults(FunctionBatch& batch) {
  bool rejected = false;
  for (FunctionCall& call : batch) {
    if (!call.outcome || !call.outcome->ok()) continue;
    const Result<std::uint64_t> reserved = budget_.ReserveResult(call.call, call.result_bytes);
    if (!reserved.ok()) {
      rejected = true;
      call.outcome = reserved.status();
    } else if (rejected) {
      budget_.Release(*reserved);
      call.outcome.reset();  // It may have read what a rejected call wrote, so it runs again.
    } else {
      call.ticket.reserved_bytes = *reserved;
    }
  }
}

void Functions::LogOutput(const FunctionCall& call) {
  if (call.output.lines.empty() && call.output.warnings.empty()) return;
  log_.Write(call.call.function(), call.output, context_.Now(), context_.Log());
}

void Functions::ReleaseWriteRef(RoutingValue value) {
  const std::uint32_t lane = LaneOf(value);
  if (--unsettled_.at(lane).calls == 0) unsettled_.erase(lane);
  refs_.Release(value, /*read_only=*/false);
  if (refs_.IsClosed(value) && refs_.Drained(context_.Now())) host_.OnRefsReleased();
}

void Functions::CloseRw(std::uint8_t level, const std::vector<std::uint32_t>& buckets) {
  refs_.Close(placement::Modulus(replica_.State().bucket_count(), level), buckets, context_.Now());
}

void Functions::OpenRw(std::uint8_t level, const std::vector<std::uint32_t>& buckets) {
  refs_.Open(placement::Modulus(replica_.State().bucket_count(), level), buckets);
  for (FunctionCall& call : std::exchange(parked_, {})) Add(std::move(call));
}

void Functions::OnLeadershipLost() {
  ++terms_lost_;
  drained_.clear();
  for (Tier& tier : tiers_) std::erase_if(tier.turns, [](const Turn& turn) { return !turn.read; });
  const Status why = replica_.NotLeader();
  for (const auto& [id, lane] : std::exchange(lanes_, {})) {
    const bool about_to_run =
        lane.state == Lane::State::kDraining || lane.state == Lane::State::kReady;
    if (about_to_run && lane.tier != FunctionTier::kFast) --TierOf(lane.tier).used;
    for (const FunctionCall& call : lane.functions) owner_.Finish(call.ticket, why, {});
    for (const CallTicket& write : lane.writes) owner_.Finish(write, why, {});
  }
  for (const FunctionCall& call : std::exchange(parked_, {})) owner_.Finish(call.ticket, why, {});
  Schedule();
}

void Functions::Expire(SteadyTime now) {
  const auto expire = [&](const CallTicket& ticket) {
    if (!ticket.deadline.Passed(now)) return false;
    owner_.Finish(ticket, FunctionTooLate(), {});
    return true;
  };
  const auto expire_call = [&](const FunctionCall& call) { return expire(call.ticket); };
  for (auto& [id, lane] : lanes_) {
    std::erase_if(lane.functions, expire_call);
    std::erase_if(lane.writes, expire);
  }
  for (Tier& tier : tiers_) {
    std::erase_if(tier.turns,
                  [&](const Turn& turn) { return turn.read && expire_call(*turn.read); });
  }
  std::erase_if(parked_, expire_call);
  log_.ReportDropped(now, context_.Log());
  if (refs_.any_closed() && refs_.Drained(now)) host_.OnRefsReleased();
}

}  // namespace etalon::storage
