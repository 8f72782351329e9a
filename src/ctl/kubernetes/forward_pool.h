#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "common/status.h"
#include "common/time.h"
#include "ctl/kubernetes/kubectl.h"
#include "ctl/kubernetes/port_forward.h"

namespace etalon::ctl {

// Port-forwards to the pods of a collection, opened on first use. At most `capacity` stay open,
// unless callers hold more than that. Threads: any.
class ForwardPool {
 public:
  ForwardPool(Kubectl kubectl, std::size_t capacity,
              Duration first_backoff = std::chrono::milliseconds(250))
      : kubectl_(std::move(kubectl)), capacity_(capacity), first_backoff_(first_backoff) {}

  // Opens the forward again if it has ended. During the backoff after an attempt, it returns the
  // last error instead.
  Result<std::shared_ptr<PortForward>> Get(const std::string& pod);
  // Closes a forward through which the pod did not respond.
  void Discard(const std::string& pod, const Status& error);

 private:
  struct Entry {
    std::shared_ptr<PortForward> forward;
    Status error;
    std::chrono::steady_clock::time_point attempted;
    Duration backoff{};
    std::uint64_t last_use = 0;
  };

  void EvictIfFull();

  const Kubectl kubectl_;
  const std::size_t capacity_;
  const Duration first_backoff_;
  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
  std::size_t opening_ = 0;
  std::uint64_t uses_ = 0;
};

}  // namespace etalon::ctl
