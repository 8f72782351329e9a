// Tells an attempt that waits in a storage's queue from one that is lost.
#pragma once

#include <chrono>
#include <map>

#include "common/time.h"
#include "env/transport.h"

namespace etalon::router {

class Backlogs {
 public:
  // `peer` has answered an attempt that was sent at `sent`.
  void OnReply(SteadyTime now, const NodeName& peer, SteadyTime sent) {
    if (now - sent >= kQueuedAfter) peers_[peer] = {now, sent};
  }

  // Whether `peer` is still delivering replies to attempts from about the time `sent`, or earlier.
  bool IsDraining(SteadyTime now, const NodeName& peer, SteadyTime sent) const {
    const auto found = peers_.find(peer);
    return found != peers_.end() && now - found->second.received < kSlack &&
           found->second.sent < sent + kSlack;
  }

  void Forget(SteadyTime now) {
    std::erase_if(peers_, [now](const auto& peer) { return now - peer.second.received >= kSlack; });
  }

 private:
  // A quicker reply has passed no queue.
  static constexpr Duration kQueuedAfter = std::chrono::milliseconds(100);
  // The longest gap between replies, and how far they may be out of order.
  static constexpr Duration kSlack = std::chrono::seconds(1);

  struct Reply {
    SteadyTime received;
    SteadyTime sent;
  };

  std::map<NodeName, Reply> peers_;  // The latest reply that had been queued.
};

}  // namespace etalon::router
