// One replica of a shard: drives Consensus over the segmented log, applies what is committed,
// answers when a read is linearizable, moves snapshots, changes members, hands over.
// docs/internals/replication.md has the tables and the arguments; it is the specification of this
// class.
//
// Threads: the core executor only. Calls return at once; what they cause (messages, appends,
// applies) happens in tasks of the executor, many calls in one go. Callbacks given to the replica
// run on the executor; possibly within the call that they were given to. When a replica ends, it
// writes nothing and calls nobody any more.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "common/status.h"
#include "common/unique_function.h"
#include "engine/consensus/apply_queue.h"
#include "engine/consensus/consensus.h"
#include "engine/consensus/handover.h"
#include "engine/consensus/lease.h"
#include "engine/consensus/log_handoff.h"
#include "engine/consensus/log_retention.h"
#include "engine/consensus/message_sender.h"
#include "engine/consensus/payload.h"
#include "engine/consensus/read_queue.h"
#include "engine/consensus/snapshot_stream.h"
#include "engine/log/log.h"
#include "env/env.h"
#include "env/task_scope.h"

namespace etalon::consensus {

// Where the owner's state stands.
struct AppliedState {
  LogIndex index;
  Term term;
  Members members;
};

class Replica {
 public:
  // Leases assume this election timeout, the shortest that any replica may have. Replicas can
  // therefore differ in theirs, and can change it in a restart.
  static constexpr std::uint64_t kMinElectionTicks = 10;
  // The first byte of a payload that Step ignores, for the owner's own messages.
  static constexpr char kOwnerPayload = 4;

  struct Options {
    MemberId self;
    // Gaps between ticks are uniform in [tick, 2 * tick]; a late timer yields one tick. It must
    // be the same on all replicas of a shard: leases rest on it.
    Duration tick = std::chrono::milliseconds(50);
    std::uint64_t election_ticks = kMinElectionTicks;
    std::uint64_t heartbeat_ticks = 2;
    unsigned drift_percent = 10;  // see Lease
    // A leader whose log makes no progress for so long leads no more; a replica does not tick
    // meanwhile.
    Duration disk_stall = std::chrono::seconds(1);
    // The same for a wait of ReadyToApply.
    Duration apply_stall = std::chrono::seconds(10);
    // Over either, the log is trimmed (never above the owner's checkpoint), unless a member that
    // responded within keep_log_for needs it and the owner's LogBudget allows.
    std::uint64_t log_bytes = 256 << 20;
    std::uint64_t log_entries = 4'000'000;
    Duration keep_log_for = std::chrono::minutes(15);
    std::uint64_t pending_bytes =
        64 << 20;  // proposals are refused while the log has more than that to write
    std::uint64_t uncommitted_bytes = 64 << 20;
    std::uint64_t message_bytes = 128 << 10;  // these two: what may be under way to one follower
    std::uint64_t inflight_messages = 32;
    std::uint64_t apply_bytes = 16 << 10;  // about the size of one apply group: below 1 ms
    std::size_t waiting_reads = 100'000;
    std::uint64_t caught_up_entries =
        1'000;  // a learner may become a voter when it lacks at most so many
    std::size_t outgoing_snapshots = 2;
    SnapshotStreamOptions snapshot;
  };

  // What the owner of the state machine does for the replica. Nothing here may destroy the replica;
  // calls into it are welcome, but for those made from within StartSnapshot.
  class Owner {
   public:
    virtual ~Owner() = default;

    // A group of committed entries in index order; entries without data are nothing to apply. With
    // OK they are applied. `change` is set if and only if the last entry is a kMembers one: the
    // members that result, to be stored with the state, and the context that came with the change.
    // A failure means "not now": the replica stands still (it neither ticks nor leads nor answers)
    // and gives the same group again and again. After CORRUPT it is only suspended meanwhile.
    virtual Status Apply(std::span<const Entry> entries, const MembersChange* change) = 0;
    // How many of these entries may be applied as one group: at least one, and always as many.
    virtual std::size_t GroupSize(std::span<const Entry> entries) { return entries.size(); }
    // Asked once before each group is applied; `entries` is valid only during the call. After false
    // the replica goes on with everything but Apply until the owner calls `resume`. A snapshot may
    // replace the group meanwhile, and `resume` then has no effect.
    virtual bool ReadyToApply(std::span<const Entry> entries, UniqueFunction<void()> resume) = 0;
    virtual AppliedState Applied() = 0;
    // A restart will find at least the state of this index. Never more than that.
    virtual LogIndex CheckpointIndex() = 0;
    // Called at every tick.
    virtual LogBudget BudgetForLog() = 0;
    // Role, leader or term changed.
    virtual void OnRole(const RaftStatus& status) = 0;
    virtual SendResult SendToMember(MemberId to, Lane lane, std::string bytes) = 0;

    // A committed state for the member `to`. *meta has a unique name, which the owner may replace,
    // and receives the rest. Null: not now; it is asked again when the member next responds.
    virtual std::unique_ptr<SnapshotSource> StartSnapshot(MemberId to, Snapshot* meta) = 0;
    // An empty place for the state of `meta`, on whose way to durability the current one goes on.
    // Its durable form carries meta.name: see the order of things at a restart in
    // docs/internals/replication.md. Null: not now.
    virtual std::unique_ptr<SnapshotSink> StartRestore(const Snapshot& meta) = 0;
    // The log now begins at `meta`, durably. From this call on the finished sink's state is the
    // owner's: Applied() is that of meta. CheckpointIndex() must not exceed meta.index before a
    // restart finds the new state by itself.
    virtual void OnRestored(const Snapshot& meta, std::unique_ptr<SnapshotSink> sink) = 0;

    // The log failed for good: what this replica promised is safe, but it cannot go on. The process
    // must end.
    virtual void OnLogFailed(const Status& status) = 0;
    // The leader has other entries in the place of committed ones. The log is unchanged, and the
    // replica must not be stepped again.
    virtual void OnDiverged() {
      OnLogFailed(DataLoss("this replica's log has diverged from its leader's"));
    }
  };

  // Takes over the callbacks of the log. Both must outlive the replica, `env` too. The log is as
  // recovered and has not been appended to. It must fit to the owner's state:
  //   a blank log and applied index 0: a replica that is to join; it waits for a leader that knows
  //   it; else First() - 1 <= applied index <= Last(), with the term of that entry; otherwise
  //   DATA_LOSS.
  static Result<std::unique_ptr<Replica>> Open(const Options& options, Env& env,
                                               log::SegmentedLog& log, Owner& owner);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // A payload that another replica's SendToMember sent. What is malformed is ignored.
  void Step(MemberId from, std::string_view payload);
  // What the member reported with its latest message; nullopt if its version reports nothing.
  void NoteApplied(MemberId member, std::optional<LogIndex> applied);
  // That report, or this replica's own applied index.
  std::optional<LogIndex> AppliedBy(MemberId member) const;
  // The owner is copying the state as of `index` or later to the member, outside of Raft.
  void KeepLogFor(MemberId member, LogIndex index);
  // As in LogRetention.
  LogIndex NeededAfter() const { return retention_.NeededAfter(log_, env_.clock.Now()); }

  // A suspended replica applies nothing and never leads, but it votes and appends. A pause also
  // keeps snapshots out, and a halt does not.
  void PauseApplying(bool paused) { to_apply_.SetPaused(paused); }
  void HaltApplying(bool halted) { to_apply_.SetHalted(halted); }

  // Accepted: the entry is applied with this index and this term, or never. UNAVAILABLE/NON_MASTER:
  // not a leader, or one that hands over; the hint has the term, and the leader as hexadecimal
  // member in `text` (the owner turns it into a name). RESOURCE_EXHAUSTED: over a bound, or the
  // disk is full.
  Result<Proposed> Propose(std::string_view data);
  // While this is enabled, a leader saves CPU with AppendBatches. Ignored until the log is ready.
  void BatchAppends(bool enabled);

  // One change at a time, none by a leader to itself. ALREADY_EXISTS and NOT_FOUND: nothing to do.
  // UNAVAILABLE: try again later (another change is under way; a learner that lacks more than
  // caught_up_entries or is behind in applying). The context is kept in the entry and comes with
  // MembersChange.
  Result<Proposed> AddLearner(MemberId member, std::string_view context);
  Result<Proposed> AddVoter(MemberId member,
                            std::string_view context);  // a learner that has caught up
  Result<Proposed> Remove(MemberId member, std::string_view context);

  // done(OK): `to` leads. Proposals are refused meanwhile. There is no lease any more in this term,
  // whatever comes of it; after a failure the leader soon begins a new one, if it still leads.
  void TransferLeadership(MemberId to, Deadline deadline, UniqueFunction<void(Status)> done);
  // The voter that is nearest to this leader's log; nullopt: nobody that would do, or not the
  // leader.
  // `fits`, if given, may leave voters out.
  std::optional<MemberId> BestSuccessor(const std::function<bool(MemberId)>& fits = nullptr) const;
  // Steps down, so that the next leader has a term above `term`. Ignored unless this replica leads
  // in a lower one.
  void RaiseTerm(Term term);

  // done(OK): a read of the applied state, in this very call, is linearizable. At once with a
  // lease, else after a read index. DEADLINE_EXCEEDED comes up to one tick late.
  void ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done);
  bool HasLease() const;

  RaftStatus status() const;
  const Members& members() const { return members_; }  // as of applied
  std::optional<Progress> GetProgress(MemberId member) const;
  // Something other than a request for a vote came from that member within the shortest election
  // timeout.
  bool HeardLately(MemberId member) const;
  // On a leader, LogRetention::Pressure as of the last tick. The owner delays writes in proportion.
  double log_pressure() const { return log_pressure_; }
  bool stalled() const { return stalled_; }  // no ticks: the disk hangs, or Apply failed

 private:
  struct Incoming {
    enum class Phase { kReceiving, kFinishing, kFinished, kInstalling, kPersisting };
    Offer offer;
    SnapshotReceiver receiver;
    Phase phase = Phase::kReceiving;
    std::uint64_t persist_number = 0;  // kPersisting
  };

  Replica(const Options& options, Env& env, log::SegmentedLog& log, Owner& owner);

  void Start();
  void OnDurable(std::uint64_t number);
  void Schedule();  // a pump
  void Pump();
  void Send(const Message& message);
  bool ApplyTaken();  // false: the owner refused, and nothing goes on until it no longer does
  bool WaitsFor(std::span<const Entry> group);
  void OnMembers(Members members);
  void ObserveLease();
  void Observe();
  void ScheduleTick();
  void Tick();
  bool DiskHangs(SteadyTime now);
  void BoundLog();
  void TrimLog(const LogBudget& budget);
  void NoteFollowers();

  bool Leads() const;
  bool IsMember(MemberId id) const;
  Status NotLeader() const;
  Result<Proposed> Judged(const Proposed& proposed);
  Status CheckCaughtUp(MemberId member) const;
  bool StartRound();
  void WatchHandover(SteadyTime now);
  Duration LongestElectionTimeout() const {
    return 2 * options_.tick * static_cast<Duration::rep>(options_.election_ticks);
  }

  // replica_snapshots.cc
  std::optional<Snapshot> ProvideSnapshot(MemberId to, LogIndex at_least);
  void EndOutgoing(MemberId to, bool arrived);
  void OnPull(MemberId from, const v1::SnapshotMessage& message);
  void OnSourceReady(MemberId to);
  void SendChunks(MemberId to, Result<std::vector<v1::SnapshotChunk>> chunks);
  void OnOffer(Offer offer);
  void OnChunk(v1::SnapshotChunk chunk);
  void InstallIncoming();
  void OnRestoring(std::uint64_t persist_number);
  void OnDrained();
  void OnPersisted();
  void AbandonIncoming(std::string_view why);
  void DropIncoming();
  void OnSnapshotMessage(MemberId from, v1::SnapshotMessage message);
  void WatchSnapshots(SteadyTime now);
  void SendPull(bool again);
  void SendEnd(MemberId to, const std::string& name, bool arrived, std::string_view why);
  SendResult SendSnapshot(MemberId to, Lane lane, const v1::SnapshotMessage& message);

  // First byte of a payload, besides kRaftPayload.
  static constexpr char kSnapshotPayload = 2;
  static constexpr char kNeedsPayload = 3;

  const Options options_;
  Env& env_;
  log::SegmentedLog& log_;
  Owner& owner_;
  Random random_;
  const std::uint64_t life_;
  Members members_;  // as of applied_
  LogIndex applied_;
  std::optional<Consensus> consensus_;  // once what the log recovered is durable
  RaftStatus seen_;                     // as last told to the owner
  Lease lease_;
  LogRetention retention_;
  std::optional<MessageSender> sender_;  // Set together with consensus_.
  std::optional<LogHandoff> handoff_;    // The same.
  double log_pressure_ = 0;
  std::uint64_t max_unapplied_bytes_ = UINT64_MAX;  // Known from the first tick on.

  bool pump_scheduled_ = false;
  Executor::TimerId tick_timer_ = 0;
  std::uint64_t ticks_ = 0;
  bool stalled_ = false;
  std::uint64_t appended_ = 0;  // numbers of Persists
  std::uint64_t durable_ = 0;
  SteadyTime progress_at_;

  ApplyQueue to_apply_;
  std::optional<MembersChange> change_;  // of a group that the owner refused
  bool blocked_ = false;
  bool refused_ = false;  // by Apply, as was logged

  std::uint64_t next_tag_ = 1;
  ReadQueue reads_;
  std::map<MemberId, SteadyTime> heard_;     // members only
  std::map<MemberId, LogIndex> applied_by_;  // members only
  std::deque<LogIndex> applied_at_ticks_;    // applied_ at the last kMinElectionTicks ticks
  std::optional<Handover> handover_;

  std::uint64_t next_snapshot_ = 1;
  std::map<MemberId, SnapshotSender> outgoing_;
  std::map<MemberId, SteadyTime> retry_at_;  // of those whose stream failed
  std::vector<MemberId> stale_;  // of outgoing_: to be ended, their receivers ask for another one
  std::unique_ptr<Incoming> incoming_;

  TaskScope tasks_;
};

}  // namespace etalon::consensus
