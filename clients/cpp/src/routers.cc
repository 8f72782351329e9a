#include "routers.h"

#include <absl/base/internal/cycleclock.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include <algorithm>

#include "errors.h"
#include "requests.h"

namespace etalon::client::internal {
namespace {

constexpr int kKeepaliveMillis = 5000;
constexpr int kKeepaliveTimeoutMillis = 3000;
constexpr int kConnectTimeoutMillis = 3000;

void PrepareAbseil() {
  // Debian builds Abseil with deadlock detection, which makes every lock in gRPC slow.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  // The first contended lock measures the CPU frequency and changes errno. gRPC 1.51 mistakes that
  // for a failure if it happens while connecting (grpc/grpc#35064).
  absl::base_internal::CycleClock::Frequency();
}

}  // namespace

std::shared_ptr<grpc::Channel> Router::Channel(const SharedSecret& secret) {
  const std::lock_guard lock(mutex_);
  if (channel_ && secret == secret_) return channel_;
  PrepareAbseil();
  grpc::ChannelArguments args;
  args.SetString(GRPC_ARG_DEFAULT_AUTHORITY, secret ? secret->server_name : address_.authority);
  args.SetMaxReceiveMessageSize(static_cast<int>(kMaxMessageBytes));
  args.SetMaxSendMessageSize(static_cast<int>(kMaxMessageBytes));
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Despite its name, this argument is the time limit of a connection attempt.
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kConnectTimeoutMillis);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMillis);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMillis);
  args.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  auto credentials = credentials_ ? credentials_ : grpc::InsecureChannelCredentials();
  if (secret) {
    args.SetSslTargetNameOverride(secret->server_name);
    credentials = grpc::SslCredentials({secret->trust, secret->key, secret->certificate});
  }
  channel_ = grpc::CreateCustomChannel(address_.target, credentials, args);
  secret_ = secret;
  return channel_;
}

void Router::Discard(const std::shared_ptr<grpc::Channel>& channel) {
  const std::lock_guard lock(mutex_);
  if (channel_ == channel) channel_.reset();
}

Routers::Routers(std::vector<HostPort> addresses,
                 std::shared_ptr<grpc::ChannelCredentials> credentials, Lookup lookup,
                 std::function<void()> on_change)
    : credentials_(std::move(credentials)),
      resolver_(std::move(addresses), std::move(lookup),
                [this, on_change = std::move(on_change)](const Resolution& resolution) {
                  Update(resolution);
                  on_change();
                }) {}

Routers::List Routers::Get() const {
  const std::lock_guard lock(mutex_);
  return list_;
}

void Routers::Update(const Resolution& resolution) {
  const std::lock_guard lock(mutex_);
  List next;
  for (const Resolution::Entry& entry : resolution.entries) {
    const auto same = [&](const auto& router) { return router->target() == entry.target; };
    if (std::any_of(next.routers.begin(), next.routers.end(), same)) continue;
    const auto old = std::find_if(list_.routers.begin(), list_.routers.end(), same);
    next.routers.push_back(
        old != list_.routers.end() ? *old : std::make_shared<Router>(entry, credentials_));
  }
  if (next.routers.empty())
    next.failure = MakeError(grpc::UNAVAILABLE, "", "no router is known: " + resolution.failure);
  list_ = std::move(next);
}

}  // namespace etalon::client::internal
