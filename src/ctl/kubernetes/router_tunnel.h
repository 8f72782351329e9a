#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "common/status.h"
#include "common/time.h"
#include "ctl/kubernetes/kubectl.h"
#include "ctl/kubernetes/port_forward.h"

namespace etalon::ctl {

// A local address that leads to some router of a collection. When that router goes away, the same
// port is forwarded to another one, so clients only have to reconnect.
class RouterTunnel {
 public:
  // Whether a router responds at the address. It runs on the tunnel's thread and detects a forward
  // that hangs, for example because the node is down.
  using Probe = std::function<bool(const std::string& address)>;

  RouterTunnel(Kubectl kubectl, Probe probe, Duration probe_interval = std::chrono::seconds(2));
  RouterTunnel(const RouterTunnel&) = delete;
  RouterTunnel& operator=(const RouterTunnel&) = delete;
  ~RouterTunnel();

  // Opens the tunnel unless it is open, and returns its address, which never changes. UNAVAILABLE
  // if no router is running. Call it from one thread only.
  Result<std::string> Open();

 private:
  Status ForwardToRouter();
  void Maintain();
  void Reopen();
  // Returns false if the tunnel is being destroyed.
  bool Pause(Duration duration);

  const Kubectl kubectl_;
  const Probe probe_;
  const Duration probe_interval_;
  std::string address_;

  // Once the thread has started, only it uses these.
  std::uint16_t port_ = 0;
  std::string pod_;
  std::shared_ptr<PortForward> forward_;

  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace etalon::ctl
