#include "rpc/channel.h"

#include <absl/base/internal/cycleclock.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include <chrono>
#include <map>
#include <utility>

#include "security/crypto.h"

namespace etalon::rpc {
namespace {

constexpr int kKeepaliveMillis = kKeepaliveInterval.count();
constexpr int kKeepaliveTimeoutMillis = kKeepaliveTimeout.count();
// What a call to a process that is away takes longer. A way that needs more is gone in several.
constexpr std::chrono::milliseconds kReconnectWait{10};

// gRPC takes many locks of Abseil.
void PrepareLocks() {
  // Debian builds them so that each is searched for deadlocks with all others.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  // The first one that several threads wait for measures the processor's clock, and changes errno.
  // In the middle of connecting, gRPC 1.51 takes that for a failure (grpc/grpc#35064): a process
  // would seem to be away that is there.
  absl::base_internal::CycleClock::Frequency();
}

// Adds a password to every call. gRPC uses it only over TLS.
class BasicLogin final : public grpc::MetadataCredentialsPlugin {
 public:
  explicit BasicLogin(const security::ClientCredentials& credentials)
      : header_("Basic " + security::Base64Encode(credentials.user + ":" + credentials.password)) {}

  bool IsBlocking() const override { return false; }
  grpc::Status GetMetadata(grpc::string_ref, grpc::string_ref, const grpc::AuthContext&,
                           std::multimap<std::string, std::string>* metadata) override {
    metadata->emplace("authorization", header_);
    return grpc::Status::OK;
  }

 private:
  const std::string header_;
};

std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const Tls& tls) {
  if (!tls.credentials) return grpc::InsecureChannelCredentials();
  const security::ClientCredentials& own = *tls.credentials;
  auto channel = grpc::SslCredentials({own.trust, own.key, own.certificate});
  if (own.password.empty()) return channel;
  return grpc::CompositeChannelCredentials(
      channel, grpc::MetadataCredentialsFromPlugin(std::make_unique<BasicLogin>(own)));
}

std::shared_ptr<grpc::Channel> NewChannel(const std::string& address, const Limits& limits,
                                          const Tls& tls, bool resend_unseen) {
  PrepareLocks();
  grpc::ChannelArguments args;
  args.SetMaxReceiveMessageSize(static_cast<int>(limits.message));
  args.SetMaxSendMessageSize(static_cast<int>(limits.message));
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  args.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 1000);
  args.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 2000);
  args.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 250);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMillis);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMillis);
  args.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // Without a retry policy, this allows only transparent retries. Others are the caller's decision.
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, resend_unseen ? 1 : 0);
  // Proxy variables are meant for traffic that leaves the cluster; this traffic never does.
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  if (tls.credentials) {
    args.SetSslTargetNameOverride(security::ServerNameOf(tls.credentials->realm, tls.server));
  }
  return grpc::CreateCustomChannel(address, CredentialsOf(tls), args);
}

}  // namespace

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const Limits& limits,
                                           const Tls& tls) {
  return NewChannel(address, limits, tls, /*resend_unseen=*/false);
}

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const Tls& tls) {
  return NewChannel(address, Limits(), tls, /*resend_unseen=*/true);
}

void Reconnect(grpc::Channel& channel) {
  if (channel.GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_TRANSIENT_FAILURE) return;
  grpc::experimental::ChannelResetConnectionBackoff(&channel);
  channel.WaitForConnected(std::chrono::system_clock::now() + kReconnectWait);
}

void ConfigureServer(grpc::ServerBuilder& builder, const Limits& limits,
                     std::chrono::milliseconds keepalive_timeout) {
  PrepareLocks();
  builder.SetMaxReceiveMessageSize(static_cast<int>(limits.message));
  builder.SetMaxSendMessageSize(static_cast<int>(limits.message));
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMillis);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS,
                             static_cast<int>(keepalive_timeout.count()));
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 1000);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
}

}  // namespace etalon::rpc
