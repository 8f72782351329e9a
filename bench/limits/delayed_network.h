// Gives connections over 127.0.0.1 a round trip, as between zones. It needs no netem.
#pragma once

#include <atomic>
#include <memory>
#include <thread>

#include "common/status.h"
#include "common/time.h"
#include "env/posix/fd.h"

namespace etalon::bench {

// A private network namespace, in which every packet passes a TUN device and a delay queue.
class DelayedNetwork {
 public:
  // Moves the calling thread into the namespace for good. The threads and processes that it starts
  // afterwards are in it too, so call this before the first use of gRPC.
  // FAILED_PRECONDITION, with the remedy, without root, /dev/net/tun or the program `ip`.
  static Result<std::unique_ptr<DelayedNetwork>> Enter(Duration round_trip);
  // No packet is delivered afterwards. Stop the servers first.
  ~DelayedNetwork();
  DelayedNetwork(const DelayedNetwork&) = delete;
  DelayedNetwork& operator=(const DelayedNetwork&) = delete;

 private:
  DelayedNetwork(Fd device, Duration one_way);
  void Forward();

  const Fd device_;
  const Duration one_way_;
  std::atomic<bool> stop_ = false;
  std::thread forwarder_;
};

}  // namespace etalon::bench
