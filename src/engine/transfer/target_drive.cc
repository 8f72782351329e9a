// The target's transfers from RECEIVING to the end: what each state of the rows calls for.
#include <utility>

#include "common/check.h"
#include "engine/transfer/target.h"
#include "engine/transfer/target_state.h"
#include "proto/wire.h"

namespace etalon::transfer {

void Target::DriveArrivals() {
  for (auto it = arrivals_.begin(); it != arrivals_.end();) {
    if (state_.incoming().count(it->first) != 0) {
      ++it;
      continue;
    }
    alerts_.ClearAll(ToString(it->first), &out_);
    // The step that ended it comes back later than what it did, if it does: the source must hear of
    // ACTIVE.
    it = it->second.step == 0 ? arrivals_.erase(it) : std::next(it);
  }
  // They take turns: the log has room for the chunks of a few only.
  auto next = state_.incoming().upper_bound(last_served_);
  for (std::size_t i = 0; i < state_.incoming().size(); ++i, ++next) {
    if (next == state_.incoming().end()) next = state_.incoming().begin();
    Drive(next->second, arrivals_.try_emplace(next->first, options_).first->second);
  }
}

bool Target::LogHasRoom(const Arrival& a) {
  if (a.queue.begin()->second.last()) return true;
  std::size_t bytes = 0;
  for (const auto& [id, each] : arrivals_) {
    bytes += each.bytes_in_log;
    // Nobody can write the buckets that this one brings until it is over.
    const SteadyTime let_go = each.closes_since + options_.close_first;
    if (each.closes && &each != &a && now_ < let_go) {
      WakeBy(let_go);
      return false;
    }
  }
  return bytes == 0 ||
         (bytes < options_.all_bytes_in_log && a.in_log.size() < options_.chunks_in_log);
}

void Target::Drive(const bucket::Incoming& x, Arrival& a) {
  const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
  ETALON_CHECK(row && row->transfer == x.id, "a transfer's rows carry it");
  if (!a.seen || a.row != row->status || a.prepared != x.prepared || a.mismatch != x.mismatch ||
      a.next_number != x.next_number || a.source_term != x.source_term()) {
    if (a.seen && a.source_term != x.source_term()) {
      // The new leader of the source uses the numbers of the queued chunks again.
      a.queue.clear();
      a.queue_bytes = 0;
      a.again = true;
    }
    a.source_term = x.source_term();
    if (!a.seen || a.row != row->status || a.prepared != x.prepared) {
      a.first_question = next_number_;
    }
    a.seen = true;
    a.row = row->status;
    a.prepared = x.prepared;
    a.mismatch = x.mismatch;
    a.next_number = x.next_number;
    a.since = now_;
    a.ask_at = now_ + options_.ask_after;
    a.backoff.Reset();
    alerts_.Clear(AlertCode::kStuckTransfer, ToString(x.id), &out_);
    if (a.row == bucket::RowStatus::kReceiving) SendProgressOf(x);
  } else if (a.again && a.in_log.empty()) {
    SendProgressOf(x);  // a chunk was not taken: the source shall send it again
  }
  switch (a.row) {
    case bucket::RowStatus::kReceiving:
      return DriveReceiving(x, a);
    case bucket::RowStatus::kGarbage:
      a.queue.clear();
      alerts_.ClearAll(ToString(x.id), &out_);
      return ProposeStep(x.id, a, v1::TransferStep::REMOVE);
    case bucket::RowStatus::kActive:
    case bucket::RowStatus::kPinned:
    case bucket::RowStatus::kSending:
    case bucket::RowStatus::kSent:
    case bucket::RowStatus::kQuarantined:
      break;
  }
  ETALON_CHECK(false, "a row of an incoming transfer is RECEIVING or GARBAGE");
}

void Target::DriveReceiving(const bucket::Incoming& x, Arrival& a) {
  if (a.told && x.prepared) return ProposeStep(x.id, a, v1::TransferStep::ACTIVATE);
  ProposeChunks(x, a);
  if (a.step == 0 && IsRemoved(state_.topology(), x.id.source)) {
    if (!confirmed_) {
      out_.want_confirmation = true;
      return;
    }
    return DriveOrphan(x, a);
  }
  const SteadyTime stuck = a.since + options_.stuck_after;
  if (now_ >= stuck) {
    alerts_.Raise(AlertCode::kStuckTransfer, ToString(x.id),
                  "waiting for " + NameOf(state_.topology(), x.id.source) +
                      (x.prepared ? " to commit or abort the transfer"
                                  : " to send the remaining data or abort the transfer"),
                  &out_);
  } else {
    WakeBy(stuck);
  }
  if (now_ >= a.ask_at) {
    Ask(x.id.source, x);
    a.ask_at = now_ + a.backoff.Next(random_);
  }
  WakeBy(a.ask_at);
}

void Target::ProposeChunks(const bucket::Incoming& x, Arrival& a) {
  if (a.again) {
    if (!a.in_log.empty()) return;
    a.again = false;
    a.propose_next = x.next_number;
  }
  a.propose_next = std::max(a.propose_next, x.next_number);
  while (!a.queue.empty() && a.queue.begin()->first < a.propose_next) {
    a.queue_bytes -= a.queue.begin()->second.payload().size();
    a.queue.erase(a.queue.begin());
  }
  while (!a.queue.empty() && a.queue.begin()->first == a.propose_next && LogHasRoom(a)) {
    const std::size_t size = a.queue.begin()->second.payload().size();
    if (a.queue.begin()->second.last() && !std::exchange(a.closes, true)) a.closes_since = now_;
    v1::Control control;
    *control.mutable_chunk() = std::move(a.queue.begin()->second);
    a.queue.erase(a.queue.begin());
    a.queue_bytes -= size;
    a.in_log[ProposeControl(std::move(control))] = size;
    a.bytes_in_log += size;
    ++a.propose_next;
    last_served_ = x.id;
  }
}

void Target::Carry(TargetVerdict verdict, const bucket::Incoming& x, Arrival& a,
                   std::string_view why) {
  const std::string key = ToString(x.id);
  if (verdict != TargetVerdict::kHold) alerts_.Clear(AlertCode::kHeldTransfer, key, &out_);
  switch (verdict) {
    case TargetVerdict::kWait:
      return;
    case TargetVerdict::kActivate:
      a.told = true;
      return;
    case TargetVerdict::kGarbage:
      return ProposeStep(x.id, a, v1::TransferStep::TARGET_GARBAGE);
    case TargetVerdict::kGarbageIfUnprepared:
      return ProposeStep(x.id, a, v1::TransferStep::TARGET_GARBAGE, true);
    case TargetVerdict::kHold:
      alerts_.Raise(AlertCode::kHeldTransfer, key,
                    std::string(why) + "; the received data is kept but not served", &out_);
      return;
  }
}

// A source that was given up never decided the transfer, so a complete copy may be the only one.
void Target::DriveOrphan(const bucket::Incoming& x, Arrival& a) {
  if (!a.orphaned) {
    a.orphaned = SourceSays::kRemoved;
    a.ask_at = now_;
    a.backoff.Reset();
  }
  if (a.orphaned != SourceSays::kRemovedOwned && Unanswered(state_, a.answers).empty()) {
    a.orphaned = SourceSays::kRemovedUnowned;
    a.answers.clear();
  }
  Carry(ResolveTarget(*a.orphaned, x.prepared), x, a,
        "the source was removed, and no other shard has received all of these buckets");
  if (!x.prepared) return;
  if (now_ >= a.ask_at) {
    if (now_ - a.since >= options_.stuck_after) {
      alerts_.Raise(AlertCode::kStuckTransfer, ToString(x.id),
                    "waiting for another shard to report the buckets of a removed source", &out_);
    }
    for (const ShardUid shard : Unanswered(state_, a.answers)) Ask(shard, x);
    a.ask_at = now_ + a.backoff.Next(random_);
  }
  WakeBy(a.ask_at);
}

void Target::Ask(ShardUid peer, const bucket::Incoming& x) {
  v1::TransferMessage message;
  v1::Question& question = *message.mutable_question();
  *question.mutable_id() = ToProto(x.id);
  question.set_asker_term(term_.value());
  question.set_number(next_number_++);
  question.set_level(x.level);
  for (const bucket::BucketEpoch& b : x.set) question.add_buckets(b.bucket);
  Emit(peer, std::move(message));
}

void Target::DriveRebase() {
  const std::optional<std::uint8_t> level = gate_.Wanted(state_.level(), now_);
  if (!level || rebase_ != 0) return;
  if (now_ < rebase_at_) return WakeBy(rebase_at_);
  // Transfers that run end by themselves; the applies that end them step this machine.
  if (!state_.incoming().empty() || !state_.outgoing().empty() || !starting_.empty()) return;
  v1::Control control;
  control.mutable_rebase()->set_level(*level);
  rebase_ = ProposeControl(std::move(control));
}

std::vector<v1::TransferInfo> Target::Describe() const {
  std::vector<v1::TransferInfo> all;
  for (const auto& [id, x] : state_.incoming()) {
    v1::TransferInfo& info = all.emplace_back();
    *info.mutable_id() = ToProto(id);
    info.set_peer(id.source.value());
    info.set_level(x.level);
    for (const bucket::BucketEpoch& b : x.set) info.add_buckets(b.bucket);
    info.set_bytes(x.bytes);
    const std::string peer = NameOf(state_.topology(), id.source);
    const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
    if (row && row->status == bucket::RowStatus::kGarbage) {
      info.set_phase("removing");
    } else {
      info.set_phase(x.prepared ? "prepared" : "receiving");
      info.set_waiting_for(x.prepared ? peer + " to commit the transfer"
                                      : peer + " to send more data");
    }
  }
  return all;
}

}  // namespace etalon::transfer
