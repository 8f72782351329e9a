#include "engine/consensus/replica.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace etalon::consensus {
namespace {

// Rounds on their way; more would not come back earlier.
constexpr std::size_t kOpenRounds = 16;

bool Contains(const std::vector<MemberId>& members, MemberId id) {
  return std::binary_search(members.begin(), members.end(), id);
}

Status Fits(const log::SegmentedLog& log, const AppliedState& applied) {
  const bool blank = log.recovered().blank;
  if (blank && !applied.index) return OkStatus();
  const auto term = blank ? std::nullopt : log.TermAt(applied.index);
  if (term == applied.term) return OkStatus();
  return DataLoss(
      "the state is at index " + std::to_string(applied.index.value()) + " of term " +
      std::to_string(applied.term.value()) + ", but the log " +
      (blank ? "is blank"
             : "has (" + std::to_string(log.First().value() - 1) + ", " +
                   std::to_string(log.Last().value()) + "]") +
      ": the state and the log are inconsistent. The replica must be rebuilt from its peers");
}

// Recovery may have skipped segments with entries that are not applied yet. Consensus needs their
// kinds and cannot handle a failure, which the log reports by itself.
bool ScanAfter(log::SegmentedLog& log, LogIndex applied) {
  constexpr std::uint64_t kBatch = 4096;
  std::vector<Entry> entries;
  for (LogIndex low = applied.Next(); low <= log.Last(); low = entries.back().index.Next()) {
    entries.clear();
    const LogIndex high = std::min(LogIndex(low.value() + kBatch), log.Last().Next());
    if (log.Read(low, high, UINT64_MAX, false, false, &entries) != Log::Answer::kOk) return false;
  }
  return true;
}

}  // namespace

Result<std::unique_ptr<Replica>> Replica::Open(const Options& options, Env& env,
                                               log::SegmentedLog& log, Owner& owner) {
  ETALON_RETURN_IF_ERROR(Fits(log, owner.Applied()));
  return std::unique_ptr<Replica>(new Replica(options, env, log, owner));
}

Replica::Replica(const Options& options, Env& env, log::SegmentedLog& log, Owner& owner)
    : options_(options),
      env_(env),
      log_(log),
      owner_(owner),
      random_(env.random.Fork()),
      life_(random_.NextId()),
      lease_({kMinElectionTicks, options.tick, options.drift_percent}),
      retention_(options.self, std::max(options.keep_log_for, options.snapshot.give_up),
                 options.log_entries) {
  ETALON_CHECK(options.election_ticks >= kMinElectionTicks,
               "an election timeout that breaks leases");
  log_.SetCallbacks({
      .ready = [this] { Start(); },
      .durable = [this](std::uint64_t number) { OnDurable(number); },
      .fetched =
          [this] {
            consensus_->Fetched();
            handoff_->OnFetched();
            Schedule();
          },
      .failed = [this](Status status) { owner_.OnLogFailed(status); },
      .snapshot_provider = [this](MemberId to,
                                  LogIndex at_least) { return ProvideSnapshot(to, at_least); },
      .applied = [this] { return applied_; },
  });
}

Replica::~Replica() {
  if (tick_timer_ != 0) env_.core.Cancel(tick_timer_);
}

void Replica::Start() {
  const AppliedState applied = owner_.Applied();
  if (!ScanAfter(log_, applied.index)) return;
  OnMembers(applied.members);
  applied_ = applied.index;
  consensus::Options o;
  o.id = options_.self;
  o.applied = applied.index;
  o.hard_state = log_.hard_state();
  o.members = applied.members;
  o.life = life_;
  o.election_ticks = options_.election_ticks;
  o.heartbeat_ticks = options_.heartbeat_ticks;
  o.vote_holdoff_ticks = options_.election_ticks;
  o.max_message_bytes = options_.message_bytes;
  o.max_inflight = options_.inflight_messages;
  o.max_committed_bytes = options_.apply_bytes;
  o.max_uncommitted_bytes = options_.uncommitted_bytes;
  consensus_.emplace(o, log_);
  sender_.emplace(env_, *consensus_, [this](MemberId to, std::string payload) {
    return owner_.SendToMember(to, Lane::kControl, std::move(payload));
  });
  handoff_.emplace(options_.self, *consensus_, log_, options_.message_bytes,
                   [this](MemberId to, std::string payload) {
                     (void)owner_.SendToMember(to, Lane::kControl, std::move(payload));
                   });
  progress_at_ = env_.clock.Now();
  // Nobody else could lead: no need to wait for the timeout. Ignored if the log knows of other
  // voters.
  if (members_.voters == std::vector<MemberId>{options_.self}) consensus_->Campaign();
  Schedule();
  ScheduleTick();
}

void Replica::Step(MemberId from, std::string_view payload) {
  if (!consensus_ || blocked_ || payload.empty()) return;
  if (IsMember(from) && !PeekPayload(payload).campaign) heard_[from] = env_.clock.Now();
  if (to_apply_.suspended()) handoff_->NoteSender(from);
  const std::string_view whole = payload;
  const char kind = payload.front();
  payload.remove_prefix(1);
  if (kind == kRaftPayload) {
    // Unapplied entries cannot be trimmed. Uncommitted ones do not count, since only further
    // entries may commit or replace them.
    consensus_->RefuseEntries(applied_ < status().commit &&
                              applied_ < log_.EndOfExcess(max_unapplied_bytes_));
    std::optional<Offer> offer = consensus_->Step(payload);
    ObserveLease();
    if (consensus_->contradicted()) {
      if (!PeekPayload(whole).heartbeat) return owner_.OnDiverged();
      return owner_.OnLogFailed(
          DataLoss("this replica's disk has lost entries that it had acknowledged. The replica "
                   "must be rebuilt from its peers"));
    }
    if (offer) OnOffer(*std::move(offer));
  } else if (kind == kHandoffPayload) {
    handoff_->OnMessage(from, IsMember(from), payload);
  } else if (v1::SnapshotMessage message;
             kind == kSnapshotPayload &&
             message.ParseFromArray(payload.data(), static_cast<int>(payload.size()))) {
    OnSnapshotMessage(from, std::move(message));
  } else if (v1::LogNeeds needs;
             kind == kNeedsPayload && from == status().leader &&
             needs.ParseFromArray(payload.data(), static_cast<int>(payload.size()))) {
    retention_.Adopt(needs, env_.clock.Now());
  }
  Schedule();
}

void Replica::NoteApplied(MemberId member, std::optional<LogIndex> applied) {
  if (applied && IsMember(member)) {
    applied_by_[member] = *applied;
  } else {
    applied_by_.erase(member);
  }
}

std::optional<LogIndex> Replica::AppliedBy(MemberId member) const {
  if (member == options_.self) return applied_;
  const auto it = applied_by_.find(member);
  return it == applied_by_.end() ? std::nullopt : std::optional(it->second);
}

void Replica::KeepLogFor(MemberId member, LogIndex index) {
  retention_.OnSnapshot(member, index, env_.clock.Now());
}

void Replica::OnDurable(std::uint64_t number) {
  durable_ = number;
  progress_at_ = env_.clock.Now();
  consensus_->Durable(number);
  OnPersisted();
  Schedule();
}

void Replica::Schedule() {
  if (std::exchange(pump_scheduled_, true)) return;
  env_.core.Post(tasks_.Bind([this] { Pump(); }));
}

void Replica::Pump() {
  pump_scheduled_ = false;
  if (blocked_) return;
  for (;;) {
    // Take comes before Apply, so that entries are never applied after a snapshot replaced them.
    consensus_->WithholdCommitted(!to_apply_.empty() || to_apply_.suspended());
    consensus_->Abstain(to_apply_.suspended());
    const Output* out = consensus_->Take();
    if (out != nullptr) {
      if (out->number != 0) appended_ = out->number;
      if (out->restored) OnRestoring(out->number);
      for (const Message& message : out->send) Send(message);
      for (const ReadState& read : out->reads) {
        lease_.RoundConfirmed(read.tag);
        reads_.RoundConfirmed(read.tag, read.index);
      }
      if (!out->committed.empty()) to_apply_.Reset(out->committed);
    }
    if (to_apply_.runnable()) {
      if (ApplyTaken()) Schedule();  // the rest in a slice of its own
      break;
    }
    if (out != nullptr) continue;
    OnDrained();
    if (!(reads_.WantsRound() || lease_.WantsFirstRound()) || !StartRound()) break;
  }
  Observe();
  reads_.Applied(applied_);
}

void Replica::Send(const Message& message) {
  // As the leader it could serve nothing until it has applied its log, so another voter should win.
  // The empty table in place of the request shows that this replica is alive.
  if (message.kind == Consensus::kPreVoteMessage && applied_ < status().commit) {
    (void)owner_.SendToMember(message.to, Lane::kControl, std::string(1, kNeedsPayload));
    return;
  }
  if (!sender_->Send(message) && message.kind == Consensus::kSnapshotMessage)
    EndOutgoing(message.to, false);
}

void Replica::BatchAppends(bool enabled) {
  if (sender_) sender_->BatchAppends(enabled);
}

bool Replica::ApplyTaken() {
  while (to_apply_.runnable()) {
    const std::span<const Entry> next = to_apply_.NextGroup();
    const std::span<const Entry> group = next.first(owner_.GroupSize(next));
    if (WaitsFor(group)) break;
    const bool changes = group.back().kind == EntryKind::kMembers;
    if (changes && !change_) change_ = consensus_->ApplyMembers(group.back());
    if (const Status status = owner_.Apply(group, changes ? &*change_ : nullptr); !status.ok()) {
      blocked_ = status.reason() != Reason::kCorrupt;
      if (!blocked_) to_apply_.OnUnreadable();
      if (!std::exchange(refused_, true)) {
        env_.log.Warning("apply_refused",
                         {{"index", group.front().index.value()}, {"why", status.ToString()}});
      }
      consensus_->Resign();
      break;
    }
    refused_ = false;
    if (changes) {
      OnMembers(std::move(change_->members));
      change_.reset();
    }
    applied_ = group.back().index;
    ObserveLease();
    lease_.Applied(group.back().term);
    consensus_->Applied(applied_);
    to_apply_.Pop(group.size());
  }
  to_apply_.Own();
  return !blocked_;
}

bool Replica::WaitsFor(std::span<const Entry> group) {
  if (to_apply_.ready()) return false;
  const std::uint64_t wait = to_apply_.BeginWait(env_.clock.Now());
  if (owner_.ReadyToApply(group, tasks_.Bind([this, wait] {
        to_apply_.EndWait(wait);
        Schedule();
      }))) {
    to_apply_.EndWait(wait);
  }
  return !to_apply_.ready();
}

void Replica::OnMembers(Members members) {
  members_ = std::move(members);
  const auto left = [this](const auto& about) { return !IsMember(about.first); };
  std::erase_if(heard_, left);
  std::erase_if(applied_by_, left);
  if (sender_) sender_->OnMembersChanged();
  retention_.SetMembers(members_, env_.clock.Now());
}

void Replica::ObserveLease() {
  const RaftStatus now = consensus_->GetStatus();
  lease_.Observe(now.role == Role::kLeader, now.term);
}

void Replica::Observe() {
  ObserveLease();
  const RaftStatus now = consensus_->GetStatus();
  const RaftStatus before = std::exchange(seen_, now);
  const bool led = before.role == Role::kLeader;
  const bool leads = now.role == Role::kLeader;
  if (led && (!leads || now.term != before.term)) {
    while (!outgoing_.empty()) EndOutgoing(outgoing_.begin()->first, false);
    retry_at_.clear();
    reads_.FailAll(NotLeader());
  }
  sender_->Observe(now, members_);
  WatchHandover(env_.clock.Now());
  if (now.role != before.role || now.leader != before.leader || now.term != before.term)
    owner_.OnRole(now);
}

// ---- time ----

void Replica::ScheduleTick() {
  // Read after the tick, so that however long the process stood still there is a whole gap between
  // two ticks.
  const SteadyTime now = env_.clock.Now();
  tick_timer_ =
      env_.core.PostAt(now + random_.Between(options_.tick, 2 * options_.tick), [this] { Tick(); });
}

void Replica::Tick() {
  tick_timer_ = 0;
  const SteadyTime now = env_.clock.Now();
  if (std::exchange(blocked_, false)) (void)ApplyTaken();
  to_apply_.OnTick();
  const bool apply_hangs = !to_apply_.suspended() &&
                           now - to_apply_.waiting_since().value_or(now) >= options_.apply_stall;
  const bool stalled = blocked_ || DiskHangs(now) || apply_hangs;
  if (stalled && !stalled_) {
    env_.log.Warning("replica_stalled", {{"unwritten", appended_ - durable_},
                                         {"apply_refused", blocked_},
                                         {"apply_waits", apply_hangs}});
  }
  stalled_ = stalled;
  if (stalled_) {
    consensus_->Resign();
  } else {
    consensus_->Tick();
    // In the term of its bootstrap, a group has no leader that the timeout would protect.
    if (ticks_ < options_.election_ticks && status().term == Term(1)) consensus_->Campaign();
    if (++ticks_ % options_.heartbeat_ticks == 0 && !lease_.given_up()) (void)StartRound();
    if (to_apply_.suspended() && ticks_ % kMinElectionTicks == 0) handoff_->Announce(members_);
  }
  // After a hand-over that failed: only a new term has a lease again.
  if (Leads() && lease_.given_up() && !handover_ && !status().transferee) consensus_->Reelect();
  ObserveLease();
  reads_.Expire(now);
  WatchSnapshots(now);
  BoundLog();
  applied_at_ticks_.push_back(applied_);
  if (applied_at_ticks_.size() > kMinElectionTicks) applied_at_ticks_.pop_front();
  Observe();
  Schedule();
  ScheduleTick();
}

bool Replica::DiskHangs(SteadyTime now) {
  // On a full disk a leader goes on: its reads are right, its writes are refused, and others' disks
  // may be full as well.
  if (durable_ >= appended_ || !log_.Health().ok()) progress_at_ = now;
  return now - progress_at_ >= options_.disk_stall;
}

void Replica::BoundLog() {
  if (Leads()) NoteFollowers();
  LogBudget budget = owner_.BudgetForLog();
  budget.idle = std::min(budget.idle, options_.log_bytes);
  TrimLog(budget);
  max_unapplied_bytes_ = budget.lagging;
  const SteadyTime heard_since = env_.clock.Now() - options_.snapshot.give_up;
  log_pressure_ = Leads() ? retention_.Pressure(log_, budget, heard_since) : 0;
}

void Replica::TrimLog(const LogBudget& budget) {
  LogIndex up_to = retention_.TrimPoint(log_, budget, env_.clock.Now());
  if (up_to < log_.First()) return;
  up_to = std::min({up_to, applied_, owner_.CheckpointIndex()});
  if (up_to >= log_.First()) log_.Trim(up_to);
}

// What was noted for a snapshot lasts until its receiver answers as a follower.
void Replica::NoteFollowers() {
  const SteadyTime now = env_.clock.Now();
  for (const auto& [member, at] : heard_) {
    const std::optional<Progress> progress = consensus_->GetProgress(member);
    if (progress && progress->matched && progress->matched.Next() >= log_.First())
      retention_.OnProgress(member, progress->matched, at);
  }
  retention_.OnProgress(options_.self, applied_, now);
  for (const auto& [member, sender] : outgoing_) KeepLogFor(member, sender.snapshot().index);
  if (ticks_ % kMinElectionTicks != 0) return;
  std::string payload(1, kNeedsPayload);
  retention_.Share(now).AppendToString(&payload);
  for (const auto& [member, at] : heard_) {
    if (HeardLately(member)) (void)owner_.SendToMember(member, Lane::kControl, payload);
  }
}

// ---- proposals and members ----

Status Replica::NotLeader() const {
  const RaftStatus now = status();
  Hint hint;
  hint.term = now.term;
  const bool known = now.leader && now.leader != options_.self;
  if (known) hint.text = ToHex(now.leader.value());
  return Unavailable(Reason::kNonMaster,
                     known ? "replica " + hint.text + " is the leader of this shard"
                           : "this replica is not the leader",
                     std::move(hint));
}

Result<Proposed> Replica::Judged(const Proposed& proposed) {
  switch (proposed.verdict) {
    case Verdict::kAccepted:
      Schedule();
      return proposed;
    case Verdict::kNotLeader:
      return NotLeader();
    case Verdict::kTransferring:
      return Unavailable(Reason::kNonMaster, "a leadership transfer is in progress",
                         Hint{.term = status().term});
    case Verdict::kOverLimit:
      return ResourceExhausted("too many uncommitted writes. Back off and retry");
    case Verdict::kChangePending:
      return Unavailable(Reason::kNone, "another membership change is in progress");
    case Verdict::kLeaderItself:
      return FailedPrecondition(Reason::kNone,
                                "the leader cannot remove itself. Transfer leadership first");
  }
  return Internal("unknown verdict");
}

Result<Proposed> Replica::Propose(std::string_view data) {
  if (!consensus_) return NotLeader();
  ETALON_RETURN_IF_ERROR(log_.Health());
  if (log_.PendingBytes() > options_.pending_bytes) {
    return ResourceExhausted("too many log writes are pending on this replica. Back off and retry");
  }
  return Judged(consensus_->Propose(data));
}

Result<Proposed> Replica::AddLearner(MemberId member, std::string_view context) {
  if (!Leads()) return NotLeader();
  if (Contains(members_.learners, member)) {
    return Status(Code::kAlreadyExists, Reason::kNone, "the replica is already a learner");
  }
  if (Contains(members_.voters, member)) {
    return Status(Code::kAlreadyExists, Reason::kNone, "the replica is already a voter");
  }
  return Judged(consensus_->AddLearner(member, context));
}

Result<Proposed> Replica::AddVoter(MemberId member, std::string_view context) {
  if (!Leads()) return NotLeader();
  if (Contains(members_.voters, member)) {
    return Status(Code::kAlreadyExists, Reason::kNone, "the replica is already a voter");
  }
  if (!Contains(members_.learners, member)) {
    return FailedPrecondition(
        Reason::kNone,
        "the replica is not a learner. Add it as a learner and let it catch up first");
  }
  ETALON_RETURN_IF_ERROR(CheckCaughtUp(member));
  return Judged(consensus_->AddVoter(member, context));
}

Result<Proposed> Replica::Remove(MemberId member, std::string_view context) {
  if (!Leads()) return NotLeader();
  if (!IsMember(member)) {
    return NotFound("the replica is not a member of this shard");
  }
  return Judged(consensus_->Remove(member, context));
}

Status Replica::CheckCaughtUp(MemberId member) const {
  const std::optional<Progress> progress = consensus_->GetProgress(member);
  if (!progress || !HeardLately(member))
    return Unavailable(Reason::kNone, "the replica has not responded recently");
  if (!progress->matched)
    return Unavailable(Reason::kNone,
                       "the replica has not acknowledged an entry from this leader yet");
  const std::uint64_t lag = log_.Last().value() - std::min(log_.Last(), progress->matched).value();
  if (progress->state == Progress::State::kSnapshot || lag > options_.caught_up_entries) {
    return Unavailable(Reason::kNone, "the replica is behind by " + std::to_string(lag) +
                                          " entries. Let it catch up first");
  }
  // A new leader serves nothing until it has applied its log. Entries differ too much in cost for a
  // count to say how long that takes, so the bound is a time.
  const std::optional<LogIndex> applied = AppliedBy(member);
  if (applied && !applied_at_ticks_.empty() && *applied < applied_at_ticks_.front()) {
    return Unavailable(Reason::kNone, "the replica has yet to apply " +
                                          std::to_string(applied_.value() - applied->value()) +
                                          " entries. Let it catch up first");
  }
  return OkStatus();
}

// ---- hand-over ----

void Replica::TransferLeadership(MemberId to, Deadline deadline,
                                 UniqueFunction<void(Status)> done) {
  const auto start = [&]() -> Status {
    if (!Leads()) return NotLeader();
    if (handover_) return Unavailable(Reason::kNone, "another leadership transfer is in progress");
    if (!Contains(members_.voters, to)) {
      return FailedPrecondition(
          Reason::kNone, "the replica is not a voter of this shard and cannot become leader");
    }
    ETALON_RETURN_IF_ERROR(CheckCaughtUp(to));
    lease_.GiveUp();
    if (!consensus_->Transfer(to))
      return Unavailable(Reason::kNone, "the leadership transfer cannot start now");
    return OkStatus();
  };
  if (to == options_.self && Leads()) return done(OkStatus());
  if (const Status status = start(); !status.ok()) return done(status);
  handover_ = Handover{to, status().term, env_.clock.Now(), deadline, std::move(done)};
  Schedule();
}

void Replica::WatchHandover(SteadyTime now) {
  if (!handover_) return;
  std::optional<Status> end = handover_->Observe(status(), now, LongestElectionTimeout());
  if (!end) return;
  Handover ended = *std::move(std::exchange(handover_, std::nullopt));
  ended.done(*std::move(end));
}

std::optional<MemberId> Replica::BestSuccessor(const std::function<bool(MemberId)>& fits) const {
  if (!Leads()) return std::nullopt;
  std::optional<MemberId> best;
  LogIndex matched;
  for (MemberId voter : members_.voters) {
    if (voter == options_.self || !CheckCaughtUp(voter).ok() || (fits && !fits(voter))) continue;
    const LogIndex its = consensus_->GetProgress(voter)->matched;
    if (!best || its > matched) {
      best = voter;
      matched = its;
    }
  }
  return best;
}

void Replica::RaiseTerm(Term term) {
  if (!Leads()) return;
  consensus_->RaiseTerm(term);
  ObserveLease();
  Schedule();
}

// ---- reads ----

bool Replica::StartRound() {
  if (!Leads() || stalled_ || lease_.rounds_open() >= kOpenRounds) return false;
  const SteadyTime before = env_.clock.Now();
  const std::uint64_t tag = next_tag_++;
  if (!consensus_->Read(tag)) return false;
  lease_.RoundSent(tag, before);
  reads_.RoundSent(tag);
  return true;
}

void Replica::ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) {
  if (!Leads()) return done(NotLeader());
  const SteadyTime now = env_.clock.Now();
  if (lease_.Has(now)) return done(OkStatus());
  if (deadline.Passed(now)) return done(DeadlineExceeded("the deadline of the read has passed"));
  if (reads_.size() >= options_.waiting_reads) {
    return done(ResourceExhausted("too many reads are waiting for a quorum. Back off and retry"));
  }
  reads_.Add(deadline, std::move(done));
  Schedule();
}

bool Replica::IsMember(MemberId id) const {
  return Contains(members_.voters, id) || Contains(members_.learners, id);
}
bool Replica::Leads() const { return consensus_ && consensus_->GetStatus().role == Role::kLeader; }
bool Replica::HasLease() const { return lease_.Has(env_.clock.Now()); }
RaftStatus Replica::status() const { return consensus_ ? consensus_->GetStatus() : RaftStatus{}; }
std::optional<Progress> Replica::GetProgress(MemberId member) const {
  return consensus_ ? consensus_->GetProgress(member) : std::nullopt;
}

bool Replica::HeardLately(MemberId member) const {
  const auto heard = heard_.find(member);
  const auto timeout = options_.tick * static_cast<Duration::rep>(kMinElectionTicks);
  return heard != heard_.end() && env_.clock.Now() - heard->second < timeout;
}

}  // namespace etalon::consensus
