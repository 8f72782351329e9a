#include "storage/node/resharding.h"

#include <memory>
#include <utility>

#include "engine/transfer/chunks.h"
#include "engine/transfer/peers.h"
#include "proto/wire.h"

namespace etalon::storage {

namespace {

// Chunks do not count: the target's next leader requests them itself, and they are too large to be
// sent to each replica in turn.
bool ExpectsResponse(const v1::TransferMessage& message) {
  return message.has_reserve() || message.has_start() || message.has_activate() ||
         message.has_question();
}
bool ExpectsResponse(const v1::BalanceMessage& message) {
  return message.has_query() || message.has_order();
}

// Only leaders send transfer and balance messages, apart from NotLeader.
template <class Message>
void LearnLeader(const NodeName& from, const Message& message, Peers& peers) {
  const ShardUid peer(message.from_shard());
  if (message.has_not_leader()) {
    peers.LeaderHint(peer, message.not_leader().leader(), Term(message.not_leader().term()));
  } else {
    peers.LeaderSeen(peer, from, Term(message.from_term()));
  }
}

template <class Message>
Message NotLeaderResponse(const Message& request, const Hint& hint) {
  Message response;
  response.set_from_shard(request.to_shard());
  response.set_from_term(hint.term->value());
  response.set_to_shard(request.from_shard());
  response.mutable_not_leader()->set_leader(hint.leader);
  response.mutable_not_leader()->set_term(hint.term->value());
  return response;
}

v1::NodeMessage Envelope(v1::TransferMessage message) {
  v1::NodeMessage envelope;
  *envelope.mutable_transfer() = std::move(message);
  return envelope;
}
v1::NodeMessage Envelope(v1::BalanceMessage message) {
  v1::NodeMessage envelope;
  *envelope.mutable_balance() = std::move(message);
  return envelope;
}

}  // namespace

Resharding::Resharding(const transfer::Driver::Context& context, const ReplicaParts& parts,
                       Owner& owner, transfer::RefCounter& refs, Peers& peers, Stats& stats,
                       Random& random, const transfer::SourceOptions& options, ShardTables* tables)
    : clock_(context.clock),
      state_(context.state),
      store_(context.store),
      replica_(parts.replica),
      admission_(parts.admission),
      proposer_(parts.proposer),
      owner_(owner),
      peers_(peers),
      stats_(stats),
      log_(parts.context.Log()),
      tables_(tables),
      transfers_(context, *this, refs, random, options),
      balance_(transfers_, *this, random) {}

void Resharding::OnRole(const transfer::RoleChanged& role) {
  // Freezes and moves exist only on a leader, and any role change ends its term.
  freezes_.clear();
  for (auto& [order, done] : std::exchange(moves_, {})) done(replica_.NotLeader());
  transfers_.OnRole(role);
  balance_.OnRole(role);
}

void Resharding::OnApplied() {
  transfers_.OnApplied();
  balance_.OnApplied();
}

template <class Message>
bool Resharding::Admit(const NodeName& from, const Message& message) {
  if (message.to_shard() != state_.shard().value()) return false;
  const ShardUid peer(message.from_shard());
  // A shard that was given up may come back with its old buckets.
  if (peers_.IsImpostor(from, peer) || transfer::IsRemoved(state_.topology(), peer)) {
    stats_.Count("stranger_messages");
    return false;
  }
  LearnLeader(from, message, peers_);
  const Term known = peers_.TermOf(peer);
  if (IsLeader() && Term(message.from_term()) < known && !message.has_not_leader() &&
      message.body_case() != Message::BODY_NOT_SET) {
    v1::TransferMessage notice =
        transfer::Addressed(state_, state_.applied_term(), peer, {}).message;
    notice.set_to_term(known.value());
    owner_.Send(from, Lane::kControl, Envelope(std::move(notice)));
  }
  return true;
}

void Resharding::OnTransfer(const NodeName& from, v1::TransferMessage message) {
  if (!Admit(from, message)) return;
  if (message.to_term() != 0) return owner_.OnTermSeen(Term(message.to_term()));
  if (!IsLeader()) {
    if (message.body_case() == v1::TransferMessage::kNotLeader) return;
    return owner_.Send(from, Lane::kControl,
                       Envelope(NotLeaderResponse(message, replica_.NotLeader().hint())));
  }
  // The replicas that a forced recovery left behind can still confirm a leader among themselves.
  if (message.has_answer() &&
      Term(message.from_term()) < peers_.TermOf(ShardUid(message.from_shard()))) {
    return;
  }
  if (message.has_chunk()) {
    // Chunks are subject to backpressure like client writes. The source sends a dropped one again.
    // The last one may use the disk reserve, because all the others would be lost without it.
    const Status status =
        message.chunk().chunk().last() ? store_.Health() : admission_.WritesAllowed();
    if (status.code() == Code::kResourceExhausted) return;
    stats_.Count("transfers_in_bytes", message.chunk().chunk().payload().size());
  }
  if (tables_ != nullptr) {
    if (message.chunk().chunk().table()) return tables_->Stage(from, std::move(message));
    tables_->OnRecords(message.chunk().chunk());
  }
  transfers_.OnMessage(std::move(message));
}

void Resharding::OnBalance(const NodeName& from, const v1::BalanceMessage& message) {
  if (!Admit(from, message)) return;
  if (message.has_not_leader()) return;
  if (IsLeader()) return balance_.OnMessage(message);
  owner_.Send(from, Lane::kControl,
              Envelope(NotLeaderResponse(message, replica_.NotLeader().hint())));
}

void Resharding::OnSuspicion(const v1::Suspicion& suspicion) {
  const ShardUid peer(suspicion.peer());
  if (!IsLeader() || !transfer::IsKnown(state_.topology(), peer)) return;
  transfers_.OnSuspicion({peer});
}

void Resharding::StartMove(const v1::SendRequest& request, MoveDone done) {
  if (!IsLeader()) return done(replica_.NotLeader());
  if (request.level() != state_.level()) {
    return done(InvalidArgument("bucket " + std::to_string(request.bucket()) +
                                " was given at level " + std::to_string(request.level()) +
                                ", but the shard is at level " + std::to_string(state_.level())));
  }
  transfer::StartTransfer order;
  order.order = next_order_++;
  order.target = ShardUid(request.target());
  order.level = state_.level();
  order.buckets = {request.bucket()};
  moves_[order.order] = std::move(done);
  transfers_.ToSource(std::move(order));
}

void Resharding::OnOrderOpened(const transfer::OrderOpened& opened) {
  if (balance::IsOwnOrder(opened.order)) return balance_.OnOrderProgress(opened);
  AnswerMove(opened.order, opened.id);
}

void Resharding::OnOrderFinished(const transfer::OrderFinished& finished) {
  if (balance::IsOwnOrder(finished.order)) return balance_.OnOrderProgress(finished);
  if (finished.status.ok()) return AnswerMove(finished.order, finished.id);
  const bool deposed = finished.status.reason() == Reason::kNonMaster;
  AnswerMove(finished.order, deposed ? replica_.NotLeader() : finished.status);
}

void Resharding::AnswerMove(transfer::OrderId order, Result<TransferId> result) {
  if (auto move = moves_.extract(order)) move.mapped()(std::move(result));
}

void Resharding::ProposeControl(v1::Control control,
                                UniqueFunction<void(transfer::Proposed)> done) {
  struct Proposal {
    UniqueFunction<void(transfer::Proposed)> done;
    Proposer::Position position;
  };
  const auto proposal = std::make_shared<Proposal>(Proposal{std::move(done), {}});
  const v1::TransferStep::Kind step = control.step().kind();
  const std::uint64_t removed_bytes =
      step == v1::TransferStep::REMOVE ? StoredBytesOf(FromProto(control.step().id())) : 0;
  const auto position =
      proposer_.Append(std::move(control), [this, proposal, step, removed_bytes](Status status) {
        if (status.reason() == Reason::kOutcomeUnknown) return;
        if (status.ok()) CountStep(step, removed_bytes);
        const bool applied = status.reason() != Reason::kNonMaster;
        proposal->done(
            {0, applied, std::move(status), proposal->position.index, proposal->position.term});
      });
  if (!position.ok()) return proposal->done({0, false, position.status(), {}, {}});
  proposal->position = *position;
}

// A transfer that is rejected before it is opened is not counted.
void Resharding::CountStep(v1::TransferStep::Kind kind, std::uint64_t removed_bytes) {
  if (kind == v1::TransferStep::SOURCE_GARBAGE) stats_.Count("transfers_out_done");
  if (kind == v1::TransferStep::ABORT) stats_.Count("transfers_out_aborted");
  if (kind == v1::TransferStep::ACTIVATE) stats_.Count("transfers_in_done");
  if (kind == v1::TransferStep::TARGET_GARBAGE) stats_.Count("transfers_in_aborted");
  if (kind == v1::TransferStep::REMOVE) stats_.Count("gc_bytes", removed_bytes);
}

std::uint64_t Resharding::StoredBytesOf(const TransferId& id) const {
  std::uint64_t bytes = 0;
  const auto add = [&](const auto& transfers) {
    const auto x = transfers.find(id);
    if (x == transfers.end()) return;
    for (const store::KeyRange& range : transfer::RangesOf(
             x->second.level, transfer::Numbers(x->second.set), state_.bucket_count())) {
      bytes += store_.ApproximateBytes(range.begin, range.end);
    }
  };
  add(state_.outgoing());
  add(state_.incoming());
  return bytes;
}

// A message for a shard that the topology does not list yet is dropped. The machines retry.
void Resharding::OnSend(transfer::Send send) {
  const auto name = peers_.LeaderOf(send.to, clock_.Now(), ExpectsResponse(send.message));
  if (!name) return;
  if (tables_ != nullptr && send.message.has_progress()) {
    return tables_->SendProgress(*name, std::move(send.message));
  }
  if (tables_ != nullptr && send.message.has_chunk()) {
    tables_->OnRecords(send.message.chunk().chunk());
    send.message.mutable_chunk()->set_rarely_read(tables_->rarely_read());
  }
  if (send.message.has_chunk())
    stats_.Count("transfers_out_bytes", send.message.chunk().chunk().payload().size());
  owner_.Send(*name, send.lane, Envelope(std::move(send.message)));
}

void Resharding::OnBalanceSend(const balance::Send& send) {
  const auto name = peers_.LeaderOf(send.to, clock_.Now(), ExpectsResponse(send.message));
  if (name) owner_.Send(*name, Lane::kControl, Envelope(send.message));
}

void Resharding::OnHoldWrites(const transfer::HoldWrites& hold) {
  for (const std::uint32_t bucket : hold.buckets) owner_.StartHold(bucket);
  freezes_[hold.id] = {hold.buckets, clock_.Now()};
}

void Resharding::OnReleaseWrites(const transfer::ReleaseWrites& release) {
  const auto freeze = freezes_.extract(release.id);
  if (!freeze) return;
  stats_.freeze_seconds.Add(clock_.Now() - freeze.mapped().since);
  for (const std::uint32_t bucket : freeze.mapped().buckets) owner_.EndHold(bucket);
}

void Resharding::OnPauseWrites(const transfer::PauseWrites& pause) {
  if (freezes_.contains(pause.id)) return;
  for (const std::uint32_t bucket : pause.buckets) {
    pause.paused ? owner_.StartHold(bucket) : owner_.EndHold(bucket);
  }
}

void Resharding::OnAlert(const transfer::Alert& alert) {
  const auto key = std::pair(alert.code, alert.key);
  if (alert.raised) {
    alerts_[key] = alert.text;
    log_.Warning("alert",
                 {{"code", AlertName(alert.code)}, {"about", alert.key}, {"text", alert.text}});
  } else {
    alerts_.erase(key);
  }
}

bool Resharding::NeedsDecision(const TransferId& id) const {
  const auto raised = [&](AlertCode code) { return alerts_.count({code, ToString(id)}) != 0; };
  return raised(AlertCode::kLostBuckets) || raised(AlertCode::kHeldTransfer);
}

void Resharding::AddAlerts(AlertFacts* facts) const {
  for (const auto& [key, text] : alerts_) facts->Report(key.first, text);
}

}  // namespace etalon::storage
