#include "ctl/kubernetes/router_tunnel.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <utility>
#include <vector>

namespace etalon::ctl {
namespace {

constexpr Duration kTunnelTick = std::chrono::milliseconds(100);
constexpr Duration kMaxTunnelBackoff = std::chrono::seconds(4);
constexpr std::size_t kRoutersPerAttempt = 3;

}  // namespace

RouterTunnel::RouterTunnel(Kubectl kubectl, Probe probe, Duration probe_interval)
    : kubectl_(std::move(kubectl)), probe_(std::move(probe)), probe_interval_(probe_interval) {}

RouterTunnel::~RouterTunnel() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

Result<std::string> RouterTunnel::Open() {
  if (!address_.empty()) return address_;
  ETALON_RETURN_IF_ERROR(ForwardToRouter());
  address_ = forward_->address();
  thread_ = std::thread([this] { Maintain(); });
  return address_;
}

Status RouterTunnel::ForwardToRouter() {
  ETALON_ASSIGN_OR_RETURN(std::vector<Pod> pods, kubectl_.ListPods(/*only_routers=*/true));
  std::vector<std::string> routers = RoutersByPreference(std::move(pods), pod_);
  routers.resize(std::min(routers.size(), kRoutersPerAttempt));
  Status error =
      Unavailable(Reason::kUnreachableReplicaset, "no router of " + kubectl_.collection() +
                                                      " is running; check 'kubectl etalon " +
                                                      kubectl_.collection() + " status'");
  for (const std::string& router : routers) {
    auto opened = PortForward::Open(kubectl_, router, port_);
    if (opened.ok()) {
      forward_ = *std::move(opened);
      port_ = forward_->port();
      pod_ = router;
      return OkStatus();
    }
    error = opened.status();
    if (error.code() == Code::kPermissionDenied || !Pause({})) break;
  }
  return error;
}

void RouterTunnel::Maintain() {
  auto opened_at = std::chrono::steady_clock::now();
  auto probed_at = opened_at;
  int failed_probes = 0;
  Duration backoff = kTunnelTick;
  while (Pause(kTunnelTick)) {
    if (forward_->open() && std::chrono::steady_clock::now() >= probed_at + probe_interval_) {
      failed_probes = probe_(address_) ? 0 : failed_probes + 1;
      probed_at = std::chrono::steady_clock::now();
    }
    if (forward_->open() && failed_probes < 2) continue;
    forward_.reset();
    // A forward to a crashing router opens, and then ends with the first connection.
    const bool short_lived = std::chrono::steady_clock::now() < opened_at + kMaxTunnelBackoff;
    backoff = short_lived ? std::min(2 * backoff, kMaxTunnelBackoff) : kTunnelTick;
    if (Pause(backoff)) Reopen();
    opened_at = probed_at = std::chrono::steady_clock::now();
    failed_probes = 0;
  }
}

void RouterTunnel::Reopen() {
  constexpr int kQuietAttempts = 3;
  Duration backoff = kTunnelTick;
  for (int attempt = 1;; ++attempt) {
    const Status status = ForwardToRouter();
    if (status.ok()) return;
    // The calls that wait for the tunnel can only report a timeout.
    if (attempt == kQuietAttempts)
      std::fprintf(stderr, "etalonctl: %s; retrying\n", status.message().c_str());
    backoff = std::min(2 * backoff, kMaxTunnelBackoff);
    if (!Pause(backoff)) return;
  }
}

bool RouterTunnel::Pause(Duration duration) {
  std::unique_lock lock(mutex_);
  return !wake_.wait_for(lock, duration, [this] { return stopping_; });
}

}  // namespace etalon::ctl
