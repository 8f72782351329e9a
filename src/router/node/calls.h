// All calls that are under way: one CallMachine each, driven here. Admits them within bounds, sends
// their tries through the outbox, matches the answers, wakes those that wait.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "etalon/v1/router.pb.h"
#include "router/call/call.h"
#include "router/call/outbox.h"
#include "router/node/alarms.h"
#include "router/node/backlogs.h"
#include "router/node/blocked_calls.h"
#include "router/node/counters.h"
#include "router/node/host.h"
#include "router/node/outages.h"
#include "router/node/slow_call_log.h"
#include "router/node/windows.h"

namespace etalon::router {

struct CallsOptions {
  CallOptions call;
  Outbox::Options outbox;
  Duration default_timeout = std::chrono::seconds(10);
  std::uint64_t client_bytes = 16u << 20;  // of unanswered calls, for one client
  std::uint64_t total_bytes = 256u << 20;  // the same for all clients together
  ParkingLimits parking;
};

class Calls {
 public:
  Calls(CallsOptions options, Host& host, Clients& clients, Counters& counters, SlowCallLog& slow)
      : options_(options),
        host_(host),
        counters_(counters),
        slow_(slow),
        outbox_(options.outbox),
        windows_(options.client_bytes, options.total_bytes, options.parking, clients),
        blocked_(outages_, windows_, clients) {}

  // Takes a call or refuses it at once: RESOURCE_EXHAUSTED / OVERLOADED before anything is queued,
  // INVALID_ARGUMENT for a write in a mode for reads.
  void Admit(SteadyTime now, Caller caller, const v1::ClientCall& call, RoutingValue value,
             std::uint32_t bucket_count);
  void OnReplies(SteadyTime now, const NodeName& from, const std::string& frame);

  // News; `bucket` of any level.
  bool AnyWaitsForBuckets() const { return !by_bucket_.empty(); }
  void OnBucketNews(SteadyTime now, BucketId bucket, bool writable, std::uint32_t bucket_count);
  // `leader` empty: none is known.
  void OnReplicaNews(SteadyTime now, ShardUid shard, const NodeName& leader);
  void OnTopologyNews(SteadyTime now);
  // What is out at `peer` will not be answered.
  void OnPeerLost(SteadyTime now, const NodeName& peer, Loss why);
  // Ends every call that may write with `why`, and sends none of their queued tries.
  void DropWrites(SteadyTime now, const Status& why);

  void OnWake(SteadyTime now);
  SteadyTime wake() const { return std::min({alarms_.next(), sweep_at_, release_at_}); }
  // Sends what need not wait for more; at the end of a turn that asked for it, and at flush_at().
  void Flush(SteadyTime now, const v1::CallFrame& head,
             const std::function<SendResult(const NodeName&, std::string)>& send);

  SteadyTime flush_at() const { return outbox_.flush_at(); }

  std::size_t size() const { return calls_.size(); }
  std::uint64_t bytes() const { return windows_.cost(); }

 private:
  using Number = std::uint64_t;

  static constexpr Duration kSweepInterval = std::chrono::milliseconds(100);

  struct Pending {
    Pending(const CallMachine::Traits& traits, const CallOptions& options)
        : machine(traits, options) {}
    CallMachine machine;
    Caller caller;
    Function function = Function::kOther;
    std::string fields;  // of the v1::Call, serialized: those that all tries have in common
    CallTrace trace;
    std::uint32_t base_bucket = 0;   // level 0
    std::uint64_t queued_bytes = 0;  // of the try that is out; 0: none is
    std::uint64_t wire_id = 0;       // of the try that is out or was the last
    Windows::Client client;
    Flow flow;        // Of the current try or wait.
    SteadyTime sent;  // When the last try was queued.
    BlockedCalls::State blocked;
    bool paced = false;        // Its tries pass the client's ReadPacer.
    bool held = false;         // It waits in that pacer.
    bool extended = false;     // The last try has outlasted the timeout that the storage was given.
    bool lacks_space = false;  // It waits because its storage has too many bytes in flight.
  };
  using Table = std::map<Number, Pending>;

  void OnReply(SteadyTime now, const NodeName& from, v1::CallReply* reply);
  void Perform(SteadyTime now, Number number, Pending& pending, CallMachine::Output output);
  void Ask(const CallMachine::Output& output);
  bool Send(SteadyTime now, Number number, Pending& pending, const CallMachine::Send& send);
  void Wait(SteadyTime now, Number number, Pending& pending, const CallMachine::Wait& wait);
  void Finish(SteadyTime now, Table::iterator it, const Status& status, std::string&& result);
  void StopWaiting(Number number, Pending& pending);
  void EndTry(SteadyTime now, Pending& pending);
  void Wake(SteadyTime now, const std::vector<Number>& numbers);
  void Refuse(const Caller& caller, const v1::ClientCall& call, const Status& why);
  void OnAlarm(SteadyTime now, Number number);
  // Ends the try or the wait of a call. A try that has not left will not.
  void Interrupt(SteadyTime now, Number number, Pending& pending);

  // False if the call was held back or returned instead.
  bool MaySend(SteadyTime now, Number number, Pending& pending);
  // Sends the held reads that their pacers have space for.
  void ReleaseHeld(SteadyTime now);
  // Finds the calls that are blocked: see Outages.
  void Sweep(SteadyTime now);
  bool IsBlocked(SteadyTime now, const Pending& pending);
  bool KeepBlocked(SteadyTime now, Pending& pending);
  void ReturnEarly(SteadyTime now, Number number, Pending& pending);

  const CallsOptions options_;
  Host& host_;
  Counters& counters_;
  SlowCallLog& slow_;
  Outbox outbox_;
  std::set<std::uint64_t> withdrawn_;  // Wire IDs that the next Flush removes from the outbox.
  Windows windows_;
  Outages outages_;
  BlockedCalls blocked_;
  Backlogs backlogs_;
  std::set<NodeName> holding_;  // The clients that may have held reads.
  SteadyTime sweep_at_ = SteadyTime::max();
  SteadyTime release_at_ = SteadyTime::max();
  Number last_ = 0;
  Table calls_;  // as they came
  Alarms<Number> alarms_;
  std::set<std::pair<std::uint32_t, Number>> by_bucket_;  // level 0 of what is waited for
  std::set<std::pair<ShardUid, Number>> by_shard_;
  std::set<Number> by_topology_;
};

}  // namespace etalon::router
