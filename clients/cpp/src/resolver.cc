#include "resolver.h"

#include <arpa/inet.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string_view>
#include <thread>
#include <utility>

#include "errors.h"

namespace etalon::client::internal {
namespace {

constexpr std::chrono::milliseconds kMinLookupInterval{500};
constexpr std::chrono::seconds kMaxLookupInterval{10};

bool IsIpAddress(const std::string& host) {
  in6_addr parsed{};
  return inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

}  // namespace

std::string HostPort::ToString() const {
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + port;
}

Result<HostPort> ParseAddress(const std::string& address) {
  constexpr std::string_view kScheme = "dns:///";
  const Error malformed = MalformedError(
      "a router address must be HOST:PORT or [IPV6]:PORT, but it is '" + address + "'");
  std::string_view text = address;
  if (text.starts_with(kScheme)) text.remove_prefix(kScheme.size());
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return malformed;
  std::string_view host = text.substr(0, colon);
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (host.empty() || host.find_first_of(bracketed ? "/, " : "/, :[]") != std::string_view::npos)
    return malformed;
  std::uint16_t port = 0;
  const char* end = text.data() + text.size();
  if (std::from_chars(text.data() + colon + 1, end, port).ptr != end || port == 0) return malformed;
  return HostPort{std::string(host), std::to_string(port)};
}

Result<std::vector<std::string>> SystemLookup(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (const int code = getaddrinfo(host.c_str(), nullptr, &hints, &list); code != 0)
    return MakeError(grpc::UNAVAILABLE, "", "cannot resolve " + host + ": " + gai_strerror(code));
  std::vector<std::string> ips;
  for (const addrinfo* info = list; info != nullptr; info = info->ai_next) {
    std::array<char, NI_MAXHOST> ip{};
    if (getnameinfo(info->ai_addr, info->ai_addrlen, ip.data(), ip.size(), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      ips.emplace_back(ip.data());
    }
  }
  freeaddrinfo(list);
  return ips;
}

struct Resolver::State {
  Resolution Resolve() {
    Resolution resolution;
    for (const HostPort& address : addresses) {
      std::vector<std::string>& ips = known[address.host];
      if (IsIpAddress(address.host)) {
        ips = {address.host};
      } else if (auto found = lookup(address.host); found.ok()) {
        ips = *std::move(found);
      } else if (ips.empty()) {
        resolution.failure = found.error().message;
      }
      for (const std::string& ip : ips) {
        const char* scheme = ip.find(':') == std::string::npos ? "ipv4:" : "ipv6:";
        resolution.entries.push_back({scheme + HostPort{ip, address.port}.ToString(),
                                      address.ToString(),
                                      {ip, address.port}});
      }
    }
    return resolution;
  }

  void Run() {
    while (true) {
      const Resolution resolution = Resolve();
      std::unique_lock lock(mutex);
      if (stopped) return;
      refresh = !resolution.failure.empty() || resolution.entries.empty();
      listener(resolution);
      changed.wait_for(lock, kMinLookupInterval, [&] { return stopped; });
      changed.wait_for(lock, kMaxLookupInterval, [&] { return stopped || refresh; });
      if (stopped) return;
    }
  }

  std::vector<HostPort> addresses;
  Lookup lookup;
  Listener listener;
  std::map<std::string, std::vector<std::string>> known;  // The last IP addresses of each host.

  std::mutex mutex;
  std::condition_variable changed;
  bool refresh = false;
  bool stopped = false;
};

Resolver::Resolver(std::vector<HostPort> addresses, Lookup lookup, Listener listener)
    : state_(std::make_shared<State>()) {
  state_->addresses = std::move(addresses);
  state_->lookup = std::move(lookup);
  state_->listener = std::move(listener);
  if (std::all_of(state_->addresses.begin(), state_->addresses.end(),
                  [](const HostPort& address) { return IsIpAddress(address.host); })) {
    state_->listener(state_->Resolve());
    return;
  }
  // The thread is detached because getaddrinfo cannot be cancelled.
  std::thread([state = state_] { state->Run(); }).detach();
}

Resolver::~Resolver() {
  const std::lock_guard lock(state_->mutex);
  state_->stopped = true;
  state_->changed.notify_all();
}

void Resolver::Refresh() {
  const std::lock_guard lock(state_->mutex);
  state_->refresh = true;
  state_->changed.notify_all();
}

}  // namespace etalon::client::internal
