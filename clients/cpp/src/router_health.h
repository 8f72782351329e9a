// Tells a frozen router from one that waits for a shard, which still responds to a probe at once.
#pragma once

#include <atomic>
#include <chrono>
#include <optional>

#include "clock.h"

namespace etalon::client::internal {

// Any thread may call state(). Only the client's thread calls the other methods.
class RouterHealth {
 public:
  enum class State {
    kResponsive,
    kSuspect,  // It has not responded to a probe, but another router has. It gets no new calls.
    kFrozen,   // It has been suspect for too long. Its calls move to other routers.
  };

  // How long a router may owe a response before it is probed.
  static constexpr std::chrono::milliseconds kProbeAfter{200};
  // How long it may be suspect, unless it has recently proved to be only slow.
  static constexpr std::chrono::milliseconds kFirstPatience{200};

  State state() const { return state_; }
  TimePoint last_response() const { return last_response_; }
  // Since when a probe is without a response.
  const std::optional<TimePoint>& probed() const { return probed_; }

  // A call is waiting for the router.
  void Expect(TimePoint now);
  // Starts a probe, unless one is in progress.
  void Probe(TimePoint now);
  void OnResponse(TimePoint now);
  // The next response comes on a new connection, so its delay says nothing about the link.
  void OnDisconnect() { disconnected_ = true; }
  // `latest_response` is the last time at which any usable router responded.
  void Advance(TimePoint latest_response, TimePoint now);

 private:
  std::atomic<State> state_ = State::kResponsive;
  TimePoint last_response_ = TimePoint::min();
  std::optional<TimePoint> expected_;
  std::optional<TimePoint> probed_;
  TimePoint suspected_ = {};
  Clock::duration patience_ = kFirstPatience;
  TimePoint last_slow_response_ = {};
  bool disconnected_ = false;
};

}  // namespace etalon::client::internal
