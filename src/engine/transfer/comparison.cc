#include "engine/transfer/comparison.h"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>

#include "engine/bucket/journal_page.h"
#include "proto/wire.h"

namespace etalon::transfer {
namespace {

constexpr int kPageRows = 1024;
// With many shards, questions go out in batches, which leaves the loop to other work.
constexpr int kQuestionsPerBatch = 16;
constexpr Duration kBatchGap = std::chrono::milliseconds(10);
constexpr Duration kRecheckGap = std::chrono::milliseconds(500);
constexpr Duration kAlertAfter = std::chrono::seconds(30);

bool Serves(v1::BucketStatus status) {
  return status == v1::BUCKET_ACTIVE || status == v1::BUCKET_PINNED || status == v1::BUCKET_SENDING;
}

Status Pending(const std::string& what) {
  return Unavailable(Reason::kTransferPending,
                     "this shard sends no buckets until it has compared them with " + what);
}

Status HeldBy(const std::string& shard) {
  return Unavailable(Reason::kTransferIsInProgress,
                     shard +
                         " has a copy from a transfer that this shard has no record of. If it "
                         "reports HELD_TRANSFER, release that copy");
}

}  // namespace

std::uint64_t DigestOfShards(const v1::Topology& topology) {
  std::uint64_t digest = 0;
  for (const v1::ShardInfo& shard : topology.shards()) {
    digest = bucket::ChainChunk(digest, shard.uid(), 0);
  }
  return digest | 1U;
}

Output Comparison::Step(SteadyTime now, const Input& input) {
  now_ = now;
  if (const auto* role = std::get_if<RoleChanged>(&input.event)) OnRole(*role);
  if (!ready()) return std::exchange(out_, {});
  if (topology_version_ != state_.topology().version()) LoadTopology();
  if (const auto* message = std::get_if<Message>(&input.event)) {
    OnMessage(message->message, input.confirmed);
  } else if (const auto* proposed = std::get_if<Proposed>(&input.event)) {
    OnProposed(*proposed);
  } else if (const auto* suspicion = std::get_if<Suspicion>(&input.event)) {
    for (auto& [uid, peer] : peers_) {
      if (!suspicion->peer || suspicion->peer == uid) Recheck(peer);
    }
  }
  const auto ended = [this](const TransferId& id) { return !state_.incoming().contains(id); };
  if (std::erase_if(doubtful_, ended) > 0) {
    for (auto& [uid, peer] : peers_) Restart(peer);
  }
  std::erase_if(returned_,
                [this](const TransferId& id) { return !state_.outgoing().contains(id); });
  // Applied comes with every group of writes, so it must not visit every peer.
  if (now_ >= due_at_ || !std::holds_alternative<Applied>(input.event)) Drive();
  out_.wake_at = due_at_;
  return std::exchange(out_, {});
}

Status Comparison::MaySend(const std::vector<std::uint32_t>& buckets) const {
  const v1::Topology& topology = state_.topology();
  if (topology_version_ != topology.version()) return Pending("the other shards");
  if (topology_version_ < newest_topology_) {
    return Pending("the shards of topology " + std::to_string(newest_topology_) +
                   ", which the operator has not sent to it yet");
  }
  for (const auto& [uid, peer] : peers_) {
    if (!peer.compared) return Pending(NameOf(topology, uid));
    if (peer.held.empty()) continue;
    for (std::uint64_t modulus = state_.bucket_count(); modulus <= state_.modulus(); modulus *= 2) {
      for (const std::uint32_t bucket : buckets) {
        const auto number = static_cast<std::uint32_t>(bucket % modulus);
        if (peer.held.contains({modulus, number})) return HeldBy(NameOf(topology, uid));
      }
    }
  }
  return OkStatus();
}

Status Comparison::Settled() const {
  for (const auto& [uid, peer] : peers_) {
    if (peer.holds || !peer.held.empty()) return HeldBy(NameOf(state_.topology(), uid));
    if (peer.conflict) return Pending(NameOf(state_.topology(), uid));
  }
  return doubtful_.empty() && returned_.empty() ? MaySend({}) : Pending("the other shards");
}

std::vector<ShardUid> Comparison::Compared() const {
  std::vector<ShardUid> shards;
  for (const auto& [uid, peer] : peers_) {
    if (peer.compared) shards.push_back(uid);
  }
  return shards;
}

void Comparison::OnRole(const RoleChanged& role) {
  if (role.leader == leader_ && role.term == term_) return;
  leader_ = role.leader;
  term_ = role.term;
  inherited_ = role.compared_shards;
  peers_.clear();
  doubtful_.clear();
  returned_.clear();
  topology_version_ = newest_topology_ = 0;
  due_at_ = pending_since_ = SteadyTime::max();
  alerts_.Reset(&out_);
}

void Comparison::LoadTopology() {
  const v1::Topology& topology = state_.topology();
  // A shard that was never asked may have passed its buckets to one that has answered already.
  const bool missed = topology.removed_shards_size() != removed_shards_ &&
                      (Compared().size() < peers_.size() || topology_version_ < newest_topology_);
  const bool inherited = std::exchange(inherited_, 0) == DigestOfShards(topology);
  std::map<ShardUid, Peer> before = std::exchange(peers_, {});
  for (const v1::ShardInfo& shard : topology.shards()) {
    const ShardUid uid(shard.uid());
    if (uid == state_.shard()) continue;
    Peer& peer = peers_[uid] = std::move(before[uid]);
    if (missed) Restart(peer);
    if (!inherited) continue;
    peer.compared = true;
    // A quarantined row may still have to be divided.
    if (state_.counts().quarantined() == 0) peer.ask_at = SteadyTime::max();
  }
  topology_version_ = topology.version();
  removed_shards_ = topology.removed_shards_size();
  due_at_ = now_;
}

void Comparison::Recheck(Peer& peer) {
  if (peer.pass.first != 0 || peer.pass.question != 0) {
    peer.pass.repeat = true;
  } else {
    peer.ask_at = std::min(peer.ask_at, peer.ended_at + kRecheckGap);
  }
}

void Comparison::Restart(Peer& peer) {
  peer.compared = false;
  peer.pass = {};
  peer.ask_at = due_at_ = now_;
}

void Comparison::OnMessage(const v1::TransferMessage& message, bool confirmed) {
  const auto found = peers_.find(ShardUid(message.from_shard()));
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  if (message.question().conflict()) Recheck(peer);
  if (peer.pass.question == 0) return;
  if (message.has_question() || !message.not_leader().leader().empty()) {
    // Its leader is known now, so the next attempt can reach it.
    peer.ask_at = std::min(peer.ask_at, now_ + 5 * kBatchGap);
  }
  const v1::Answer& answer = message.answer();
  if (confirmed && Term(answer.asker_term()) == term_ && answer.number() == peer.pass.question) {
    OnAnswer(peer, answer);
  }
}

void Comparison::OnProposed(const Proposed& proposed) {
  for (auto& [uid, peer] : peers_) {
    if (peer.pass.proposal != proposed.token) continue;
    peer.pass.proposal = 0;
    peer.ask_at = proposed.status.ok() ? now_ : now_ + peer.pause.Next(random_);
  }
}

void Comparison::Ask(ShardUid uid, Peer& peer) {
  Pass& pass = peer.pass;
  v1::TransferMessage message;
  v1::Question& question = *message.mutable_question();
  std::optional<std::uint32_t> row = state_.buckets().NextRow(pass.first);
  for (; row && question.buckets_size() < kPageRows; row = state_.buckets().NextRow(*row + 1)) {
    question.add_buckets(*row);
  }
  // The answer may be to any of the repeats, so the page ends with the shortest one.
  const std::uint32_t end = row.value_or(static_cast<std::uint32_t>(state_.modulus()));
  pass.end = pass.question == 0 ? end : std::min(pass.end, end);
  if (pass.question == 0) pass.question = next_number_++;
  question.set_number(pass.question);
  question.set_asker_term(term_.value());
  question.set_level(state_.level());
  question.set_conflict(peer.conflict);
  out_.actions.emplace_back(Addressed(state_, term_, uid, std::move(message)));
  peer.ask_at = now_ + peer.retry.Next(random_);
}

void Comparison::OnAnswer(Peer& peer, const v1::Answer& answer) {
  peer.pass.question = 0;
  peer.retry.Reset();
  peer.ask_at = now_;
  if (answer.level() < state_.level()) return;  // The modulus has doubled since the question.
  if (!peer.compared) newest_topology_ = std::max(newest_topology_, answer.topology_version());
  peer.holds = std::any_of(answer.prepared().begin(), answer.prepared().end(),
                           [this](const v1::TransferId& id) { return IsForgotten(FromProto(id)); });
  if (Quarantine(peer, answer.level(), Judge(peer, answer))) return;
  if (ResetJournal(peer, answer)) return;
  peer.pass.first = peer.pass.end;
  if (!state_.buckets().NextRow(peer.pass.first)) EndPass(peer);
}

std::map<std::uint32_t, Epoch> Comparison::Judge(Peer& peer, const v1::Answer& answer) {
  std::map<std::uint32_t, Epoch> stale;
  for (const v1::BucketAnswer& theirs : answer.buckets()) {
    const std::uint32_t bucket = state_.BucketAt(RoutingValue(theirs.bucket()));
    const std::optional<bucket::Row> row = state_.FindRow(bucket);
    if (!row) continue;
    const Epoch own(theirs.marks().own());
    const bool served_there = Serves(theirs.row().status());
    const bool quarantined = row->status == bucket::RowStatus::kQuarantined;
    const bool tie =
        own == row->epoch && (served_there || theirs.row().status() == v1::BUCKET_QUARANTINED);
    JudgeTransfers(peer, bucket, *row, theirs);
    if (!quarantined && !bucket::IsReadable(row->status)) continue;
    if (own > row->epoch || tie) stale[bucket] = std::max(stale[bucket], own);
    // A copy that was served here outranks the peer's even after it has been quarantined.
    const bool outranks = own < (quarantined ? state_.FindMarks(bucket).own : row->epoch);
    if (served_there && (outranks || (quarantined && tie && row->own_seen == own))) {
      peer.pass.conflict = true;
    }
  }
  return stale;
}

void Comparison::JudgeTransfers(Peer& peer, std::uint32_t bucket, const bucket::Row& row,
                                const v1::BucketAnswer& theirs) {
  const v1::Marks& marks = theirs.marks();
  if (row.status == bucket::RowStatus::kReceiving && Epoch(marks.own()) >= row.epoch &&
      state_.incoming().at(row.transfer).prepared) {
    doubtful_.insert(row.transfer);
  }
  if (row.status == bucket::RowStatus::kSent && ShardUid(marks.left_to()) == state_.shard() &&
      Epoch(marks.left_epoch()) > row.epoch) {
    returned_.insert(row.transfer);
  }
  // An administrator can quarantine a held copy, which then belongs to no transfer.
  const bool set_aside =
      theirs.row().status() == v1::BUCKET_QUARANTINED && Epoch(theirs.row().epoch()) > row.epoch;
  if (set_aside || (theirs.prepared() && IsForgotten(FromProto(theirs.row().transfer())))) {
    peer.pass.held.emplace(state_.modulus(), bucket);
  }
}

void Comparison::ProposeFor(Peer& peer, v1::Control control) {
  peer.compared = false;
  peer.pass.proposal = next_number_++;
  out_.actions.emplace_back(Propose{peer.pass.proposal, std::move(control)});
}

// A bucket may have come and left in a lost part of the log. Its records then live on at the peer
// while their events are gone, and no row here shows it.
bool Comparison::ResetJournal(Peer& peer, const v1::Answer& answer) {
  if (!state_.journal().on() || bucket::HasHistory(state_, answer.arrival())) return false;
  v1::Control control;
  v1::JournalCursor& lost = *control.mutable_reset_journal()->mutable_lost_arrival();
  lost.set_shard(answer.shard());
  *lost.mutable_history() = answer.arrival();
  control.DiscardUnknownFields();
  if (state_.journal().HasResetFor(lost)) return false;
  ProposeFor(peer, std::move(control));
  return true;
}

bool Comparison::Quarantine(Peer& peer, std::uint32_t level,
                            const std::map<std::uint32_t, Epoch>& stale) {
  // The peer may have only a part of a row, and the rest may exist nowhere else. Transfers prevent
  // a rebase, so the row is then quarantined as a whole and divided later.
  if (!stale.empty() && level > state_.level()) {
    if (state_.outgoing().empty() && state_.incoming().empty()) {
      v1::Control control;
      control.mutable_rebase()->set_level(level);
      ProposeFor(peer, std::move(control));
      return true;
    }
    peer.pass.repeat = true;
  }
  for (const auto& [bucket, own] : stale) {
    const bucket::Row row = *state_.FindRow(bucket);
    if (row.status == bucket::RowStatus::kQuarantined) continue;
    v1::Control control;
    v1::Quarantine& quarantine = *control.mutable_quarantine();
    quarantine.set_bucket(bucket);
    quarantine.set_level(state_.level());
    quarantine.set_epoch(row.epoch.value());
    quarantine.set_own_seen(own.value());
    ProposeFor(peer, std::move(control));
  }
  return peer.pass.proposal != 0;
}

void Comparison::EndPass(Peer& peer) {
  Pass pass = std::exchange(peer.pass, {});
  peer.compared = true;
  peer.ended_at = now_;
  peer.held = std::move(pass.held);
  peer.conflict = pass.conflict;
  if (pass.repeat || peer.conflict || peer.holds || !peer.held.empty()) {
    peer.ask_at = now_ + peer.pause.Next(random_);
  } else {
    peer.ask_at = SteadyTime::max();
    peer.pause.Reset();
  }
}

// A copy can be complete only after this shard has logged SENDING.
bool Comparison::IsForgotten(const TransferId& id) const {
  if (id.source != state_.shard() || state_.FreezeAborted(id)) return false;
  const auto transfer = state_.outgoing().find(id);
  return transfer == state_.outgoing().end() || !transfer->second.sending_index;
}

void Comparison::Drive() {
  due_at_ = SteadyTime::max();
  if (now_ >= next_batch_at_) {
    next_batch_at_ = now_ + kBatchGap;
    questions_left_ = kQuestionsPerBatch;
  }
  for (auto& [uid, peer] : peers_) {
    if (peer.pass.proposal != 0) continue;
    if (now_ >= peer.ask_at && questions_left_ > 0) {
      --questions_left_;
      Ask(uid, peer);
    }
    due_at_ = std::min(due_at_, std::max(peer.ask_at, next_batch_at_));
  }
  const Status status = MaySend({});
  if (status.ok() || !state_.topology().complete()) {
    pending_since_ = SteadyTime::max();
    return alerts_.Reset(&out_);
  }
  pending_since_ = std::min(pending_since_, now_);
  if (now_ - pending_since_ >= kAlertAfter) {
    alerts_.Raise(AlertCode::kComparisonPending, "comparison", status.message(), &out_);
  } else {
    due_at_ = std::min(due_at_, pending_since_ + kAlertAfter);
  }
}

}  // namespace etalon::transfer
