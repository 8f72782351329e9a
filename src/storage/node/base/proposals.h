// What this replica proposed and has not seen applied, by log index.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/state_machine.h"
#include "env/transport.h"
#include "proto/functions.h"
#include "storage/node/base/call_timer.h"

namespace etalon::storage {

// What a router says about its topology, as in v1::CallFrame.
struct CallerTopology {
  TopologyVersion version;  // 0 if it is not known.
  std::uint32_t required_drops = 0;
};

// One admitted call on its way.
struct CallTicket {
  using Sink = UniqueFunction<void(Status, std::string result)>;

  NodeName from;
  std::uint64_t id = 0;
  std::string bytes;  // the serialized v1::Call, as it stands in the log
  Function function = Function::kOther;
  RoutingValue value;
  CallerTopology topology;
  Deadline deadline;
  CallTimer timer;
  std::shared_ptr<Sink> sink;  // gets the answer instead of the transport
  // Of a stored function that has run: the serialized v1::Call that is logged in place of `bytes`.
  std::string effects;
  bool joined = false;  // The effects must be in the same entry as the write before them.
  std::uint64_t reserved_bytes = 0;  // For the result that its request ID keeps. See RequestBudget.
  std::uint32_t reply_bytes = 0;     // Reserved for the reply to a mutate. See MutateResults.
  std::uint32_t needed_bytes = 0;    // The size of its result at the last attempt.
  UnixTime read_time;  // Of a read: ExpiryFilter::current. Zero if it may see an expiry late.
  std::shared_ptr<std::optional<Status>> readable;  // See ReadCheck.

  const std::string& logged() const { return effects.empty() ? bytes : effects; }
};

using ControlDone = UniqueFunction<void(Status)>;

class Proposals {
 public:
  struct Pending {
    Term term;
    std::vector<CallTicket> calls;
    ControlDone control;
  };

  void Add(LogIndex index, Pending pending) { pending_[index] = std::move(pending); }

  // What waited for this index, if anything did.
  std::optional<Pending> Take(LogIndex index) {
    auto it = pending_.find(index);
    if (it == pending_.end()) return std::nullopt;
    Pending out = std::move(it->second);
    pending_.erase(it);
    return out;
  }
  // Everything, when this replica stops leading: whether it will be applied is not known here any
  // more.
  std::map<LogIndex, Pending> TakeAll() { return std::exchange(pending_, {}); }
  std::size_t size() const { return pending_.size(); }

 private:
  std::map<LogIndex, Pending> pending_;
};

}  // namespace etalon::storage
