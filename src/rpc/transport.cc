#include "rpc/transport.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "rpc/addressee.h"
#include "rpc/channel.h"

namespace etalon::rpc {
namespace {

std::string_view LaneName(Lane lane) {
  switch (lane) {
    case Lane::kControl:
      return "control";
    case Lane::kBulk:
      return "bulk";
  }
  ETALON_CHECK(false, "no such lane");
}

// A renewed certificate of the same CA needs no new stream: validity matters at the handshake.
bool NeedsNewStreams(const security::ServerConfig& before, const security::ServerConfig& after) {
  const auto still_trusted = [&after](const security::Certificate& ca) {
    return std::ranges::count(after.trusted, ca.fingerprint, &security::Certificate::fingerprint) >
           0;
  };
  if (before.policy.dial_tls != after.policy.dial_tls) return true;
  return after.policy.dial_tls && (before.issuer.fingerprint != after.issuer.fingerprint ||
                                   !std::ranges::all_of(before.trusted, still_trusted));
}

}  // namespace

GrpcTransport::GrpcTransport(std::shared_ptr<Endpoint> endpoint, const Clock& clock, Random random,
                             Options options)
    : endpoint_(std::move(endpoint)),
      clock_(clock),
      random_(random),
      options_(std::move(options)),
      to_self_(std::make_shared<std::size_t>(0)),
      pool_(std::make_shared<StreamPool>()) {}

SendResult GrpcTransport::Send(const NodeName& to, Lane lane, std::string bytes) {
  if (to == options_.self) return SendToSelf(lane, bytes);
  const auto found = peers_.find(to);
  if (found == peers_.end() || found->second.address.empty()) {
    const std::shared_ptr<Sink> sink = endpoint_->Find(to);
    return sink ? sink->Push(bytes) : SendResult::kUnknown;
  }
  if (bytes.size() + kFrameOverhead > endpoint_->limits().message) {
    endpoint_->Log(LogLevel::kError, "message_too_large", {{"to", to}, {"bytes", bytes.size()}});
    ++endpoint_->counters().refused_full;
    return SendResult::kFull;
  }
  const auto stream = StreamTo(to, found->second, lane);
  return stream ? stream->Push(bytes) : SendResult::kUnknown;
}

bool GrpcTransport::Connect(const NodeName& node) {
  if (node == options_.self) return true;
  const auto found = peers_.find(node);
  if (found == peers_.end() || found->second.address.empty()) return false;
  bool established = true;
  for (const Lane lane : {Lane::kControl, Lane::kBulk}) {
    const auto stream = StreamTo(node, found->second, lane);
    established = established && stream && stream->established();
  }
  return established;
}

std::shared_ptr<OutgoingStream> GrpcTransport::StreamTo(const NodeName& to, Peer& peer, Lane lane) {
  FollowSecurity();
  LanePath& path = peer.paths[lane];
  // A channel resolves its name again only when the connection breaks, and a connection to the
  // wrong process does not break.
  if (std::exchange(path.last->misdirected, false)) path.channel = {};
  const auto channel = [&]() -> const std::shared_ptr<grpc::Channel>& {
    return path.channel.Get(clock_.Now(),
                            [&] { return MakeChannel(peer.address, endpoint_->limits(), tls_); });
  };
  auto stream =
      path.link.Get(clock_.Now(), random_, [&] { return Open(to, channel(), lane, path); });
  // The stream would wait for its channel's lookup, although another channel has connected.
  if (stream && !stream->established() && channel() != path.channel_of_stream.lock())
    stream->Cancel();
  return stream;
}

void GrpcTransport::SetAddress(const NodeName& node, std::string_view address) {
  // Restored volumes hold the addresses of the original. It would reject the stream, unless it runs
  // version 0.1.0.
  if (AreDifferentDeployments(DeploymentNamed(NamespaceOfDnsName(address)), options_.deployment)) {
    endpoint_->Log(LogLevel::kWarning, "address_in_other_namespace",
                   {{"node", node}, {"address", address}});
    address = {};
  }
  Peer& peer = peers_[node];
  if (peer.address == address) return;
  peer.address = address;
  // What stays of a path is what its last stream left.
  for (auto& [lane, path] : peer.paths) {
    path.link.Cancel();
    path.link = Link();
    path.channel = {};
  }
}

std::size_t GrpcTransport::StaleStreams() {
  FollowSecurity();
  lingering_.remove_if([](const auto& stream) { return stream->end_told; });
  return lingering_.size();
}

void GrpcTransport::FollowSecurity() {
  if (!options_.security) return;
  const std::uint64_t version = options_.security->version();
  if (std::exchange(security_version_, version) == version) return;
  const auto before = std::exchange(config_, options_.security->config());
  tls_.credentials = DialCredentials(config_);
  const bool replace = before && NeedsNewStreams(*before, *config_);
  lingering_.remove_if([](const auto& stream) { return stream->end_told; });
  for (auto& [name, peer] : peers_) {
    for (auto& [lane, path] : peer.paths) {
      // A channel would reconnect with its old certificate. An open stream keeps its own.
      path.channel = {};
      if (replace && !path.last->end_told) Replace(path);
    }
  }
}

void GrpcTransport::Replace(LanePath& path) {
  lingering_.push_back(path.last);
  endpoint_->loop().executor.PostAt(clock_.Now() + options_.linger,
                                    [old = std::exchange(path, {})]() mutable {
                                      old.last->replaced = true;
                                      old.link.Cancel();
                                    });
}

SendResult GrpcTransport::SendToSelf(Lane lane, std::string_view message) {
  const std::size_t size = message.size();
  if (*to_self_ + size > endpoint_->limits().control_queue) {
    ++endpoint_->counters().refused_full;
    return SendResult::kFull;
  }
  *to_self_ += size;
  endpoint_->Deliver(options_.self, lane, Frame(message),
                     [queued = to_self_, size] { *queued -= size; });
  return SendResult::kQueued;
}

std::shared_ptr<OutgoingStream> GrpcTransport::Open(const NodeName& to,
                                                    const std::shared_ptr<grpc::Channel>& channel,
                                                    Lane lane, LanePath& path) {
  // Else what is sent on the next stream would be taken for lost with the one before.
  if (!path.last->end_told) return nullptr;
  path.last->end_told = false;
  path.channel_of_stream = channel;
  const Limits& limits = endpoint_->limits();
  Metadata metadata = MetadataFor({options_.collection, options_.deployment, to});
  metadata["etalon-node"] = options_.self;
  metadata["etalon-lane"] = LaneName(lane);
  return pool_->Open({
      .loop = endpoint_->loop(),
      .channel = channel,
      .method = options_.method,
      .metadata = std::move(metadata),
      .queue_bound = lane == Lane::kBulk ? limits.bulk_queue : limits.control_queue,
      .limits = limits,
      .counters = std::shared_ptr<Counters>(endpoint_, &endpoint_->counters()),
      .on_frame =
          [endpoint = endpoint_, to, lane](Frame frame, UniqueFunction<void()> handled) {
            endpoint->Deliver(to, lane, std::move(frame), std::move(handled));
          },
      .on_end =
          [endpoint = endpoint_, to, lane, last = path.last](
              const std::shared_ptr<OutgoingStream>& stream, const Status& why) {
            if (last->replaced) {
              last->end_told = true;
              return;
            }
            last->misdirected = why.code() == Code::kFailedPrecondition;
            const bool reached = stream->established() && !last->misdirected;
            if (std::exchange(last->reached, reached) || reached) {
              endpoint->Log(LogLevel::kInfo, "stream_ended",
                            {{"to", to}, {"lane", LaneName(lane)}, {"why", why.ToString()}});
            }
            endpoint->DeliverEnd(to, lane, [last] { last->end_told = true; });
          },
      .may_write = [endpoint = endpoint_,
                    of_router = options_.method ==
                                kStoragePipe] { return !of_router || !endpoint->StallPending(); },
  });
}

}  // namespace etalon::rpc
