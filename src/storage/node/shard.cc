#include "storage/node/shard.h"

#include <utility>

#include "common/check.h"
#include "proto/replies.h"
#include "storage/node/membership/stateless_start.h"

namespace etalon::storage {

Shard::Shard(const NodeResources& node)
    : node_(node),
      random_(node.env.random.Fork()),
      context_(node.env.clock, node.env.core, node.env.disk.readers(), node.env.log),
      scrubber_(node.env, node.options, node.stores, node.log, node.budget),
      replica_(node),
      gate_(node, replica_, [this] { return health_.Report(); }),
      checkpointer_(
          node.env.clock, node.env.log,
          {node.options.checkpoint_bytes,
           Checkpointer::StaggeredInterval(node.options.checkpoint_every, node.identity.member)},
          [&host = node.host](const Status& status) { host.Fatal(status); }),
      health_(node, replica_, gate_, checkpointer_, scrubber_),
      tables_(node, replica_, gate_.liveness(), checkpointer_),
      proposer_(node, replica_, gate_.liveness(), tables_, random_,
                [this](UnixTime time) { return calls_.functions().EarliestTime(time); }),
      calls_({context_, replica_, health_, proposer_}, *this, node.stats, random_.Fork(),
             node.options.max_request_ids,
             {.queued_bytes = node.options.max_queued_bytes,
              .checkpoint_bytes = node.options.checkpoint_bytes}),
      applier_(node, context_, replica_, gate_, checkpointer_, health_, tables_, proposer_, calls_,
               random_),
      snapshots_(
          {node.env, node.options, node.stores, node.log, node.host, replica_, gate_, applier_}) {}

Shard::~Shard() { node_.env.core.Cancel(tick_); }

Result<std::unique_ptr<Shard>> Shard::Open(const NodeResources& node, const Status& store_damage) {
  std::unique_ptr<Shard> shard(new Shard(node));
  ETALON_RETURN_IF_ERROR(shard->Start(store_damage));
  return shard;
}

Status Shard::Start(const Status& store_damage) {
  const v1::Topology& seed = node_.options.seed_topology;
  if (seed.version() != 0) peers().SetTopology(seed, &node_.env.net);
  if (const Status loaded = store_damage.ok() ? LoadState() : store_damage; !loaded.ok()) {
    if (!MayStartWithoutState(loaded, node_)) return loaded;
    replica_.SetHalt(loaded);
  }
  ETALON_RETURN_IF_ERROR(tables_.Open());
  health_.CheckDisk();
  ETALON_RETURN_IF_ERROR(replica_.OpenRaft(*this));
  Tick(node_.Now());
  return OkStatus();
}

Status Shard::LoadState() {
  store::Store* current = node_.stores.Current();
  if (current == nullptr) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(auto loaded, bucket::StateMachine::Load(*current, applier_));
  ETALON_RETURN_IF_ERROR(gate_.LoadFence(*loaded));
  return applier_.StartEngine(*current, std::move(loaded));
}

void Shard::Tick(SteadyTime due) {
  const SteadyTime next = node_.Now() + node_.options.tick;
  tick_ = node_.env.core.PostAt(next, [this, next] { Tick(next); });
  budget_driver_.OnTick(due, replica_.leader());
  proposer_.clock().OnTick();
  salvage_.source().OnTick();
  scrubber_.OnTick();
  if (health_.disk().MeasurementDue(node_.Now())) health_.CheckDisk();
  snapshots_.OnTick(Staleness() < PeerLiveness::kAliveFor, !health_.disk().CheckLocal().ok());
  tables_.OnTick(replica_.raft().NeededAfter(), health_.disk().LogBudget().snapshot,
                 budget_driver_.serves_calls());
  if (!formed()) {
    if (health_.ShouldLoadAgain()) node_.host.Fatal(RestartToLoadAgain(replica_.Stuck()));
    return;
  }
  health_.ObserveStore();
  proposer_.CorrectTime();
  calls_.OnTick();
  log_trimmer_.OnTick();
  applier_.OnTick();
  PaceMoves();
  ObserveMembers();
  health_.ApplyDiskPolicy();
  checkpointer_.BeginIfDue(state().applied_index());
}

void Shard::PaceMoves() {
  BackgroundBudget& budget = node_.budget;
  const bool moving = !state().outgoing().empty() || !state().incoming().empty();
  if (moving) budget.OnMoving();
  resharding().SetBudget(budget.rate(), budget.AfterProbe(node_.Now()));
  replica_.raft().BatchAppends(moving && budget.rate() != 0 && !state().settings().full_speed());
}

void Shard::ObserveMembers() {
  if (!is_leader()) return;
  const bool compared = resharding().comparison().Settled().ok();
  gate_.link().SetComparedShards(compared ? transfer::DigestOfShards(state().topology()) : 0);
  gate_.ObserveMembers();
}

// ---- requests ----------------------------------------------------------------------------------

void Shard::OnRaft(const NodeName& from, const v1::RaftMessage& message) {
  if (!gate_.Admit(from, message)) return;
  if (!tables_.MayStep(from, message.payload(), replica_.raft().status())) return;
  const bool from_leader = gate_.Step(message);
  const MemberId sender(message.from());
  snapshots_.OnMemberApplied(sender, LogIndex(message.applied_index()));
  snapshots_.OnPayload(sender, from_leader, message.payload());
}

void Shard::Checkpoint(ControlDone done) {
  if (!formed())
    return done(FailedPrecondition(Reason::kUnformed, "there is nothing to checkpoint"));
  checkpointer_.Begin(state().applied_index(), std::move(done));
}

void Shard::ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) {
  replica_.ReadBarrier(deadline, std::move(done));
}

// ---- consensus::Replica::Owner -----------------------------------------------------------------

Status Shard::Apply(std::span<const consensus::Entry> entries,
                    const consensus::MembersChange* change) {
  return applier_.Apply(entries, change);
}

bool Shard::ReadyToApply(std::span<const consensus::Entry> entries, UniqueFunction<void()> resume) {
  return applier_.ReadyToApply(entries, std::move(resume));
}

std::size_t Shard::GroupSize(std::span<const consensus::Entry> entries) {
  return IngestOrder::GroupSize(entries);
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
    calls_.OnLeadershipLost();
    applier_.OnLeadershipLost();
  }
  if (new_reign && formed()) {
    proposer_.clock().OnBecameLeader(state().log_time());
    gate_.link().liveness().OnBecameLeader(node_.Now());
  }
  if ((new_reign || lost) && formed()) {
    resharding().OnRole({leads, status.term, leads ? gate_.link().InheritComparedShards() : 0});
  }
}

SendResult Shard::SendToMember(MemberId to, Lane lane, std::string bytes) {
  return gate_.SendToMember(to, lane, std::move(bytes));
}

std::unique_ptr<consensus::SnapshotSource> Shard::StartSnapshot(MemberId to,
                                                                consensus::Snapshot* meta) {
  return snapshots_.StartSnapshot(to, formed() && tables_.order().AllVisible(), meta);
}

std::unique_ptr<consensus::SnapshotSink> Shard::StartRestore(const consensus::Snapshot& meta) {
  return snapshots_.StartRestore(meta);
}

void Shard::OnRestored(const consensus::Snapshot& meta,
                       std::unique_ptr<consensus::SnapshotSink> sink) {
  store::Store* fresh = node_.stores.Fresh();
  ETALON_CHECK(fresh != nullptr, "a finished snapshot has its generation");
  std::unique_ptr<bucket::StateMachine> loaded = snapshots_.OnRestored();
  sink.reset();
  if (formed()) resharding().OnRole({false, replica_.term()});
  if (Status s = applier_.StartEngine(*fresh, std::move(loaded)); !s.ok())
    return node_.host.Fatal(s.Annotate("loading a received snapshot"));
  ETALON_CHECK(state().applied_index() == meta.index,
               "a snapshot holds the state it was named for");
  node_.stores.Activate(meta.name, tasks_.Bind([this](const Status& status) {
    if (!status.ok()) node_.host.Fatal(status.Annotate("activating a received snapshot"));
  }));
}

// ---- CallHost ----------------------------------------------------------------------------------

std::vector<ShardUid> Shard::ComparedShards() const { return resharding().comparison().Compared(); }

void Shard::Reply(const CallTicket& ticket, const Status& outcome, std::string result) {
  const Status status = outcome.code() == Code::kDataLoss ? health_.ForCaller(outcome) : outcome;
  if (ticket.sink) {
    if (auto& sink = *ticket.sink) std::exchange(sink, nullptr)(status, std::move(result));
    return;
  }
  std::string reply = EncodeReply(ticket.id, status, result);
  ticket.timer.AddTo(&reply, context_.Now());
  node_.host.SendReply(ticket.from, std::move(reply));
}

void Shard::OnRefsReleased() {
  context_.Later([this] { resharding().OnRefsReleased(); });
}

// ---- observation -------------------------------------------------------------------------------

bool Shard::Quiet() const { return calls_.idle() && proposer_.idle() && !replica_.handing_over(); }

AlertFacts Shard::Facts() const {
  AlertFacts f = health_.Facts();
  scrubber_.AddAlerts(&f);
  if (!f.formed) return f;
  resharding().AddAlerts(&f);
  for (const std::string& limit : calls_.RejectingLimits())
    f.Report(AlertCode::kWritesRejected, limit);
  f.Report(AlertCode::kJournalTruncated, applier_.journal_trimmer().DescribeTruncation());
  f.Report(AlertCode::kClockSkew, proposer_.DescribeSkew());
  f.Report(AlertCode::kSnapshotBlocked, snapshots_.Blocked());
  f.Report(AlertCode::kSnapshotBlocked, tables_.Blocked());
  return f;
}

}  // namespace etalon::storage
