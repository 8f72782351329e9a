// etalon-router: a stateless proxy in front of the shards.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <functional>

#include "common/metrics/http_endpoint.h"
#include "env/posix/clock.h"
#include "env/posix/deployment.h"
#include "env/posix/limits.h"
#include "env/posix/logger.h"
#include "env/posix/loop_executor.h"
#include "env/posix/no_disk.h"
#include "env/posix/os.h"
#include "proto/version.h"
#include "router/metrics/router_families.h"
#include "router/node/node.h"
#include "router/service/endpoint_clients.h"
#include "router/service/router_service.h"
#include "router/service/store_service.h"
#include "rpc/program.h"
#include "rpc/security_flags.h"
#include "rpc/security_service.h"
#include "rpc/server.h"
#include "rpc/transport.h"
#include "security/metrics.h"

namespace {

using namespace etalon;  // NOLINT: the program's own namespace

constexpr Duration kCutStreams = std::chrono::seconds(1);  // those that do not end by themselves
constexpr Duration kScrape = std::chrono::seconds(5);      // for the loop to tell its state

struct Flags {
  router::Options node;
  std::string collection, topology, metrics_listen, security, log_level = "info";
  rpc::Server::Options server{"127.0.0.1:0", "", {}};
  double grace_seconds = 20;
  int max_connection_age_seconds = 300;
  std::int64_t slow_call_millis = node.slow_call / std::chrono::milliseconds(1);
};

int Refuse(const Status& status, int code) {
  std::fprintf(stderr, "etalon-router: %s\n", status.message().c_str());
  return code;
}

// 384 MiB, or proportionally less under a memory limit below the default of 1 GiB.
std::shared_ptr<router::ReplyReserve> MakeReplyReserve() {
  constexpr std::uint64_t kDefaultLimit = std::uint64_t{1} << 30;
  const std::uint64_t limit = ReadCgroupLimits().memory_bytes.value_or(kDefaultLimit);
  return std::make_shared<router::ReplyReserve>(
      router::ReplyReserve{std::min(limit, kDefaultLimit) / 8 * 3});
}

// Asks the node on its loop, which nobody runs before there is a node.
metrics::Page Scrape(Executor& loop, const std::unique_ptr<router::Node>& node,
                     const std::function<v1::SecurityInfo()>& describe_security) {
  const auto info = std::make_shared<v1::RouterInfoResponse>();
  const auto secured = std::make_shared<v1::SecurityInfo>();
  const auto tell = [info, secured, &node, &describe_security](UniqueFunction<void()> done) {
    *info = node->Info();
    *secured = describe_security();
    done();
  };
  if (!rpc::Await(loop, tell, kScrape))
    return {.code = 503, .body = "the router is busy or shutting down\n"};
  metrics::Families families = router::RouterFamilies(*info);
  security::AppendSecurityFamilies(
      security::Role::kRouter, {{"collection", info->collection_name()}, {"router", info->name()}},
      *secured, std::time(nullptr), &families);
  return metrics::MetricsPage(std::move(families));
}

int Serve(Flags flags, LogLevel level, rpc::Signals* signals) {
  PosixClock clock;
  rpc::Completions completions;
  LoopExecutor loop(clock, &completions);
  StderrLogger log(level);
  auto security = rpc::OpenSecurity(flags.security, security::Role::kRouter, flags.node.name, log);
  if (!security.ok()) return Refuse(security.status(), rpc::kExitUsage);
  flags.server.security = *security;
  NoDisk disk;
  const auto endpoint = std::make_shared<rpc::Endpoint>(rpc::Loop{loop, completions}, log,
                                                        rpc::Limits(), Reason::kRouterIsDisabled);
  rpc::GrpcTransport transport(endpoint, clock, Random(OsSeed()),
                               {flags.node.name, rpc::GrpcTransport::kStoragePipe,
                                flags.node.collection, flags.node.deployment, *security});
  std::unique_ptr<router::Node> node;
  Result<std::unique_ptr<rpc::Server>> server(nullptr);
  const std::function<v1::SecurityInfo()> describe_security = [&] {
    return rpc::DescribeSecurity(**server, transport);
  };
  Result<std::unique_ptr<metrics::HttpEndpoint>> http(nullptr);
  if (!flags.metrics_listen.empty()) {
    http = metrics::HttpEndpoint::Start(
        flags.metrics_listen,
        {{"/metrics", [&] { return Scrape(loop, node, describe_security); }}});
    if (!http.ok()) return Refuse(http.status(), rpc::kExitUsage);
    flags.node.metrics_address = (*http)->address();
  }
  flags.node.clients = std::make_shared<router::EndpointClients>(endpoint);
  node = std::make_unique<router::Node>(Env{clock, loop, transport, disk, Random(OsSeed()), log},
                                        flags.node);
  endpoint->SetReceiver([&node](const NodeName& from, Lane lane, std::string_view message) {
    node->OnMessage(from, lane, message);
  });
  endpoint->SetEndWatcher([&node](const NodeName& peer, Lane lane) {
    if (lane == Lane::kControl) node->OnDisconnect(peer);
  });
  endpoint->SetRejectionWatcher([&node](std::string_view limit) { node->NoteRejection(limit); });

  const auto reserve = MakeReplyReserve();
  router::RouterService service(endpoint, flags.node.collection, reserve);
  router::StoreService store(
      endpoint, Random(OsSeed()),
      {.max_stream_age = flags.server.max_connection_age, .reply_reserve = reserve});
  rpc::SecurityService security_service(describe_security);
  server =
      rpc::Server::Start(flags.server, {loop, completions}, {&service, &store, &security_service});
  if (!server.ok()) rpc::EndProcess(Refuse(server.status(), rpc::kExitUsage));
  log.Info("started", {{"router", flags.node.name}, {"port", (*server)->port()}});

  bool stopping = false;
  std::uint64_t connections_over_limit = 0;
  std::function<void()> show_health = [&] {
    if (const std::uint64_t count = (*server)->ConnectionsOverLimit();
        count > connections_over_limit) {
      connections_over_limit = count;
      node->NoteRejection("connections");
    }
    (*server)->SetServing(node->ready() && !stopping);
    loop.PostAt(clock.Now() + std::chrono::milliseconds(100), [&] { show_health(); });
  };
  show_health();
  const auto grace =
      std::chrono::duration_cast<Duration>(std::chrono::duration<double>(flags.grace_seconds));
  signals->Watch([&] {
    log.Info("stopping");
    rpc::Await(
        loop,
        [&](UniqueFunction<void()> done) {
          stopping = true;
          (*server)->SetServing(false);
          done();
        },
        grace);
    // Clients' streams end as soon as what they sent is answered; then nothing is in flight.
    endpoint->BeginClose();
    (*server)->Stop(grace);
    rpc::Await(
        loop, [&](UniqueFunction<void()> done) { node->Stop(kCutStreams, std::move(done)); },
        2 * kCutStreams);
    loop.Stop();
  });
  endpoint->WatchForStalls(clock, [&] {
    (*server)->MarkConnectionsStale();
    transport.DropQueued();
    node->OnStall();
  });
  loop.Run();
  rpc::EndProcess(0);
}

}  // namespace

int main(int argc, char** argv) {
  Flags flags;
  CLI::App app("Routes client requests to the shards of an Etalon collection.");
  app.set_version_flag("--version", VersionLine("etalon-router"));
  app.add_option("--name", flags.node.name, "Name of the router")->required();
  app.add_option("--collection", flags.collection,
                 "Collection ID in hexadecimal (default: taken from the first topology)");
  app.add_option("--zone", flags.node.zone, "Zone of this router; reads prefer nearby replicas");
  app.add_option("--listen", flags.server.listen, "host:port of the gRPC services");
  app.add_option("--health-listen", flags.server.health_listen,
                 "host:port of a separate plaintext health service");
  app.add_option("--metrics-listen", flags.metrics_listen,
                 "host:port of the Prometheus /metrics endpoint (default: disabled)");
  app.add_option("--topology", flags.topology,
                 "JSON file with the initial topology (default: wait for one to be pushed)");
  app.add_option("--log-level", flags.log_level, "debug, info, warning or error");
  app.add_option("--grace-seconds", flags.grace_seconds,
                 "Time allowed for in-flight calls to finish after SIGTERM");
  app.add_option("--max-connection-age-seconds", flags.max_connection_age_seconds,
                 "Age at which clients are asked to renew a connection or a Batch stream, so that "
                 "load spreads to new routers; 0 disables it")
      ->envname("ETALON_MAX_CONNECTION_AGE_SECONDS")
      ->check(CLI::Range(0, 86'400))
      ->capture_default_str();
  app.add_option("--slow-call-millis", flags.slow_call_millis,
                 "Duration from which a call is logged as slow; 0 disables the log")
      ->envname("ETALON_SLOW_CALL_MILLIS")
      ->check(CLI::Range(0, 3'600'000))
      ->capture_default_str();
  rpc::AddSecurityFlags(app, &flags.security, &flags.server.connections);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? 0 : rpc::kExitUsage;
  }
  const auto level = rpc::ParseLogLevel(flags.log_level);
  if (!level.ok()) return Refuse(level.status(), rpc::kExitUsage);
  auto topology = rpc::ReadTopologyFile(flags.topology);
  if (!topology.ok()) return Refuse(topology.status(), rpc::kExitUsage);
  if (topology->version() != 0) flags.node.topology = *std::move(topology);
  flags.node.collection = CollectionId(FromHex(flags.collection));
  if (!flags.collection.empty() && !flags.node.collection) {
    return Refuse(
        InvalidArgument("--collection must be a collection ID of up to 16 hexadecimal digits"),
        rpc::kExitUsage);
  }
  flags.node.version = ETALON_VERSION;
  flags.node.slow_call = std::chrono::milliseconds(flags.slow_call_millis);
  if (!flags.node.collection && flags.node.topology)
    flags.node.collection = CollectionId(flags.node.topology->collection());
  flags.node.deployment = DeploymentOfProcess(flags.node.name);
  flags.server.self = {flags.node.collection, flags.node.deployment, flags.node.name};
  flags.server.max_connection_age = std::chrono::seconds(flags.max_connection_age_seconds);
  flags.server.slow_readers = true;
  rpc::Signals signals;
  return Serve(std::move(flags), *level, &signals);
}
