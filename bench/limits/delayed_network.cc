#include "bench/limits/delayed_network.h"

#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <ctime>
#include <deque>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

namespace etalon::bench {
namespace {

constexpr std::string_view kDevice = "delay";
constexpr std::size_t kMaxPacketBytes = 65'535;
// Further packets wait in the device, which drops them when it is full, as a switch would.
constexpr std::size_t kMaxQueuedPackets = 4096;
constexpr Duration kStopCheck = std::chrono::milliseconds(100);

// Packets that are sent here go to the device before the local table is consulted. They return
// from the device with a local source address, which the kernel must be told to accept.
constexpr char kRouting[] = R"(set -e
PATH=$PATH:/usr/sbin:/sbin
ip link set lo up
ip link set delay mtu 65535 txqueuelen 4096 up
echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
echo 1 >/proc/sys/net/ipv4/conf/all/accept_local
echo 0 >/proc/sys/net/ipv4/conf/all/rp_filter
echo 0 >/proc/sys/net/ipv4/conf/delay/rp_filter
ip route add 127.0.0.0/8 dev delay src 127.0.0.1 table 100
ip rule add priority 10 iif lo table 100
ip rule add priority 20 table local
ip rule del priority 0)";

Status NoRoundTrip(const std::string& why) {
  return FailedPrecondition(
      Reason::kNone,
      "cannot add a round trip: " + why + ". It needs root, /dev/net/tun and the package iproute2");
}

Status CallFailed(const std::string& call) {
  return NoRoundTrip(call + ": " + std::generic_category().message(errno));
}

}  // namespace

Result<std::unique_ptr<DelayedNetwork>> DelayedNetwork::Enter(Duration round_trip) {
  if (unshare(CLONE_NEWNET) != 0) return CallFailed("unshare");
  Fd device(open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC));
  if (!device) return CallFailed("open");
  ifreq request = {};
  kDevice.copy(request.ifr_name, kDevice.size());
  request.ifr_flags = IFF_TUN | IFF_NO_PI;
  if (ioctl(device.get(), TUNSETIFF, &request) != 0) return CallFailed("TUNSETIFF");
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread starts processes yet.
  if (std::system(kRouting) != 0) return NoRoundTrip("the routes cannot be set up");
  return std::unique_ptr<DelayedNetwork>(new DelayedNetwork(std::move(device), round_trip / 2));
}

DelayedNetwork::DelayedNetwork(Fd device, Duration one_way)
    : device_(std::move(device)), one_way_(one_way), forwarder_([this] { Forward(); }) {}

DelayedNetwork::~DelayedNetwork() {
  stop_ = true;
  forwarder_.join();
}

void DelayedNetwork::Forward() {
  using Clock = std::chrono::steady_clock;
  // Waiting for a core would add to the delay. Without the permission, the delay is only less
  // exact.
  const sched_param priority{.sched_priority = 1};
  (void)sched_setscheduler(0, SCHED_FIFO, &priority);
  (void)prctl(PR_SET_TIMERSLACK, 1);

  std::deque<std::pair<Clock::time_point, std::string>> queue;
  std::string buffer(kMaxPacketBytes, '\0');
  while (!stop_) {
    while (queue.size() < kMaxQueuedPackets) {
      const ssize_t size = read(device_.get(), buffer.data(), buffer.size());
      if (size <= 0) break;
      queue.emplace_back(Clock::now() + one_way_, buffer.substr(0, static_cast<std::size_t>(size)));
    }
    for (const auto now = Clock::now(); !queue.empty() && queue.front().first <= now;) {
      const std::string& packet = queue.front().second;
      // A packet that the kernel rejects is lost, and TCP sends it again.
      [[maybe_unused]] const ssize_t written = write(device_.get(), packet.data(), packet.size());
      queue.pop_front();
    }
    const Duration wait =
        queue.empty() ? kStopCheck
                      : std::clamp<Duration>(queue.front().first - Clock::now(), {}, kStopCheck);
    const timespec timeout{.tv_sec = 0, .tv_nsec = wait / std::chrono::nanoseconds(1)};
    pollfd readable{.fd = device_.get(), .events = POLLIN, .revents = 0};
    (void)ppoll(&readable, queue.size() < kMaxQueuedPackets ? 1 : 0, &timeout, nullptr);
  }
}

}  // namespace etalon::bench
