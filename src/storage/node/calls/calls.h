// Calls on one shard's replica: admission, batching of writes into log entries, linearizable and
// labelled-stale reads, and the writes that wait for the end of a move. Single-threaded; the Host
// does what crosses the outside.
//
// Every call is answered exactly once. Whatever waits here is answered when its deadline passes at
// the latest; a write that was proposed when its outcome is known, which is decided by the log and
// not by the caller's patience. Queues are bounded in bytes: over the bound a call is refused with
// RESOURCE_EXHAUSTED before it is queued.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "common/recent_texts.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/state_machine.h"
#include "env/transport.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/base/call_host.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/base/request_budget.h"
#include "storage/node/base/stats.h"
#include "storage/node/calls/mutate_results.h"
#include "storage/node/calls/write_pacer.h"
#include "storage/node/functions/functions.h"
#include "storage/node/reads/expiry_waits.h"
#include "storage/node/reads/prefetcher.h"
#include "storage/node/reads/read_check.h"
#include "storage/node/reads/reads.h"

namespace etalon::storage {

struct CallLimits {
  std::uint64_t queued_bytes = 64u << 20;      // Of calls that are admitted and not answered.
  std::uint64_t checkpoint_bytes = 32u << 20;  // As in NodeOptions.
};

class Calls : private ColdReads::Owner, private Functions::Owner {
 public:
  static constexpr std::uint64_t kMaxHeldBytes = 16u << 20;
  // Of one log entry; a larger call stands alone. Few calls, so that the first of many that came
  // together are answered, and the next ones on their way, while the others are still applied.
  static constexpr std::uint64_t kMaxEntryBytes = 1u << 20;
  static constexpr std::size_t kMaxEntryCalls = 64;
  static constexpr Duration kDefaultTimeout = std::chrono::seconds(10);
  static constexpr Duration kMaxTimeout = std::chrono::minutes(10);
  static constexpr Duration kRejectionAlertFor = std::chrono::seconds(30);

  Calls(const ReplicaParts& parts, CallHost& host, Stats& stats, Random random,
        std::uint64_t max_request_ids, CallLimits limits = {});

  // A serialized v1::Call from `from`, whose topology has that version. `sink`, if set, gets the
  // answer instead of Host::Reply.
  void Handle(const NodeName& from, std::string bytes, CallerTopology topology,
              CallTicket::Sink sink = nullptr);
  // The same for all calls of a frame, in order.
  // Takes the calls out of `frame`.
  void Handle(const NodeName& from, v1::CallFrame& frame);

  // What Call.timeout_millis means.
  static Duration TimeoutOf(std::uint32_t millis);
  SteadyTime Now() const { return context_.Now(); }
  // Runs `task` in a later turn of the loop, unless this object has ended. Until then it is not
  // idle.
  void Later(UniqueFunction<void()> task);

  // ---- told by the owner ----
  // See Prefetcher::Ready.
  bool ReadyToApply(std::span<const consensus::Entry> entries, UniqueFunction<void()> resume) {
    return prefetcher_.Ready(entries, std::move(resume));
  }
  void OnOutcome(CallTicket&& ticket, bucket::CallOutcome outcome);
  // It will never be applied (NON_MASTER), or nobody here can tell (OUTCOME_UNKNOWN).
  void OnLost(CallTicket ticket, const Status& status);
  // A group of entries was applied, and its outcomes are reported.
  void OnApplied() { expiry_.OnChange(); }
  void OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row);
  void OnRebase();
  // From now on writes of this bucket wait, bounded in bytes and by their deadlines, those too that
  // come back from apply with TRANSFER_IS_IN_PROGRESS. Over the bound they are rejected.
  void StartHold(std::uint32_t bucket) { held_[bucket]; }
  // Held calls are decided by what applied state says now: tried again here, or answered with where
  // the bucket is.
  void EndHold(std::uint32_t bucket);
  // Not the leader any more: queued and held writes are answered NON_MASTER.
  void OnLeadershipLost();
  // The peer has taken most of what waited for it.
  void Resume(const NodeName& peer);
  // The peer is gone: its reads that were put off are not run.
  void Forget(const NodeName& peer);
  void OnTick();  // deadlines of calls that wait, leases of scans

  std::uint64_t queued_bytes() const { return queued_bytes_; }
  std::uint64_t held_bytes() const { return held_bytes_; }
  bool idle() const { return queued_bytes_ == 0 && later_ == 0; }
  std::uint64_t open_writes() const { return open_writes_; }
  const Scans& scans() const { return reads_.scans(); }
  Functions& functions() { return functions_; }
  RequestBudget& budget() { return budget_; }
  // The error messages of the limits that have rejected a write within kRejectionAlertFor.
  std::vector<std::string> RejectingLimits() const { return rejections_.All(context_.Now()); }

 private:
  void Admit(CallTicket ticket, std::string bytes, v1::Call* parsed);
  void HandleStored(CallTicket ticket, const v1::Call& call);
  void HandleWrite(CallTicket&& ticket, const v1::Call& call);
  // These five return false if they have answered the call or keep it for later.
  bool MayWrite(CallTicket& ticket, const v1::Call& call);
  bool MayRun(CallTicket& ticket, const v1::Call& call) override;
  bool IsFirstAttempt(const CallTicket& ticket, const v1::Call& call);
  bool PrepareExpiries(CallTicket& ticket, const v1::Call& call);
  bool ReserveResult(CallTicket& ticket, const v1::Call& call);
  void Enqueue(CallTicket&& ticket) override;
  // Takes back an enqueued write that is applied or never will be.
  void Settle(CallTicket* ticket);
  void HandleRead(CallTicket ticket, const v1::Call& call);
  void Read(CallTicket ticket, const v1::Call& call);
  Status CheckLevel(const v1::Call& call) const;
  Status CheckFunctionWrite(const v1::Call& call) const;
  Status CheckAllowed(const CallTicket& ticket) const;
  void NoteRejectedWrite(const Status& why);
  bool Hold(CallTicket& ticket);
  bool PutOff(CallTicket& ticket);
  void ScheduleFlush(bool paused);
  // `paused`: the writes have waited since they were admitted.
  void Flush(bool paused);
  void Finish(const CallTicket& ticket, const Status& status, std::string result = {}) override;
  void Retry(CallTicket ticket) override;

  ReplicaContext& context_;
  ReplicaView& replica_;
  const WriteAdmission& admission_;
  Proposer& proposer_;
  CallHost& host_;
  Stats& stats_;
  RequestBudget budget_;
  RecentTexts rejections_{kRejectionAlertFor, /*capacity=*/16};
  const std::uint64_t max_queued_bytes_;
  MutateResults results_{host_, budget_};
  ExpiryWaits expiry_;
  Reads reads_;
  Functions functions_;
  Prefetcher prefetcher_;
  ReadCheck read_check_;
  WritePacer pacer_;
  std::deque<CallTicket> writes_;  // admitted, not yet proposed
  bool flush_scheduled_ = false;
  std::map<std::uint32_t, std::deque<CallTicket>> held_;
  std::map<NodeName, std::deque<CallTicket>> put_off_;  // reads, by who asks
  std::uint64_t queued_bytes_ = 0;
  std::uint64_t effects_bytes_ = 0;  // Of the functions that have run and are not applied yet.
  std::uint64_t open_writes_ = 0;    // admitted and not answered
  std::uint64_t held_bytes_ = 0;
  std::size_t later_ = 0;  // tasks of Later that have not run
};

}  // namespace etalon::storage
