// The reads of calls that missed the cache or are expected to. They run in the read pool, a bounded
// number at a time.
//
// A call that finds no free slot waits without a snapshot, and starts over when its turn comes.
// So only the running reads pin memory. Each ticket is given back to the owner exactly once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/record_expiry.h"
#include "env/task_scope.h"
#include "storage/node/base/call_host.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"

namespace etalon::storage {

Status ReadTooLate();
// Whether a read failed because a snapshot from the leader has replaced the store that it read.
inline bool IsStoreReplaced(const Status& status) {
  return status.code() == Code::kAborted && status.reason() == Reason::kNone &&
         !bucket::IsExpiryUnsettled(status);
}

class ColdReads {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void Finish(const CallTicket& ticket, const Status& status, std::string result) = 0;
    // Handles the read again, including the checks of leadership and ownership.
    virtual void Retry(CallTicket ticket) = 0;
  };

  // One read. It owns everything that Run uses.
  class Job {
   public:
    virtual ~Job() = default;
    // Runs in the pool, and may wait for the disk.
    virtual void Run() = 0;
    // Returns the call's result. Runs on the core executor, unless the result is not needed.
    virtual Result<std::string> TakeResult() = 0;
  };

  static constexpr std::size_t kMaxRunning = 64;
  static constexpr std::size_t kMaxWaiting = 8192;
  // Fewer reads run at a time if results as large as the recent ones would exceed this.
  static constexpr std::uint64_t kResultBytes = std::uint64_t{8} << 20;

  // Both must outlive the instance.
  ColdReads(const ReplicaParts& parts, CallHost& host, Owner& owner)
      : context_(parts.context), host_(host), owner_(owner) {}

  bool HasSlot() const;
  // Requires HasSlot().
  void Start(CallTicket ticket, std::unique_ptr<Job> job);
  // Retries the call when a slot is free, or rejects it if too many are waiting.
  void Wait(CallTicket ticket);
  // Fails the calls whose deadline has passed. A running read keeps its slot until it ends.
  void Expire(SteadyTime now);

 private:
  void OnDone(std::uint64_t id, Job& job);
  void Deliver(CallTicket ticket, Job& job);

  ReplicaContext& context_;
  CallHost& host_;
  Owner& owner_;
  std::deque<CallTicket> waiting_;
  std::map<std::uint64_t, CallTicket> unanswered_;  // Of the running reads, by their IDs.
  std::size_t running_ = 0;
  std::uint64_t last_id_ = 0;
  std::uint64_t recent_bytes_ = 0;  // A decaying maximum of the sizes of results.
  TaskScope tasks_;
};

}  // namespace etalon::storage
