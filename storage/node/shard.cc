#include "storage/node/shard.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "engine/store/keys.h"
#include "proto/elements.h"
#include "proto/replies.h"
#include "proto/wire.h"
#include "storage/node/snapshot_io.h"

namespace etalon::storage {

namespace {

consensus::Members MembersOf(const std::vector<v1::MemberInfo>& infos) {
  consensus::Members out;
  for (const auto& info : infos)
    (info.learner() ? out.learners : out.voters).push_back(MemberId(info.member()));
  std::sort(out.voters.begin(), out.voters.end());
  std::sort(out.learners.begin(), out.learners.end());
  return out;
}

// The members after a change, with their names: known ones keep theirs, the new one's came with the
// change.
std::vector<v1::MemberInfo> Named(const consensus::MembersChange& change,
                                  const std::vector<v1::MemberInfo>& before) {
  std::vector<v1::MemberInfo> out;
  const auto add = [&](MemberId member, bool learner) {
    v1::MemberInfo info;
    info.set_member(member.value());
    info.set_learner(learner);
    info.set_name(change.context);
    for (const auto& old : before) {
      if (old.member() == member.value()) info.set_name(old.name());
    }
    out.push_back(std::move(info));
  };
  for (MemberId m : change.members.voters) add(m, false);
  for (MemberId m : change.members.learners) add(m, true);
  return out;
}

Status OutcomeUnknown() {
  return Unavailable(
      Reason::kOutcomeUnknown,
      "leadership was lost before the outcome was known: the write may or may not be applied");
}

}  // namespace

Shard::Shard(Env& env, const NodeOptions& options, const Identity& identity,
             store::StoreSet& stores, log::SegmentedLog& log, Stats& stats, Host& host)
    : env_(env),
      options_(options),
      identity_(identity),
      stores_(stores),
      log_(log),
      stats_(stats),
      host_(host),
      random_(env.random.Fork()),
      disk_(options.reserve_bytes, liveness_, env.log),
      checkpointer_(env.clock, env.log, {options.checkpoint_bytes, options.checkpoint_every},
                    [&host](const Status& status) { host.Fatal(status); }) {}

Shard::~Shard() { env_.core.Cancel(tick_); }

Result<std::unique_ptr<Shard>> Shard::Open(Env& env, const NodeOptions& options,
                                           const Identity& identity, store::StoreSet& stores,
                                           log::SegmentedLog& log, Stats& stats, Host& host) {
  std::unique_ptr<Shard> shard(new Shard(env, options, identity, stores, log, stats, host));
  shard->calls_ = std::make_unique<Calls>(static_cast<CallHost&>(*shard), stats,
                                          shard->random_.Fork(), options.max_request_ids);
  if (options.seed_topology.version() != 0)
    shard->peers_.SetTopology(options.seed_topology, &env.net);
  if (stores.Current() != nullptr) ETALON_RETURN_IF_ERROR(shard->LoadEngine(*stores.Current()));
  shard->heard_leader_ = shard->started_ = env.clock.Now();
  shard->CheckDisk();
  consensus::Replica::Options raft = options.raft;
  raft.self = identity.member;
  ETALON_ASSIGN_OR_RETURN(shard->replica_, consensus::Replica::Open(raft, env, log, *shard));
  shard->Tick();
  return shard;
}

Status Shard::LoadEngine(store::Store& store) {
  auto engine = std::make_unique<Engine>();
  engine->store = &store;
  ETALON_ASSIGN_OR_RETURN(engine->state, bucket::StateMachine::Load(store, *this));
  if (engine->state->collection() != identity_.collection ||
      engine->state->shard() != identity_.shard) {
    return FailedPrecondition(Reason::kForeignDisk, "the data on this disk belongs to shard " +
                                                        ToHex(engine->state->shard().value()) +
                                                        " of collection " +
                                                        ToHex(engine->state->collection().value()) +
                                                        ". Nothing was modified");
  }
  engine->resharding = std::make_unique<Resharding>(
      transfer::Driver::Context{env_.clock, env_.core, *engine->state, store},
      static_cast<Resharding::Replica&>(*this), peers_, stats_, env_.log, random_,
      options_.transfers);
  engine_ = std::move(engine);
  checkpointer_.SetStore(store, state().applied_index());
  peers_.SetMembers(state().members());
  if (state().topology().version() != 0) peers_.SetTopology(state().topology(), &env_.net);
  return OkStatus();
}

void Shard::Post(UniqueFunction<void()> task) {
  env_.core.Post([alive = std::weak_ptr<bool>(alive_), task = std::move(task)]() mutable {
    if (!alive.expired()) task();
  });
}

bool Shard::is_leader() const {
  return formed() && !apply_failed_ && raft_.role == consensus::Role::kLeader &&
         state().applied_term() == raft_.term;
}

NodeName Shard::leader_name() const { return peers_.NameOf(raft_.leader).value_or(""); }

Duration Shard::since_leader() const {
  return raft_.role == consensus::Role::kLeader ? Duration::zero() : Now() - heard_leader_;
}
Duration Shard::lag() const {
  return raft_.role == consensus::Role::kLeader ? Duration::zero()
                                                : Now() - freshness_.level_at().value_or(started_);
}
std::uint64_t Shard::lag_entries() const {
  const std::uint64_t committed = freshness_.heard().value();
  return committed - std::min(committed, state().applied_index().value());
}
Duration Shard::Staleness() const {
  if (is_leader() && replica_->HasLease()) return Duration::zero();
  const auto level_at = freshness_.level_at();
  return level_at ? Now() - *level_at : Duration::max();
}

Status Shard::NotLeader() const {
  Hint hint;
  hint.term = raft_.term;
  if (!handing_over_ && raft_.role != consensus::Role::kLeader) hint.leader = leader_name();
  return Unavailable(Reason::kNonMaster,
                     hint.leader.empty()
                         ? "this replica is not the leader, and no leader is known"
                         : "this replica is not the leader; the leader is " + hint.leader,
                     std::move(hint));
}

Status Shard::MajorityIsLost() const {
  if (raft_.leader) {
    const NodeName leader = leader_name();
    return FailedPrecondition(Reason::kNone, "this shard has a leader (" +
                                                 (leader.empty() ? "name unknown" : leader) +
                                                 "): there is nothing to recover");
  }
  return liveness_.CheckMajorityLost(state().members(), identity_.member, Now());
}

Status Shard::CheckMembersSupport(std::uint32_t format) const {
  ETALON_RETURN_IF_ERROR(bucket::CheckSupported(format, options_.max_format, identity_.replica));
  for (const v1::MemberInfo& info : state().members()) {
    const MemberId member(info.member());
    if (member == identity_.member) continue;
    if (!liveness_.IsAlive(member, Now())) {
      return Unavailable(Reason::kUnreachableReplicaset,
                         info.name() + " has not responded recently, so its version is unknown");
    }
    ETALON_RETURN_IF_ERROR(
        bucket::CheckSupported(format, liveness_.Find(member)->max_format, info.name()));
  }
  return OkStatus();
}

bool Shard::IsMember(MemberId member) const {
  const auto& members = state().members();
  return std::any_of(members.begin(), members.end(),
                     [&](const v1::MemberInfo& m) { return m.member() == member.value(); });
}

// Consensus knows members by their disks; people and routers by their names.
void Shard::WithLeader(Status* status) const {
  if (status->reason() == Reason::kNonMaster) *status = NotLeader();
}

Status Shard::WritesAllowed() const {
  if (handing_over_) return NotLeader();
  if (state().retired()) return FailedPrecondition(Reason::kShardRetired, "this shard is retired");
  ETALON_RETURN_IF_ERROR(DiskTakesWrites());
  return disk_.CheckMajority();
}

Status Shard::DiskTakesWrites() const {
  ETALON_RETURN_IF_ERROR(disk_.CheckLocal());
  ETALON_RETURN_IF_ERROR(log_.Health());
  return engine_->store->Health();
}

void Shard::ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) {
  if (apply_failed_)
    return done(Unavailable(Reason::kStorageIsDisabled,
                            "the store of this replica is rejecting operations"));
  replica_->ReadBarrier(deadline, [this, done = std::move(done)](Status status) mutable {
    WithLeader(&status);
    done(std::move(status));
  });
}

// ---- proposing ----------------------------------------------------------------------------------

LogTime Shard::NextLogTime() const {
  const auto elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(Now() - log_time_at_);
  return LogTime(log_time_base_.value() + static_cast<std::uint64_t>(elapsed.count()));
}

Result<consensus::Proposed> Shard::ProposeEntry(v1::LogEntry entry,
                                                std::span<const CallTicket> calls) {
  entry.set_version(state().version());
  entry.set_log_time_millis(NextLogTime().value());
  std::size_t size = entry.ByteSizeLong();
  for (const CallTicket& call : calls) size += kElementOverhead + call.bytes.size();
  std::string bytes;
  bytes.reserve(size);
  entry.AppendToString(&bytes);
  for (const CallTicket& call : calls)
    AddElement(&bytes, v1::LogEntry::kCallsFieldNumber, call.bytes);
  auto proposed = replica_->Propose(bytes);
  if (proposed.ok()) return proposed;
  Status status = proposed.status();
  WithLeader(&status);
  return status;
}

Status Shard::ProposeCalls(std::vector<CallTicket>& tickets) {
  ETALON_ASSIGN_OR_RETURN(const consensus::Proposed proposed, ProposeEntry({}, tickets));
  proposals_.Add(proposed.index, {proposed.term, std::move(tickets), nullptr});
  return OkStatus();
}

void Shard::ProposeControl(v1::Control control, ControlDone done) {
  if (!is_leader()) return done(NotLeader());
  v1::LogEntry entry;
  *entry.mutable_control() = std::move(control);
  auto proposed = ProposeEntry(std::move(entry));
  if (!proposed.ok()) return done(proposed.status());
  proposals_.Add(proposed->index, {proposed->term, {}, std::move(done)});
}

Result<Resharding::Position> Shard::Append(v1::Control control, ControlDone done) {
  v1::LogEntry entry;
  *entry.mutable_control() = std::move(control);
  ETALON_ASSIGN_OR_RETURN(const consensus::Proposed proposed, ProposeEntry(std::move(entry)));
  proposals_.Add(proposed.index, {proposed.term, {}, std::move(done)});
  return Resharding::Position{proposed.index, proposed.term};
}

void Shard::ChangeMembers(MemberChange change, MemberId member, const std::string& name,
                          ControlDone done) {
  auto proposed = change == MemberChange::kAddLearner ? replica_->AddLearner(member, name)
                  : change == MemberChange::kPromote  ? replica_->AddVoter(member, name)
                                                      : replica_->Remove(member, name);
  if (!proposed.ok()) {
    Status status = proposed.status();
    WithLeader(&status);
    // What is so already is what was asked for.
    if (status.code() == Code::kAlreadyExists) status = OkStatus();
    if (status.code() == Code::kNotFound && change == MemberChange::kRemove) status = OkStatus();
    return done(std::move(status));
  }
  proposals_.Add(proposed->index, {proposed->term, {}, std::move(done)});
}

void Shard::HandOver(std::optional<MemberId> to, Deadline deadline, ControlDone done) {
  if (handing_over_)
    return done(Unavailable(Reason::kNone, "another leadership transfer is in progress"));
  if (to && !disk_.MayLead(*to)) {
    return done(FailedPrecondition(
        Reason::kDiskFull, "replica " + peers_.NameOf(*to).value_or(ToHex(to->value())) +
                               " cannot accept writes because its disk is full or overloaded. Free "
                               "space on it, or transfer leadership to another replica"));
  }
  if (!to) to = replica_->BestSuccessor([this](MemberId m) { return disk_.MayLead(m); });
  if (!to) to = replica_->BestSuccessor();  // reads go on with any of them
  if (!to) {
    return done(FailedPrecondition(Reason::kNoQuorum,
                                   "there is no other voter that could lead this shard now"));
  }
  handing_over_ = true;
  replica_->TransferLeadership(*to, deadline,
                               [this, done = std::move(done)](Status status) mutable {
                                 handing_over_ = false;
                                 WithLeader(&status);
                                 done(std::move(status));
                               });
}

// ---- consensus::Replica::Owner ------------------------------------------------------------------

Status Shard::Apply(std::span<const consensus::Entry> entries,
                    const consensus::MembersChange* change) {
  ETALON_CHECK(formed(), "entries for a replica without state: its log must begin with a snapshot");
  auto outcomes = engine_->state->Apply(
      entries, [&](const consensus::Entry&) { return Named(*change, state().members()); });
  if (!outcomes.ok()) {
    const Status& why = outcomes.status();
    if (why.code() == Code::kResourceExhausted) {
      if (!std::exchange(apply_failed_, true))
        env_.log.Error("apply_waits", {{"why", why.ToString()}});
      CheckDisk();
      return why;
    }
    host_.Fatal(why.Annotate("applying the log"));
    return why;
  }
  apply_failed_ = false;
  for (const consensus::Entry& entry : entries) checkpointer_.OnApplied(entry.data.size());
  if (change != nullptr) peers_.SetMembers(state().members());
  for (bucket::EntryOutcome& outcome : *outcomes) Complete(std::move(outcome));
  freshness_.Applied(state().applied_index());
  if (raft_.role == consensus::Role::kLeader) resharding().OnApplied();
  FlushFeed();
  checkpointer_.BeginIfDue(state().applied_index());
  return OkStatus();
}

void Shard::Complete(bucket::EntryOutcome outcome) {
  auto pending = proposals_.Take(outcome.index);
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

consensus::AppliedState Shard::Applied() {
  if (!formed()) return {};
  return {state().applied_index(), state().applied_term(), MembersOf(state().members())};
}

std::uint64_t Shard::LogAllowance() {
  if (!formed()) return 0;
  const auto all = store::DataRange();
  return disk_.LogAllowance(store().ApproximateBytes(all.begin, all.end), options_.raft.log_bytes);
}

void Shard::OnRole(const consensus::RaftStatus& status) {
  const bool led = raft_.role == consensus::Role::kLeader;
  const bool leads = status.role == consensus::Role::kLeader;
  const bool new_reign = leads && (!led || status.term != raft_.term);
  const bool lost = led && (!leads || status.term != raft_.term);
  if (status.leader != raft_.leader || status.term != raft_.term) {
    heard_leader_ = Now();
    env_.log.Info("role", {{"leads", leads ? 1 : 0},
                           {"term", status.term.value()},
                           {"leader", ToHex(status.leader.value())}});
  }
  raft_ = status;
  if (lost) {
    calls_->OnLeadershipLost();
    for (auto& [index, pending] : proposals_.TakeAll()) Lose(std::move(pending), OutcomeUnknown());
    for (auto& out : feed_.Close(NotLeader(), identity_.shard))
      SendFeed(out.to, std::move(out.message));
  }
  if (new_reign && formed()) {
    log_time_base_ = state().log_time();
    log_time_at_ = Now();
    liveness_.OnBecameLeader(log_time_at_);
  }
  if ((new_reign || lost) && formed()) resharding().OnRole({leads, status.term});
}

void Shard::Send(const NodeName& to, Lane lane, v1::NodeMessage message) {
  host_.Send(to, lane, std::move(message));
}

SendResult Shard::SendToMember(MemberId to, Lane lane, std::string bytes) {
  const auto name = peers_.NameOf(to);
  if (!name) return SendResult::kUnknown;
  v1::NodeMessage message;
  message.set_collection(identity_.collection.value());
  v1::RaftMessage& raft = *message.mutable_raft();
  raft.set_shard(identity_.shard.value());
  raft.set_from(identity_.member.value());
  raft.set_to(to.value());
  raft.set_max_format(options_.max_format);
  raft.set_sent_at(static_cast<std::uint64_t>(Now().time_since_epoch().count()));
  const Status disk = formed() ? DiskTakesWrites() : OkStatus();
  raft.set_takes_no_writes(!disk.ok());
  raft.set_disk_full(disk.reason() == Reason::kDiskFull);
  if (const auto* report = liveness_.Find(to);
      report != nullptr && is_leader() && replica_->HasLease()) {
    raft.set_commit(replica_->status().commit.value());
    raft.set_heard_at(report->sent_at);
    freshness_.Heard(replica_->status().commit, state().applied_index(), Now());  // it is level
  }
  raft.set_payload(std::move(bytes));
  return env_.net.Send(*name, lane, message.SerializeAsString());
}

void Shard::OnRaft(const NodeName& from, const v1::RaftMessage& message) {
  if (message.to() != identity_.member.value()) return;
  const MemberId sender(message.from());
  // A leader knows all members. One that was removed, or given up by Recover, must not make it
  // follow, nor learn its term, with which it would win over this leader everywhere.
  if (raft_.role == consensus::Role::kLeader && formed() && !IsMember(sender)) {
    return stats_.Count("stranger_messages");
  }
  peers_.Learn(sender, from);
  liveness_.OnMessage(message, Now());
  replica_->Step(sender, message.payload());
  if (sender == replica_->status().leader) heard_leader_ = Now();
  if (message.heard_at() == 0 || !formed()) return;
  const SteadyTime then{Duration(static_cast<Duration::rep>(message.heard_at()))};
  // A moment of the clock before this machine was started anew would mean nothing.
  if (then < started_ || then > Now()) return;
  freshness_.Heard(LogIndex(message.commit()), state().applied_index(), then);
}

std::unique_ptr<consensus::SnapshotSource> Shard::StartSnapshot(consensus::AppliedState* meta) {
  if (!formed() || apply_failed_) return nullptr;
  *meta = Applied();
  return MakeSnapshotSource(engine_->store->NewSnapshot());
}

std::unique_ptr<consensus::SnapshotSink> Shard::StartRestore(const consensus::Snapshot& meta) {
  if (meta.name == stores_.CurrentName()) return nullptr;
  return MakeSnapshotSink(stores_, meta.name, [this](const Status& status) {
    host_.Fatal(status.Annotate("receiving a snapshot"));
  });
}

void Shard::OnRestored(const consensus::Snapshot& meta,
                       std::unique_ptr<consensus::SnapshotSink> sink) {
  store::Store* fresh = stores_.Fresh();
  ETALON_CHECK(fresh != nullptr, "a finished snapshot has its generation");
  sink.reset();
  if (formed()) resharding().OnRole({false, raft_.term});
  if (Status s = LoadEngine(*fresh); !s.ok())
    return host_.Fatal(s.Annotate("loading a received snapshot"));
  ETALON_CHECK(state().applied_index() == meta.index,
               "a snapshot holds the state it was named for");
  stores_.Activate(meta.name, [this, alive = std::weak_ptr<bool>(alive_)](Status status) {
    if (!alive.expired() && !status.ok())
      host_.Fatal(status.Annotate("activating a received snapshot"));
  });
  env_.log.Info("snapshot_restored", {{"index", meta.index.value()}, {"generation", meta.name}});
}

// ---- bucket::Observer ---------------------------------------------------------------------------

void Shard::OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row) {
  feed_.OnRow(bucket);
  calls_->OnRow(bucket, row);
}
void Shard::OnRebase(std::uint8_t) {
  feed_.OnRebase();
  calls_->OnRebase();
}
void Shard::OnOpened(const bucket::Outgoing& transfer) {
  if (raft_.role == consensus::Role::kLeader) resharding().OnOpened(transfer);
}
void Shard::OnDataKey(std::uint32_t bucket, std::string_view store_key) {
  if (raft_.role == consensus::Role::kLeader) resharding().OnDataKey(bucket, store_key);
}
void Shard::OnTopology() { peers_.SetTopology(state().topology(), &env_.net); }

// ---- calls, feed, ticks -------------------------------------------------------------------------

void Shard::Reply(const CallTicket& ticket, const Status& outcome, std::string result) {
  // What this disk has lost others have: it is no answer. The process is about to end.
  const Status status =
      outcome.code() == Code::kDataLoss
          ? Unavailable(Reason::kStorageIsDisabled,
                        "replica " + identity_.replica + " can no longer read its disk")
          : outcome;
  if (ticket.sink) {
    if (auto& sink = *ticket.sink) std::exchange(sink, nullptr)(status, std::move(result));
    return;
  }
  host_.SendReply(ticket.from, EncodeReply(ticket.id, status, result));
}

void Shard::OnSubscribe(const NodeName& from, const v1::FeedSubscribe& request) {
  if (request.cancel()) return feed_.Unsubscribe(from);
  const auto refuse = [this, from, request](const Status& why) {
    v1::FeedMessage refusal;
    refusal.set_subscription(request.subscription());
    refusal.set_shard(identity_.shard.value());
    *refusal.mutable_status() = ToProto(why);
    SendFeed(from, std::move(refusal));
  };
  if (!is_leader()) return refuse(NotLeader());
  ReadBarrier(Deadline::After(Now(), std::chrono::seconds(1)),
              [this, from, request, refuse](Status status) {
                if (status.ok() && !is_leader()) status = NotLeader();
                if (!status.ok()) return refuse(status);
                FlushFeed();  // older subscribers first: the new one's list already has what they
                              // are about to be told
                const auto view = FeedPublisher::ViewOf(state(), raft_.term);
                SendFeed(from, feed_.Subscribe(from, request, view, Now()));
              });
}

void Shard::SendFeed(const NodeName& to, v1::FeedMessage feed) {
  v1::NodeMessage message;
  message.set_collection(identity_.collection.value());
  *message.mutable_feed() = std::move(feed);
  if (env_.net.Send(to, Lane::kControl, message.SerializeAsString()) != SendResult::kQueued)
    feed_.Dropped(to);
}

void Shard::FlushFeed() {
  if (!is_leader() || !replica_->HasLease()) return;
  for (auto& out : feed_.Flush(FeedPublisher::ViewOf(state(), raft_.term), Now()))
    SendFeed(out.to, std::move(out.message));
}

void Shard::Tick() {
  tick_ = env_.core.PostAt(Now() + options_.tick, [this] { Tick(); });
  if (replica_ == nullptr || !formed()) return;
  if (Status health = engine_->store->Health(); health.code() == Code::kDataLoss)
    return host_.Fatal(health);
  calls_->OnTick();
  FlushFeed();
  ObserveMembers();
  ApplyDiskPolicy();
  checkpointer_.BeginIfDue(state().applied_index());
}

void Shard::ObserveMembers() {
  if (!is_leader()) return;
  for (const auto& [member, report] : liveness_.reports()) {
    if (const auto progress = replica_->GetProgress(member))
      liveness_.OnProgress(member, progress->matched, replica_->status().commit);
  }
}

// A leader whose disk is full transfers leadership to a replica that can take writes.
void Shard::ApplyDiskPolicy() {
  if (disk_.MeasurementDue(Now())) CheckDisk();
  if (!is_leader()) return disk_.ResetMajority();
  const Status local = DiskTakesWrites();
  const bool full = local.reason() == Reason::kDiskFull;
  disk_.UpdateMajority(replica_->members().voters, identity_.member, full, Now());
  if (!full || handing_over_ || !disk_.MayStepDown(Now())) return;
  const auto to = replica_->BestSuccessor([this](MemberId m) { return disk_.MayLead(m); });
  if (!to) return;
  disk_.OnStepDownStarted(Now());
  env_.log.Warning("leader_gives_way", {{"to", peers_.NameOf(*to).value_or(ToHex(to->value()))},
                                        {"why", local.message()}});
  HandOver(*to, Deadline::After(Now(), std::chrono::seconds(1)), [this](const Status& status) {
    if (!status.ok()) disk_.OnStepDownFailed(Now());
  });
}

void Shard::Checkpoint(ControlDone done) {
  if (!formed())
    return done(FailedPrecondition(Reason::kUnformed, "there is nothing to checkpoint"));
  checkpointer_.Begin(state().applied_index(), std::move(done));
}

// ---- observation --------------------------------------------------------------------------------

bool Shard::Quiet() const { return calls_->idle() && proposals_.size() == 0 && !handing_over_; }

AlertFacts Shard::Facts() const {
  AlertFacts f;
  f.formed = formed();
  if (!f.formed) return f;
  f.leader = raft_.role == consensus::Role::kLeader;
  f.leader_known = static_cast<bool>(raft_.leader);
  f.since_leader = since_leader();
  f.lag = lag();
  if (f.leader) {
    for (const auto& member : state().members()) {
      if (member.member() == identity_.member.value()) continue;
      f.others.push_back(
          {member.name(), member.learner(), liveness_.IsAlive(MemberId(member.member()), Now())});
    }
  }
  f.sending = !state().outgoing().empty();
  f.receiving = !state().incoming().empty();
  f.quarantined = state().counts().quarantined();
  resharding().AddAlerts(&f);
  f.disk_full = disk_.AlertText();
  for (const Status& s : {log_.Health(), engine_->store->Health()}) {
    if (s.reason() == Reason::kOverloaded) {
      f.store_behind = true;
      continue;
    }
    if (s.ok() || s.message() == f.store_failure) continue;
    f.store_failure += (f.store_failure.empty() ? "" : "; ") + s.message();
  }
  if (topology_conflict_ && topology_conflict_.value() >= state().topology().version())
    f.config_conflict = "two topologies of version " + std::to_string(topology_conflict_.value()) +
                        " were received. Check whether a second operator is running";
  if (settings_conflict_ && settings_conflict_.value() >= state().settings().version())
    f.config_conflict = "two settings of version " + std::to_string(settings_conflict_.value()) +
                        " were received. Check whether a second operator is running";
  f.collection_incomplete = !state().topology().complete();
  return f;
}

}  // namespace etalon::storage
