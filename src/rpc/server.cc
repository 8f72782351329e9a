#include "rpc/server.h"

#include <grpc/grpc.h>
#include <grpc/support/log.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <chrono>
#include <climits>
#include <utility>

#include "common/address.h"
#include "env/posix/limits.h"
#include "rpc/access_control.h"
#include "rpc/addressee.h"
#include "rpc/channel.h"
#include "rpc/listen_address.h"
#include "rpc/listen_sockets.h"
#include "rpc/listener.h"
#include "rpc/program.h"
#include "rpc/secured_port.h"
#include "rpc/server_credentials.h"
#include "rpc/standard_services.h"
#include "rpc/status_mapping.h"

namespace etalon::rpc {
namespace {

// With slow readers, the listener decides when a peer is dead. gRPC's check only backs it up.
constexpr std::chrono::minutes kSlowReaderKeepaliveTimeout{3};

Status CannotListen(const std::string& address) {
  ETALON_RETURN_IF_ERROR(SplitHostPort(address).status());
  return Unavailable(Reason::kNone,
                     "cannot listen on " + address +
                         ": the port is in use or the host is not local; choose another address");
}

// A secured port limits its clients by their IP addresses, so it takes only "host:port".
Result<std::shared_ptr<Listener>> OpenSecuredPort(const std::string& address,
                                                  const Server::Options& options) {
  ETALON_ASSIGN_OR_RETURN(const HostPort parsed, SplitHostPort(address));
  auto sockets = ListenSockets::BindHosts({parsed.host}, parsed.port);
  if (!sockets.ok()) return sockets.status().Annotate("cannot listen on " + address);
  return Listener::Open(*std::move(sockets), options.connections, options.security->log());
}

Result<std::shared_ptr<Listener>> OpenPlaintextPort(const Server::Options& options) {
  const Result<ListenAddress> parsed = ParseListenAddress(options.listen);
  if (!parsed.ok()) return CannotListen(options.listen);
  auto sockets = ListenSockets::Bind(*parsed);
  if (!sockets.ok()) {
    if (parsed->kind == ListenAddress::Kind::kTcp) return CannotListen(options.listen);
    return sockets.status().Annotate("cannot listen on " + options.listen);
  }
  static NullLogger no_log;
  return Listener::Open(*std::move(sockets), options.connections, no_log);
}

ConnectionLimits LimitsOfMainPort(const Server::Options& options) {
  ConnectionLimits limits = options.connections;
  if (options.security) {
    // The store and the outgoing connections need descriptors too.
    limits.total = std::min<std::size_t>(limits.total, RaiseDescriptorLimit() / 4);
  } else {
    // These are the limits of a port of gRPC's own.
    limits = {.total = SIZE_MAX,
              .per_peer = SIZE_MAX,
              .streams = INT_MAX,
              .handshake = std::chrono::minutes(2),
              .unauthenticated_bytes = UINT64_MAX};
  }
  limits.silence = kKeepaliveInterval + kKeepaliveTimeout;
  return limits;
}

// A call of a method that nobody has.
class UnknownCall final : public ServerCall {
 public:
  explicit UnknownCall(std::unique_ptr<Incoming> call) : ServerCall(std::move(call)) {
    Finish({grpc::StatusCode::UNIMPLEMENTED, "unknown method " + context().method()});
  }

 private:
  void OnDone() override { delete this; }
};

// A call that is meant for another process, or that its caller may not make.
class RejectedCall final : public ServerCall {
 public:
  RejectedCall(std::unique_ptr<Incoming> call, const Status& why) : ServerCall(std::move(call)) {
    Finish(ToGrpc(why, context()));
  }

 private:
  void OnDone() override { delete this; }
};

// Takes the calls of one server. Belongs to gRPC once it accepts, and ends when the server takes
// no more; the server must be there until then.
class Acceptor {
 public:
  Acceptor(std::shared_ptr<const Methods> methods, Addressee self, ServerQueue& queue,
           std::shared_ptr<AccessControl> access)
      : methods_(std::move(methods)),
        self_(std::move(self)),
        queue_(queue),
        access_(std::move(access)) {}

  grpc::AsyncGenericService& service() { return service_; }

  void SetListener(std::shared_ptr<Listener> listener, bool slow_readers) {
    listener_ = std::move(listener);
    slow_readers_ = slow_readers;
  }

  void Begin(std::shared_ptr<grpc::Server> server) {
    server_ = std::move(server);
    ++queue_.users;
    Accept();
  }

 private:
  void Accept() {
    next_ = std::make_unique<ServerCall::Incoming>(queue_, server_);
    next_->listener = listener_;
    next_->slow_reader = slow_readers_;
    service_.RequestCall(&next_->context, &next_->stream, queue_.queue.get(), queue_.queue.get(),
                         arrived_.tag());
  }

  void Arrived(bool ok) {
    std::unique_ptr<ServerCall::Incoming> call = std::move(next_);
    if (!ok) {
      --queue_.users;
      delete this;
      return;
    }
    Accept();
    const Methods::Taker* taker = methods_->Find(call->context.method());
    // Access comes first, because the other error names this process. A client of a later version
    // must still learn that a method is unknown.
    Status admitted = access_ && taker != nullptr ? access_->Admit(*call) : OkStatus();
    if (admitted.ok() && (taker != nullptr || !access_)) {
      admitted = CheckAddressee(call->context, self_);
    }
    if (!admitted.ok()) {
      new RejectedCall(std::move(call), admitted);
    } else if (taker != nullptr) {
      (*taker)(std::move(call));
    } else {
      new UnknownCall(std::move(call));
    }
  }

  const std::shared_ptr<const Methods> methods_;
  const Addressee self_;
  ServerQueue& queue_;
  const std::shared_ptr<AccessControl> access_;  // Null admits every call.
  std::shared_ptr<Listener> listener_;
  bool slow_readers_ = false;
  std::shared_ptr<grpc::Server> server_;
  grpc::AsyncGenericService service_;
  std::unique_ptr<ServerCall::Incoming> next_;
  Tag<Acceptor, &Acceptor::Arrived> arrived_{this};
};

Result<std::shared_ptr<grpc::Server>> Listen(const std::string& address,
                                             const Server::Options& options, ServerQueue& queue,
                                             std::shared_ptr<Methods> methods, int* port) {
  auto acceptor = std::make_unique<Acceptor>(std::move(methods), options.self, queue, nullptr);
  ConfigureServer(queue.builder, options.limits);
  queue.builder.AddListeningPort(address, grpc::InsecureServerCredentials(), port);
  queue.builder.RegisterAsyncGenericService(&acceptor->service());
  gpr_set_log_function([](gpr_log_func_args*) {});  // our sentence says it, in one line
  std::shared_ptr<grpc::Server> server = queue.builder.BuildAndStart();
  gpr_set_log_function(nullptr);
  if (!server || *port == 0) return CannotListen(address);
  acceptor.release()->Begin(server);
  return server;
}

// Serves the connections of `listener`. Without `access`, it serves everyone, in plaintext.
Result<std::shared_ptr<grpc::Server>> ServeListener(const std::shared_ptr<Listener>& listener,
                                                    const Server::Options& options,
                                                    ServerQueue& queue,
                                                    std::shared_ptr<Methods> methods,
                                                    const std::shared_ptr<AccessControl>& access) {
  auto acceptor = std::make_unique<Acceptor>(std::move(methods), options.self, queue, access);
  acceptor->SetListener(listener, options.slow_readers);
  ConfigureServer(queue.builder, options.limits,
                  options.slow_readers ? kSlowReaderKeepaliveTimeout : kKeepaliveTimeout);
  Listener::HandOver hand_over =
      AcceptFromListener(queue.builder, options.connections,
                         access ? ReloadingServerCredentials(options.security) : nullptr);
  queue.builder.RegisterAsyncGenericService(&acceptor->service());
  std::shared_ptr<grpc::Server> server = queue.builder.BuildAndStart();
  if (!server) return Internal("gRPC cannot start a server with this certificate");
  acceptor.release()->Begin(server);
  listener->Start(std::move(hand_over));
  return server;
}

// gRPC's word that a server has shut down, for nobody: whoever stops it waits in Shutdown.
class ShutdownTag final : public grpc::internal::CompletionQueueTag {
 private:
  bool FinalizeResult(void**, bool*) override {
    delete this;
    return false;
  }
};

// On the loop, where calls arrive: gRPC 1.51 forgets a call that arrives on one thread just while
// another one begins to shut down. Nobody would answer it, and its caller wait until the deadline.
void BeginShutdown(grpc::Server& server, ServerQueue& queue) {
  grpc_server_shutdown_and_notify(server.c_server(), queue.queue->cq(), new ShutdownTag);
}

}  // namespace

Result<std::unique_ptr<Server>> Server::Start(const Options& options, Loop loop,
                                              const std::vector<Service*>& services) {
  std::unique_ptr<Server> server(new Server(loop, options.security));
  // The health port first: who has found it has found the other one too.
  if (!options.health_listen.empty()) ETALON_RETURN_IF_ERROR(server->StartHealthPort(options));
  if (Status started = server->StartMainPort(options, services); !started.ok()) {
    server->Stop(Duration::zero());
    return started;
  }
  return server;
}

Status Server::StartHealthPort(Options options) {
  auto methods = std::make_shared<Methods>();
  AddHealth(methods.get(), serving_);
  ServerQueue& queue = loop_.completions.probes();
  if (!security_) {
    ETALON_ASSIGN_OR_RETURN(health_server_, Listen(options.health_listen, options, queue,
                                                   std::move(methods), &health_port_));
    return OkStatus();
  }
  // Nobody authenticates here, so a new probe can always evict an older connection.
  options.connections = {
      .total = 128, .per_peer = 128, .streams = 8, .unauthenticated_bytes = 64u << 10};
  options.limits.message = 4u << 10;
  options.slow_readers = false;
  ETALON_ASSIGN_OR_RETURN(health_listener_, OpenSecuredPort(options.health_listen, options));
  health_port_ = health_listener_->port();
  ETALON_ASSIGN_OR_RETURN(
      health_server_, ServeListener(health_listener_, options, queue, std::move(methods), nullptr));
  return OkStatus();
}

Status Server::StartMainPort(Options options, const std::vector<Service*>& services) {
  auto methods = std::make_shared<Methods>();
  for (Service* service : services) service->AddTo(methods.get());
  AddHealth(methods.get(), serving_);
  AddReflection(methods.get());
  ServerQueue& queue = loop_.completions.main();
  if (options.max_connection_age > Duration::zero()) {
    // gRPC adds a jitter of 10 %, and its default grace period is unlimited.
    const auto age = std::chrono::ceil<std::chrono::milliseconds>(options.max_connection_age);
    queue.builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_AGE_MS, static_cast<int>(age.count()));
  }
  options.connections = LimitsOfMainPort(options);
  ETALON_ASSIGN_OR_RETURN(
      listener_, security_ ? OpenSecuredPort(options.listen, options) : OpenPlaintextPort(options));
  port_ = listener_->port();
  if (security_) {
    access_control_ = std::make_shared<AccessControl>(security_, listener_);
    loop_.executor.Post(
        [access = access_control_, &loop = loop_.executor] { access->WatchOn(loop); });
  }
  ETALON_ASSIGN_OR_RETURN(
      server_, ServeListener(listener_, options, queue, std::move(methods), access_control_));
  return OkStatus();
}

void Server::MarkConnectionsStale() { listener_->MarkAllStale(); }

std::uint64_t Server::ConnectionsOverLimit() const {
  const auto rejected = listener_->Rejected();
  return rejected.at(kTotalLimit) + rejected.at(kPeerLimit);
}

void Server::Stop(Duration limit) {
  const auto deadline = std::chrono::system_clock::now() + limit;
  if (listener_) listener_->Stop();
  if (health_listener_) health_listener_->Stop();
  Await(
      loop_.executor,
      [all = server_, health = health_server_,
       &completions = loop_.completions](UniqueFunction<void()> done) {
        if (all) BeginShutdown(*all, completions.main());
        if (health) BeginShutdown(*health, completions.probes());
        done();
      },
      limit);
  for (grpc::Server* server : {server_.get(), health_server_.get()}) {
    if (server != nullptr) server->Shutdown(deadline);
  }
}

}  // namespace etalon::rpc
