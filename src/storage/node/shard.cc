#include "storage/node/shard.h"

#include <utility>

#include "common/check.h"
#include "proto/replies.h"

namespace etalon::storage {

namespace {

Status OutcomeUnknown() {
  return Unavailable(
      Reason::kOutcomeUnknown,
      "leadership was lost before the outcome was known: the write may or may not be applied");
}

}  // namespace

Shard::Shard(const NodeResources& node)
    : node_(node),
      random_(node.env.random.Fork()),
      checkpointer_(
          node.env.clock, node.env.log,
          {node.options.checkpoint_bytes,
           Checkpointer::StaggeredInterval(node.options.checkpoint_every, node.identity.member)},
          [&host = node.host](const Status& status) { host.Fatal(status); }),
      feed_(node, replica_),

      snapshots_(
          {node.env, node.options, node.stores, node.log, node.host, replica_, gate_, *this}) {}

Shard::~Shard() { node_.env.core.Cancel(tick_); }

Result<std::unique_ptr<Shard>> Shard::Open(const NodeResources& node) {
  std::unique_ptr<Shard> shard(new Shard(node));
  const NodeOptions& options = node.options;
  shard->calls_ = std::make_unique<Calls>(shard->parts_, static_cast<CallHost&>(*shard), node.stats,
                                          shard->random_.Fork(), options.max_request_ids,
                                          CallLimits{.queued_bytes = options.max_queued_bytes,
                                                     .checkpoint_bytes = options.checkpoint_bytes});
  if (options.seed_topology.version() != 0)
    shard->replica_.peers().SetTopology(options.seed_topology, &node.env.net);
  if (store::Store* store = node.stores.Current()) {
    ETALON_ASSIGN_OR_RETURN(auto state, bucket::StateMachine::Load(*store, *shard));
    ETALON_RETURN_IF_ERROR(shard->gate_.LoadFence(*state));
    ETALON_RETURN_IF_ERROR(shard->StartEngine(*store, std::move(state)));
  }
  ETALON_RETURN_IF_ERROR(shard->tables_.Open());
  shard->health_.CheckDisk();
  ETALON_RETURN_IF_ERROR(shard->replica_.OpenRaft(*shard));
  shard->Tick();
  return shard;
}

Status Shard::StartEngine(store::Store& store, std::unique_ptr<bucket::StateMachine> loaded) {
  ETALON_RETURN_IF_ERROR(replica_.CheckIsOurs(*loaded));
  resharding_ = std::make_unique<Resharding>(
      transfer::Driver::Context{node_.env.clock, node_.env.core, *loaded, store,
                                node_.env.disk.readers()},
      parts_, static_cast<Resharding::Owner&>(*this), calls_->functions(), replica_.peers(),
      node_.stats, random_, node_.options.transfers, &tables_);
  replica_.SetState(store, std::move(loaded));
  checkpointer_.SetStore(store, state().applied_index());
  return tables_.SetStore(state(), store);
}

// ---- consensus::Replica::Owner ------------------------------------------------------------------

Status Shard::Apply(std::span<const consensus::Entry> entries,
                    const consensus::MembersChange* change) {
  auto outcomes = replica_.Apply(entries, change);
  if (!outcomes.ok()) {
    const Status& why = outcomes.status();
    if (why.code() == Code::kResourceExhausted) {
      health_.CheckDisk();
      return why;
    }
    node_.host.Fatal(why.Annotate("applying the log"));
    return why;
  }
  for (const consensus::Entry& entry : entries) checkpointer_.OnApplied(entry.data.size());
  // A table is much cheaper to replay than entries of its size.
  checkpointer_.OnApplied(tables_.order().OnApplied(entries) / 16);
  for (bucket::EntryOutcome& outcome : *outcomes) Complete(std::move(outcome));
  calls_->OnApplied();
  gate_.link().OnApplied(state().applied_index());
  if (replica_.elected()) resharding().OnApplied();
  feed_.Flush();
  checkpointer_.BeginIfDue(state().applied_index());
  return OkStatus();
}

void Shard::Complete(bucket::EntryOutcome outcome) {
  auto pending = proposer_.Take(outcome.index);
  if (!pending) return;
  if (pending->term != outcome.term) return Lose(std::move(*pending), NotLeader());
  for (std::size_t i = 0; i < pending->calls.size(); ++i) {
    calls_->OnOutcome(std::move(pending->calls[i]), std::move(outcome.calls[i]));
  }
  if (pending->control) pending->control(outcome.control.value_or(OkStatus()));
}

void Shard::Lose(Proposals::Pending pending, const Status& status) {
  for (CallTicket& ticket : pending.calls) calls_->OnLost(std::move(ticket), status);
  if (pending.control) pending.control(status);
}

bool Shard::ReadyToApply(std::span<const consensus::Entry> entries, UniqueFunction<void()> resume) {
  if (tables_.order().Delay(entries, resume)) return false;
  return calls_->ReadyToApply(entries, std::move(resume));
}

void Shard::OnRole(const consensus::RaftStatus& status) {
  const bool led = replica_.elected();
  const bool leads = status.role == consensus::Role::kLeader;
  const bool new_reign = leads && (!led || status.term != replica_.term());
  const bool lost = led && (!leads || status.term != replica_.term());
  if (status.leader != replica_.leader() || status.term != replica_.term()) {
    gate_.link().OnLeaderContact();
    node_.env.log.Info("role", {{"leads", leads ? 1 : 0},
                                {"term", status.term.value()},
                                {"leader", ToHex(status.leader.value())}});
  }
  replica_.OnRole(status);
  if (lost) {
    calls_->OnLeadershipLost();
    sweeper_.OnLeadershipLost();
    for (auto& [index, pending] : proposer_.TakeAll()) Lose(std::move(pending), OutcomeUnknown());
    feed_.Close(NotLeader());
  }
  if (new_reign && formed()) {
    proposer_.clock().OnBecameLeader(state().log_time());
    gate_.link().liveness().OnBecameLeader(Now());
  }
  if ((new_reign || lost) && formed()) {
    resharding().OnRole({leads, status.term, leads ? gate_.link().InheritComparedShards() : 0});
  }
}

void Shard::Send(const NodeName& to, Lane lane, v1::NodeMessage message) {
  node_.host.Send(to, lane, std::move(message));
}

void Shard::OnRaft(const NodeName& from, const v1::RaftMessage& message) {
  if (!gate_.Admit(from, message)) return;
  if (!tables_.MayStep(from, message.payload(), replica_.raft().status())) return;
  const bool from_leader = gate_.Step(message);
  const MemberId sender(message.from());
  snapshots_.OnMemberApplied(sender, LogIndex(message.applied_index()));
  snapshots_.OnPayload(sender, from_leader, message.payload());
}

std::unique_ptr<consensus::SnapshotSource> Shard::StartSnapshot(MemberId to,
                                                                consensus::Snapshot* meta) {
  return snapshots_.StartSnapshot(to, formed() && tables_.order().AllVisible(), meta);
}

void Shard::OnRestored(const consensus::Snapshot& meta,
                       std::unique_ptr<consensus::SnapshotSink> sink) {
  store::Store* fresh = node_.stores.Fresh();
  ETALON_CHECK(fresh != nullptr, "a finished snapshot has its generation");
  std::unique_ptr<bucket::StateMachine> loaded = snapshots_.OnRestored();
  sink.reset();
  if (formed()) resharding().OnRole({false, replica_.term()});
  if (Status s = StartEngine(*fresh, std::move(loaded)); !s.ok())
    return node_.host.Fatal(s.Annotate("loading a received snapshot"));
  ETALON_CHECK(state().applied_index() == meta.index,
               "a snapshot holds the state it was named for");
  node_.stores.Activate(meta.name, tasks_.Bind([this](const Status& status) {
    if (!status.ok()) node_.host.Fatal(status.Annotate("activating a received snapshot"));
  }));
}

// ---- bucket::Observer ---------------------------------------------------------------------------

void Shard::OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row) {
  feed_.publisher().OnRow(bucket);
  calls_->OnRow(bucket, row);
  sweeper_.OnRow(bucket, row);
}
void Shard::OnRebase(std::uint8_t) {
  feed_.publisher().OnRebase();
  calls_->OnRebase();
}
void Shard::OnOpened(const bucket::Outgoing& transfer) {
  if (replica_.elected()) resharding().OnOpened(transfer);
}
void Shard::OnDataKey(std::uint32_t bucket, std::string_view store_key) {
  if (replica_.elected()) resharding().OnDataKey(bucket, store_key);
}
void Shard::OnDataRange(std::uint32_t bucket, const store::KeyRange& range) {
  if (replica_.elected()) resharding().OnDataRange(bucket, range);
}
void Shard::OnTopology() { replica_.peers().SetTopology(state().topology(), &node_.env.net); }

// ---- calls, feed, ticks -------------------------------------------------------------------------

void Shard::Reply(const CallTicket& ticket, const Status& outcome, std::string result) {
  // What this disk has lost others have: it is no answer. The process is about to end.
  const Status status =
      outcome.code() == Code::kDataLoss
          ? Unavailable(Reason::kStorageIsDisabled,
                        "replica " + node_.identity.replica + " can no longer read its disk")
          : outcome;
  if (ticket.sink) {
    if (auto& sink = *ticket.sink) std::exchange(sink, nullptr)(status, std::move(result));
    return;
  }
  node_.host.SendReply(ticket.from, EncodeReply(ticket.id, status, result));
}

void Shard::Tick() {
  tick_ = node_.env.core.PostAt(Now() + node_.options.tick, [this] { Tick(); });
  proposer_.clock().OnTick();
  if (health_.disk().MeasurementDue(Now())) health_.CheckDisk();
  snapshots_.OnTick(Staleness() < PeerLiveness::kAliveFor, !health_.disk().CheckLocal().ok());
  tables_.OnTick(replica_.raft().NeededAfter(), health_.disk().LogBudget().snapshot);
  replica_.raft().BatchAppends(tables_.MovesUnderLoad());
  if (!formed()) return;
  if (Status health = store().Health(); health.code() == Code::kDataLoss)
    return node_.host.Fatal(health);
  calls_->OnTick();
  sweeper_.OnTick();
  resharding().MeasureBuckets();
  feed_.Flush();
  ObserveMembers();
  health_.ApplyDiskPolicy();
  checkpointer_.BeginIfDue(state().applied_index());
}

void Shard::ObserveMembers() {
  if (!is_leader()) return;
  const bool compared = resharding().comparison().Settled().ok();
  gate_.link().SetComparedShards(compared ? transfer::DigestOfShards(state().topology()) : 0);
  gate_.ObserveMembers();
}

void Shard::Checkpoint(ControlDone done) {
  if (!formed())
    return done(FailedPrecondition(Reason::kUnformed, "there is nothing to checkpoint"));
  checkpointer_.Begin(state().applied_index(), std::move(done));
}

// ---- observation --------------------------------------------------------------------------------

bool Shard::Quiet() const { return calls_->idle() && proposer_.idle() && !replica_.handing_over(); }

AlertFacts Shard::Facts() const {
  AlertFacts f = health_.Facts();
  if (!f.formed) return f;
  resharding().AddAlerts(&f);
  f.write_limits = calls_->RejectingLimits();
  f.clock_skew = proposer_.DescribeSkew();
  f.snapshot_blocked = snapshots_.Blocked();
  return f;
}

}  // namespace etalon::storage
