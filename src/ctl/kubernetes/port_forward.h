#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "common/status.h"
#include "ctl/kubernetes/kubectl.h"
#include "env/posix/child_process.h"

namespace etalon::ctl {

// A `kubectl port-forward` from 127.0.0.1 to a pod's gRPC port. kubectl exits when a connection to
// the pod fails, so a forward to a deleted pod seems open until it is used. Threads: any.
class PortForward {
 public:
  // Returns once the local port accepts connections. With `local_port` 0, kubectl picks a free one.
  // Fails with PERMISSION_DENIED or UNAVAILABLE.
  static Result<std::shared_ptr<PortForward>> Open(const Kubectl& kubectl, const std::string& pod,
                                                   std::uint16_t local_port = 0);

  PortForward(std::unique_ptr<ChildProcess> process, std::uint16_t port)
      : process_(std::move(process)), port_(port) {}

  bool open() const { return process_->running(); }
  std::uint16_t port() const { return port_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

 private:
  const std::unique_ptr<ChildProcess> process_;
  const std::uint16_t port_;
};

}  // namespace etalon::ctl
