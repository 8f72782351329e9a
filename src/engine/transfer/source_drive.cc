// The source's transfers from OPEN to the end: what each state of the rows calls for.
#include <algorithm>
#include <utility>
#include <vector>

#include "common/check.h"
#include "engine/transfer/source.h"
#include "engine/transfer/source_state.h"
#include "proto/wire.h"

namespace etalon::transfer {
namespace {

SourceRow RowOf(bucket::RowStatus status) {
  switch (status) {
    case bucket::RowStatus::kActive:
      return SourceRow::kOpen;
    case bucket::RowStatus::kSending:
      return SourceRow::kSending;
    case bucket::RowStatus::kSent:
      return SourceRow::kSent;
    case bucket::RowStatus::kGarbage:
      return SourceRow::kGarbage;
    case bucket::RowStatus::kPinned:
    case bucket::RowStatus::kReceiving:
    case bucket::RowStatus::kQuarantined:
      break;
  }
  ETALON_CHECK(false, "a row of an outgoing transfer is ACTIVE, SENDING, SENT or GARBAGE");
}

}  // namespace

void Source::DriveTransfers() {
  for (auto it = transfers_.begin(); it != transfers_.end();) {
    if (state_.outgoing().count(it->first) != 0) {
      ++it;
      continue;
    }
    Vanished(it->first, it->second);
    it = transfers_.erase(it);
  }
  // There may be room for one chunk alone. Transfers that have only writes left to forward go
  // first. The others copy one after another, so the target receives its records in key order, but
  // none waits for so long that its target takes it for stuck.
  std::vector<const bucket::Outgoing*> order;
  for (const auto& [id, x] : state_.outgoing()) order.push_back(&x);
  std::stable_partition(order.begin(), order.end(), [this](const bucket::Outgoing* x) {
    const Transfer& t = transfers_[x->id];
    return t.stream && (t.stream->copied() || now_ - t.chunk_at >= options_.longest_wait);
  });
  for (const bucket::Outgoing* x : order) Drive(*x, transfers_[x->id]);

  if (const std::uint64_t doubled = state_.counts().quarantined(); doubled > 0) {
    alerts_.Raise(AlertCode::kDoubledBuckets, "quarantined",
                  std::to_string(doubled) +
                      " buckets are quarantined because another shard has had them at the same or "
                      "a newer epoch",
                  &out_);
  } else {
    alerts_.Clear(AlertCode::kDoubledBuckets, "quarantined", &out_);
  }
}

void Source::Vanished(const TransferId& id, Transfer& t) {
  // A person may have taken back what was SENT: then the row is here and serves.
  const std::optional<bucket::Row> row =
      t.buckets.empty() ? std::nullopt : state_.FindRow(t.buckets.front());
  const bool committed =
      t.seen && !bucket::IsReadable(t.row) && (!row || !bucket::IsReadable(row->status));
  if (t.draining) StopDraining(t);
  SetPaused(id, t, false);
  Release(id, t, committed ? std::optional(t.target) : std::nullopt);
  alerts_.ClearAll(ToString(id), &out_);
  if (t.reported) return;
  Status why = !t.refusal.ok()        ? t.refusal
               : !t.cancelled.empty() ? Aborted(Reason::kStaleTopology, t.cancelled)
                                      : Aborted(Reason::kNone, "the transfer was aborted");
  if (committed) why = OkStatus();
  if (!t.split_task.empty() && !committed) SplitFailed(t.split_task, why);
  if (t.order != 0) {
    out_.actions.push_back(
        OrderFinished{t.order, id, std::move(why), t.stream ? t.stream->bytes_cut() : 0});
  }
}

void Source::Drive(const bucket::Outgoing& x, Transfer& t) {
  const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
  ETALON_CHECK(row && row->transfer == x.id, "a transfer's rows carry it");
  if (!t.seen || t.row != row->status) {
    if (!t.seen) {
      t.target = x.target;
      t.level = x.level;
      t.buckets = Numbers(x.set);
      t.split_task = x.split_task;
    }
    t.seen = true;
    t.row = row->status;
    t.since = t.progress_at = t.send_at = t.chunk_at = now_;
    t.says = TargetSays::kNothing;
    t.first_question = next_number_;
    t.answers.clear();
    t.backoff.Reset();
    t.trim_at = now_ + options_.trim_every;
    SetPaused(x.id, t, false);
  }
  switch (RowOf(t.row)) {
    case SourceRow::kOpen:
      return DriveOpen(x, t);
    case SourceRow::kSending:
      return DriveSending(x, t);
    case SourceRow::kSent:
      return DriveSent(x, t);
    case SourceRow::kGarbage:
      t.stream.reset();
      return ProposeStep(x.id, t, v1::TransferStep::REMOVE);
  }
}

void Source::DriveOpen(const bucket::Outgoing& x, Transfer& t) {
  const bool resumes = !t.stream && MayResume(x);
  // Waiting for the rate limit or for the local disk is not the target's fault.
  if (t.had && t.stream && t.stream->waits_for_source() && !t.stream->NearEnd(MaxFreeze())) {
    t.progress_at = now_;
  }
  const Duration timeout = ProgressTimeout(x);
  SourceFacts facts{SourceRow::kOpen, t.stream != nullptr || resumes, t.says,
                    now_ - t.progress_at >= timeout};
  if (IsRemoved(state_.topology(), x.target)) facts.says = TargetSays::kRemoved;
  if (facts.expired && t.refusal.ok()) {
    t.refusal = Unavailable(Reason::kUnreachableReplicaset, "the target is not making progress");
  }
  const Status locks = CheckLocks(x.target, x.split_task);
  if (!locks.ok()) t.refusal = locks;
  if (!locks.ok() || !t.cancelled.empty() || ResolveSource(facts) == SourceVerdict::kAbort) {
    // SENDING that is on its way comes first; what then remains to be done is seen after it.
    if (t.draining && t.pending == 0) StopDraining(t);
    SetPaused(x.id, t, false);
    return ProposeStep(x.id, t, v1::TransferStep::ABORT,
                       !t.cancelled.empty() ? t.cancelled : t.refusal.message());
  }
  WakeBy(t.progress_at + timeout);
  if (t.had) {
    // This entry records that the target's position was checked, before any chunk changes it.
    if (x.interrupted_at) return ProposeStep(x.id, t, v1::TransferStep::FORWARDED);
    ContinueCopy(x, t);
    TrimJournal(x, t);
    // After ContinueCopy, so that a freeze takes over the writes that are paused.
    return SetPaused(x.id, t, t.stream->MustPauseWrites(now_, MaxFreeze()));
  }
  // Another OPEN of the same apply group is being answered: which reservation this one has is told
  // next, and a Start without it would be refused its own slot.
  if (t.reservation == 0 && !resumes) return;
  RepeatStart(x, t);
}

void Source::RepeatStart(const bucket::Outgoing& x, Transfer& t) {
  if (now_ >= t.send_at) {
    Emit(x.target, StartMessage(x, t.reservation));
    t.send_at = now_ + t.backoff.Next(random_);
  }
  WakeBy(t.send_at);
}

// Giving up means copying everything again, so a large transfer outwaits a restart of the target.
Duration Source::ProgressTimeout(const bucket::Outgoing& x) const {
  const Duration invested = std::chrono::seconds(x.sent_bytes / options_.bytes_per_waiting_second);
  return std::max(options_.progress_timeout, std::min(invested, options_.max_progress_timeout));
}

// For the same reason, the freeze of a large transfer outwaits an election at the target.
Duration Source::FreezeTimeout(const bucket::Outgoing& x) const {
  return std::max(options_.freeze_timeout,
                  std::min(ProgressTimeout(x) / 100, options_.max_freeze_timeout));
}

void Source::TrimJournal(const bucket::Outgoing& x, Transfer& t) {
  const LogIndex acknowledged = t.stream->acknowledged_index();
  if (now_ < t.trim_at || t.holding || acknowledged <= x.forwarded_index) return;
  t.trim_at = now_ + options_.trim_every;
  v1::Control control;
  v1::TransferStep& step = *control.mutable_step();
  step.set_kind(v1::TransferStep::FORWARDED);
  *step.mutable_id() = ToProto(x.id);
  step.set_forwarded_index(acknowledged.value());
  step.set_sent_bytes(t.stream->bytes_cut());
  ProposeControl(std::move(control));  // If it fails, the next one trims more.
}

void Source::SetPaused(const TransferId& id, Transfer& t, bool paused) {
  // No event comes when the target falls silent, and the pause must end then.
  if (paused) WakeBy(now_ + Throttle::kPatience);
  if (std::exchange(t.paused, paused) != paused) {
    out_.actions.push_back(PauseWrites{id, t.buckets, paused});
  }
}

void Source::ContinueCopy(const bucket::Outgoing& x, Transfer& t) {
  const Duration freeze = MaxFreeze();
  const SteadyTime others_first = WaitsForOthersUntil(t);
  const bool waits = now_ < others_first;
  if (waits) {
    t.progress_at = now_;
  } else {
    PumpStream(x, t, t.pending == 0 && !t.draining && !t.stream->NearEnd(freeze));
  }
  if (t.says == TargetSays::kRefused || t.pending != 0) return;  // a failed store is seen next
  const bool near = t.stream->NearEnd(freeze);
  if (t.draining && (!near || now_ >= t.drain_until)) {
    StopDraining(t);
    if (near && ++t.drains >= options_.drain_attempts) {
      t.says = TargetSays::kRefused;
      t.refusal = Aborted(Reason::kBucketIsLocked,
                          "stored functions keep writing to the bucket; tried " +
                              std::to_string(t.drains) + " times to wait for them");
      return WakeBy(now_);
    }
    t.drain_at = now_ + random_.Between(options_.drain_timeout, 2 * options_.drain_timeout);
  }
  if (!near) return WakeBy(waits ? others_first : t.stream->next_at());
  if (now_ - t.heard_at > options_.freeze_timeout / 2) {
    // A freeze that a silent target lets run out would stop writes for nothing, and end a split
    // task.
    return RepeatStart(x, t);
  }
  t.progress_at = now_;  // from here on it is we who wait
  if (!t.draining) {
    // The wake-up renews `progress_at`, so that the wait does not count against the target.
    if (!comparison_.MaySend(t.buckets).ok()) return WakeBy(now_ + options_.freeze_timeout);
    if (now_ < t.drain_at) return WakeBy(t.drain_at);
    t.draining = true;
    t.drain_until = now_ + options_.drain_timeout;
    refs_.CloseRw(t.level, t.buckets);
  }
  if (!refs_.Drained(t.level, t.buckets)) return WakeBy(t.drain_until);
  if (now_ < t.propose_at) return WakeBy(t.propose_at);
  Hold(x, t);
  ProposeStep(x.id, t, v1::TransferStep::SENDING);
}

void Source::Hold(const bucket::Outgoing& x, Transfer& t) {
  out_.actions.push_back(HoldWrites{x.id, t.level, t.buckets});
  t.holding = true;
  t.held_at = now_;
}

void Source::PumpStream(const bucket::Outgoing& x, Transfer& t, bool may_begin_round) {
  Result<Stream::Work> work = t.stream->Pump(now_, pace_, may_begin_round, random_);
  if (!work.ok()) {
    t.says = TargetSays::kRefused;
    t.refusal = work.status();
    return WakeBy(now_);
  }
  if (work->read) {
    t.read = next_number_++;
    const ReadPriority bulk = work->read_yields ? ReadPriority::kLow : ReadPriority::kBackground;
    const ReadPriority priority = t.holding || t.paused ? ReadPriority::kForeground : bulk;
    out_.actions.push_back(StartRead{t.read, priority, std::move(work->read)});
  }
  for (v1::ChunkMessage& next : work->chunks) {
    v1::Chunk& chunk = *next.mutable_chunk();
    // Writes wait for the last one.
    const Lane lane = chunk.last() ? Lane::kControl : Lane::kBulk;
    state_.time().Export(&chunk);
    if (chunk.last() && state_.version() >= kJournalFormat) {
      *chunk.mutable_source_history() = state_.history();
    }
    if (chunk.has_position() && state_.version() >= kRollbackFormat) {
      chunk.mutable_position()->set_source_index(state_.applied_index().value());
    }
    v1::TransferMessage message;
    *message.mutable_chunk() = std::move(next);
    Emit(x.target, std::move(message), lane);
  }
  if (!work->chunks.empty()) t.chunk_at = now_;
  // It waits for other transfers to that shard, as long as these get on.
  if (t.stream->gives_way()) {
    t.progress_at = std::max(t.progress_at, windows_.at(x.target).acknowledged_at);
  }
  WakeBy(t.stream->next_at());
}

SteadyTime Source::WaitsForOthersUntil(const Transfer& t) const {
  SteadyTime until = SteadyTime::min();
  for (const auto& [id, other] : transfers_) {
    if (other.holding && &other != &t) {
      until = std::max(until, other.held_at + options_.close_first);
    }
  }
  return until;
}

void Source::StopDraining(Transfer& t) {
  t.draining = false;
  refs_.OpenRw(t.level, t.buckets);
}

void Source::ResumeFreeze(const bucket::Outgoing& x, Transfer& t) {
  if (!std::exchange(t.resumed_freeze, true)) Hold(x, t);
  if (t.says != TargetSays::kNothing) return;
  if (!t.stream) return RepeatStart(x, t);
  // The journal may hold more than fits into a last round, which ignores the window.
  PumpStream(x, t, true);
  if (!t.stream->NearEnd(MaxFreeze())) return;
  t.stream->Finish();
  PumpStream(x, t, true);
}

void Source::DriveSending(const bucket::Outgoing& x, Transfer& t) {
  if (t.resumed_freeze || (!t.stream && MayResume(x))) {
    ResumeFreeze(x, t);
  } else if (t.stream && t.says != TargetSays::kRefused) {
    t.stream->Finish();
    PumpStream(x, t, true);
  }
  const bool mine = t.stream || t.resumed_freeze;
  // The leader that began a freeze had compared the buckets, but one that resumes it may not have.
  const Status compared = t.resumed_freeze ? comparison_.MaySend(t.buckets) : OkStatus();
  const TargetSays says = compared.ok() ? t.says : TargetSays::kNothing;
  const bool only_uncompared = !compared.ok() && t.says == TargetSays::kPrepared;
  const SteadyTime expires =
      t.since + (only_uncompared ? options_.max_freeze_timeout : FreezeTimeout(x));
  const SourceVerdict verdict = ResolveSource({SourceRow::kSending, mine, says, now_ >= expires});
  if (verdict == SourceVerdict::kCommit) return ProposeStep(x.id, t, v1::TransferStep::SENT);
  if (verdict == SourceVerdict::kWait) return WakeBy(expires);
  ETALON_CHECK(verdict == SourceVerdict::kAbort, "SENDING goes to SENT or back");
  if (t.refusal.ok()) t.refusal = compared;
  if (t.refusal.ok()) {
    t.refusal = mine ? Unavailable(Reason::kUnreachableReplicaset,
                                   "the target did not confirm the last round in time")
                     : Aborted(Reason::kNonMaster, "the leader changed after the transfer started");
  }
  ProposeStep(x.id, t, v1::TransferStep::ABORT, t.refusal.message());
}

void Source::DriveSent(const bucket::Outgoing& x, Transfer& t) {
  const std::string key = ToString(x.id);
  if (t.draining) StopDraining(t);
  if (IsRemoved(state_.topology(), x.target) && t.says != TargetSays::kOwns) JudgeRemoved(x, t);
  SourceVerdict verdict = ResolveSource({SourceRow::kSent, t.stream != nullptr, t.says, false});
  // A row from before this term may come from an older disk.
  if (x.id.term != term_ && verdict != SourceVerdict::kHold && !comparison_.MaySend({}).ok()) {
    verdict = SourceVerdict::kWait;
  }
  const bool returned = comparison_.Returned(x.id);
  if (returned) verdict = SourceVerdict::kHold;
  if (verdict == SourceVerdict::kGarbage) {
    alerts_.ClearAll(key, &out_);
    Release(x.id, t, x.target);
    if (!t.reported) {
      t.reported = true;
      if (t.order != 0) {
        out_.actions.push_back(
            OrderFinished{t.order, x.id, OkStatus(), t.stream ? t.stream->bytes_cut() : 0});
      }
    }
    return ProposeStep(x.id, t, v1::TransferStep::SOURCE_GARBAGE);
  }
  if (verdict == SourceVerdict::kHold) {
    alerts_.Raise(
        AlertCode::kLostBuckets, key,
        "buckets were sent to " + NameOf(state_.topology(), x.target) +
            (returned ? " and came back, but that is lost" : ", which has no record of them") +
            "; this shard keeps the data",
        &out_);
  } else if (verdict == SourceVerdict::kActivate) {
    alerts_.Clear(AlertCode::kLostBuckets, key, &out_);
  }
  const SteadyTime let_go = t.since + options_.hold_after_sent;
  if (now_ >= let_go) {
    Release(x.id, t, x.target);
  } else if (t.holding) {
    WakeBy(let_go);
  }
  const SteadyTime stuck = t.since + options_.stuck_after;
  if (now_ >= stuck) {
    alerts_.Raise(AlertCode::kStuckTransfer, key,
                  "waiting for " + NameOf(state_.topology(), x.target) +
                      " to confirm that it owns the buckets sent to it",
                  &out_);
  } else {
    WakeBy(stuck);
  }
  if (now_ >= t.send_at) {
    AskAboutSent(x, t);
    t.send_at = now_ + t.backoff.Next(random_);
  }
  WakeBy(t.send_at);
}

void Source::AskAboutSent(const bucket::Outgoing& x, Transfer& t) {
  if (IsRemoved(state_.topology(), x.target)) {
    for (const ShardUid shard : Unanswered(state_, t.answers)) Ask(shard, x);
    // Nobody is left to be asked: everybody again, it may have changed.
    if (t.says == TargetSays::kRemovedUnowned) t.answers.clear();
    return;
  }
  SendActivate(x);
  // The first time the target has had no time to do anything.
  if (t.sends++ > 0) Ask(x.target, x);
}

void Source::JudgeRemoved(const bucket::Outgoing& x, Transfer& t) {
  if (SomebodyOwnsEach(t.answers, x, state_.bucket_count())) {
    t.says = TargetSays::kRemovedOwned;
    return;
  }
  if (Unanswered(state_, t.answers).empty()) {
    t.says = TargetSays::kRemovedUnowned;
  } else if (t.says != TargetSays::kRemovedUnowned) {
    t.says = TargetSays::kRemoved;
  }
}

void Source::Release(const TransferId& id, Transfer& t, std::optional<ShardUid> moved) {
  if (!t.holding) return;
  t.holding = false;
  WakeBy(now_);  // copies waited for it
  out_.actions.push_back(ReleaseWrites{id, moved});
}

std::vector<v1::TransferInfo> Source::Describe(SteadyTime now) const {
  std::vector<v1::TransferInfo> all;
  for (const auto& [id, t] : transfers_) {
    if (!t.seen) continue;
    v1::TransferInfo& info = all.emplace_back();
    *info.mutable_id() = ToProto(id);
    info.set_outgoing(true);
    info.set_peer(t.target.value());
    info.set_level(t.level);
    info.mutable_buckets()->Add(t.buckets.begin(), t.buckets.end());
    if (t.stream && bucket::IsReadable(t.row)) {
      t.stream->Describe(now, EstimateBytes(t.level, t.buckets), &info);
    } else {
      info.set_bytes(t.stream ? t.stream->bytes_cut() : 0);
    }
    const std::string peer = NameOf(state_.topology(), t.target);
    switch (RowOf(t.row)) {
      case SourceRow::kOpen:
        info.set_phase(!t.had ? "starting" : t.draining ? "draining" : "copying");
        info.set_waiting_for(!t.had       ? peer + " to accept the transfer"
                             : t.draining ? "stored functions to finish"
                                          : peer + " to apply the data sent");
        if (const Status compared = comparison_.MaySend(t.buckets); !compared.ok()) {
          *info.mutable_waiting_for() += "; " + compared.message();
        }
        if (t.stream && t.stream->throttles()) {
          *info.mutable_waiting_for() += "; writes to these buckets are slowed until it catches up";
        }
        break;
      case SourceRow::kSending:
        info.set_phase("sending");
        info.set_waiting_for(peer + " to apply the last round");
        break;
      case SourceRow::kSent:
        info.set_phase("sent");
        info.set_waiting_for(peer + " to confirm that it serves the buckets");
        break;
      case SourceRow::kGarbage:
        info.set_phase("removing");
        break;
    }
  }
  return all;
}

std::optional<v1::MoveStatus> Source::DescribeMoves(SteadyTime now) const {
  std::string stalled;
  for (const auto& [id, t] : transfers_) {
    if (!t.seen || t.row == bucket::RowStatus::kGarbage) continue;
    const bool waits = t.row == bucket::RowStatus::kSent || !t.had || !t.stream->waits_for_source();
    if (waits && now >= t.progress_at + kStallTime) stalled = NameOf(state_.topology(), t.target);
  }
  return moves_.Describe(now, pace_, stalled);
}

}  // namespace etalon::transfer
