// Decides when stored functions run, and orders the read-write ones with plain writes
// (docs/internals/functions.md).
//
// While read-write functions wait or run in a base bucket, it has a lane, which repeats one cycle:
//   1. New plain writes wait in the lane until all earlier writes of the bucket are applied.
//   2. The waiting functions run as one batch on a snapshot.
//   3. Their effects are proposed in one entry, followed by the plain writes that waited.
// So no write comes between what a function reads and what it writes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/record_expiry.h"
#include "engine/transfer/source.h"
#include "env/task_scope.h"
#include "etalon/v1/call.pb.h"
#include "proto/functions.h"
#include "storage/node/base/call_host.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/base/request_budget.h"
#include "storage/node/base/stats.h"
#include "storage/node/functions/function_code.h"
#include "storage/node/functions/function_job.h"
#include "storage/node/functions/function_log.h"
#include "storage/node/functions/function_refs.h"

namespace etalon::storage {

class Functions final : public transfer::RefCounter {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void Finish(const CallTicket& ticket, const Status& status, std::string result) = 0;
    // Repeats the checks of a function that is about to run. If it may not, the owner takes the
    // ticket and returns false.
    virtual bool MayRun(CallTicket& ticket, const v1::Call& call) = 0;
    // Queues a write for the log. Settle must follow when it is applied or lost.
    virtual void Enqueue(CallTicket&& ticket) = 0;
  };

  // The jobs that may run at a time, by FunctionTier.
  static constexpr std::array<std::size_t, 3> kSlots = {2, 32, 2};
  static constexpr std::size_t kMaxBatchCalls = 64;
  // A job of the fast tier takes no further batch at this number of calls.
  static constexpr std::size_t kJobCalls = 32;

  // The references must outlive the instance.
  Functions(const ReplicaParts& parts, CallHost& host, Owner& owner, RequestBudget& budget,
            Stats& stats, Random random)
      : context_(parts.context),
        replica_(parts.replica),
        proposer_(parts.proposer),
        host_(host),
        owner_(owner),
        budget_(budget),
        stats_(stats),
        random_(random) {}

  // kStoredRead or kStoredWrite. UNIMPLEMENTED/UNKNOWN_FUNCTION, or FORMAT_TOO_OLD.
  Result<Function> Classify(std::string_view name);
  // The owner has checked that this replica may serve the call.
  void Call(CallTicket ticket, const v1::Call& call);
  // Enqueues a plain write, now or when the functions of its bucket allow it.
  void Write(CallTicket&& ticket);
  // An enqueued write has been applied or will not be.
  void Settle(const CallTicket& ticket);
  // The filter for a read of the applied state. A read-write function may still extend a record
  // that it saw alive, so the settled time does not pass its time until its effects are settled.
  bucket::ExpiryFilter ExpiryFilterOf(RoutingValue v, UnixTime read_time) const;
  // The earliest time that such a function of any bucket sees, or `next` if that is earlier.
  UnixTime EarliestTime(UnixTime next) const;

  void CloseRw(std::uint8_t level, const std::vector<std::uint32_t>& buckets) override;
  bool Drained(std::uint8_t /*level*/,
               const std::vector<std::uint32_t>& /*buckets*/) const override {
    return refs_.Drained(context_.Now());
  }
  void OpenRw(std::uint8_t level, const std::vector<std::uint32_t>& buckets) override;
  const FunctionRefs& refs() const { return refs_; }

  // Fails the read-write functions and the writes that wait, and discards the running ones.
  void OnLeadershipLost();
  // Fails the waiting calls whose deadline has passed.
  void Expire(SteadyTime now);

 private:
  struct Lane {
    enum class State : std::uint8_t {
      kWaiting,   // For a slot of a slow tier. Plain writes pass meanwhile.
      kDraining,  // For the earlier writes. In a slow tier it has its slot from here on.
      kReady,
      kRunning,
    };
    State state = State::kWaiting;
    FunctionTier tier = FunctionTier::kFast;
    std::deque<FunctionCall> functions;
    std::deque<CallTicket> writes;
  };
  // What waits for a slot: a read-only call, or else a lane.
  struct Turn {
    std::uint32_t lane = 0;
    std::optional<FunctionCall> read = {};
  };
  struct Tier {
    std::size_t used = 0;  // Slots.
    std::deque<Turn> turns;
  };
  // The read-write functions of a base bucket that hold a reference.
  struct Unsettled {
    std::size_t calls = 0;
    UnixTime time = UnixTime::max();  // The earliest that one of them sees.
  };

  Tier& TierOf(FunctionTier tier) { return tiers_[static_cast<std::size_t>(tier)]; }
  std::uint32_t LaneOf(RoutingValue value) const;
  const std::shared_ptr<const FunctionCode>& CurrentCode();
  void Add(FunctionCall call);
  void Enqueue(CallTicket&& ticket);
  // Lets the lane's plain writes go, and begins its next cycle or removes it.
  void BeginCycle(std::uint32_t id);
  void CheckDrained(std::uint32_t id);
  void Schedule();
  void StartJobs();
  void StartFastJob();
  // Returns the calls of a turn that may run now, with their references.
  FunctionBatch TakeBatch(Turn turn);
  bool Prepare(FunctionCall& call);
  void SetTimeOfRead(FunctionCall& call) const;
  void SetTimeOfWrites(std::uint32_t lane, FunctionBatch& batch);
  // Takes over a used slot.
  void Start(FunctionTier tier, std::vector<FunctionBatch> batches);
  void OnRead(FunctionCall call);
  void OnWrites(FunctionBatch batch, bool same_term);
  // Fails each call whose result does not fit. The others that follow such a call run again.
  void ReserveResults(FunctionBatch& batch);
  void LogOutput(const FunctionCall& call);
  void ReleaseWriteRef(RoutingValue value);

  ReplicaContext& context_;
  const ReplicaView& replica_;
  Proposer& proposer_;
  CallHost& host_;
  Owner& owner_;
  RequestBudget& budget_;
  Stats& stats_;
  Random random_;
  FunctionCache cache_;
  FunctionRefs refs_;
  FunctionLog log_;
  std::map<std::uint32_t, Unsettled> unsettled_;
  std::vector<std::uint32_t> in_flight_;  // The enqueued writes of each base bucket.
  std::map<std::uint32_t, Lane> lanes_;
  std::array<Tier, 3> tiers_;
  std::vector<std::uint32_t> drained_;  // The ready lanes that have a slot of a slow tier.
  std::deque<FunctionCall> parked_;     // Their buckets are closed.
  std::uint64_t terms_lost_ = 0;
  bool scheduled_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::storage
