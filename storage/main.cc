// etalon-storage: one replica of one shard.

#include <CLI/CLI.hpp>
#include <cstdio>
#include <filesystem>

#include "common/termination.h"
#include "engine/store/memory_store.h"
#include "engine/store/rocksdb_store.h"
#include "env/posix/clock.h"
#include "env/posix/deployment.h"
#include "env/posix/disk.h"
#include "env/posix/logger.h"
#include "env/posix/loop_executor.h"
#include "env/posix/os.h"
#include "proto/version.h"
#include "rpc/program.h"
#include "rpc/server.h"
#include "rpc/transport.h"
#include "storage/node/node.h"
#include "storage/service/admin_service.h"
#include "storage/service/pipes.h"

namespace {

using namespace etalon;  // NOLINT: the program's own namespace

constexpr Duration kCutStreams = std::chrono::seconds(2);  // those that do not end by themselves

struct Flags {
  storage::NodeOptions node;
  std::string collection, shard, data, store = "rocksdb", topology, log_level = "info";
  rpc::Server::Options server{"127.0.0.1:0", "", {}};
  double grace_seconds = 20;
  std::string readiness = "serving";
};

int Refuse(const Status& status, int code) {
  std::fprintf(stderr, "etalon-storage: %s\n", status.message().c_str());
  return code;
}

// For a failure of the node. The supervisor replaces the disk if the exit code says so.
int RefuseDisk(const Status& status, int code) {
  std::fprintf(stderr, "%s\n", TerminationLine(status).c_str());
  return status.reason() == Reason::kCorrupt ? rpc::kExitDiskLost : code;
}

Status Check(Flags* flags) {
  flags->node.collection = CollectionId(FromHex(flags->collection));
  flags->node.shard = ShardUid(FromHex(flags->shard));
  if (!flags->node.collection)
    return InvalidArgument("--collection is the collection's ID, up to 16 hexadecimal digits");
  if (!flags->node.shard)
    return InvalidArgument("--shard-uid is the shard's UID, up to 16 hexadecimal digits");
  // Before the first topology is made there is no file, and nobody to be found by it.
  std::error_code error;
  if (std::filesystem::exists(flags->topology, error)) {
    ETALON_ASSIGN_OR_RETURN(flags->node.seed_topology, rpc::ReadTopologyFile(flags->topology));
  }
  // An earlier collection of the same name may have left the file behind.
  const CollectionId of_seed(flags->node.seed_topology.collection());
  if (of_seed && of_seed != flags->node.collection) flags->node.seed_topology.Clear();
  flags->node.deployment = DeploymentOfProcess(flags->node.replica);
  flags->server.self = {flags->node.collection, flags->node.deployment, flags->node.replica};
  return OkStatus();
}

int Serve(Flags flags, LogLevel level, rpc::Signals* signals) {
  std::error_code error;
  std::filesystem::create_directories(flags.data, error);
  if (error)
    return Refuse(
        Internal("the data directory " + flags.data + " cannot be created: " + error.message()),
        rpc::kExitRefused);
  auto lock = DirLock::Acquire(flags.data);
  if (!lock.ok()) return Refuse(lock.status(), rpc::kExitRefused);
  PosixClock clock;
  rpc::Completions completions;
  LoopExecutor loop(clock, &completions);
  StderrLogger log(level);
  auto disk = PosixDisk::Open(flags.data, loop);
  if (!disk.ok()) return Refuse(disk.status(), rpc::kExitRefused);
  const auto stores = flags.store == "memory"
                          ? std::unique_ptr<store::StoreFactory>(
                                std::make_unique<store::MemoryStoreFactory>(**disk))
                          : store::NewRocksDbFactory(loop, {.root = flags.data});
  const auto endpoint = std::make_shared<rpc::Endpoint>(rpc::Loop{loop, completions}, log);
  rpc::GrpcTransport transport(endpoint, clock, Random(OsSeed()),
                               {flags.node.replica, rpc::GrpcTransport::kPeerPipe,
                                flags.node.collection, flags.node.deployment});
  int code = 0;
  auto node =
      std::make_unique<storage::Node>(Env{clock, loop, transport, **disk, Random(OsSeed()), log},
                                      flags.node, *stores, [&](const Status& status) {
                                        code = RefuseDisk(status, rpc::kExitFailed);
                                        loop.Stop();
                                      });
  endpoint->SetReceiver([&node](const NodeName& from, Lane lane, std::string_view message) {
    node->OnMessage(from, lane, message);
  });
  if (Status status = node->Start(); !status.ok())
    rpc::EndProcess(RefuseDisk(status, rpc::kExitRefused));

  storage::AdminService admin(endpoint, flags.node.collection);
  storage::PeerService peer(endpoint);
  storage::StorageService pipes(endpoint, flags.node.collection);
  auto server = rpc::Server::Start(flags.server, {loop, completions}, {&admin, &peer, &pipes});
  if (!server.ok()) rpc::EndProcess(Refuse(server.status(), rpc::kExitUsage));
  log.Info("started", {{"replica", flags.node.replica}, {"port", (*server)->port()}});

  bool stopping = false;
  std::function<void()> show_health = [&] {
    const bool ready = flags.readiness == "serving" ? node->Serving() : node->IsCaughtUpVoter();
    (*server)->SetServing(ready && !stopping);
    loop.PostAt(clock.Now() + std::chrono::milliseconds(100), [&] { show_health(); });
  };
  show_health();
  const auto grace =
      std::chrono::duration_cast<Duration>(std::chrono::duration<double>(flags.grace_seconds));
  signals->Watch([&] {
    log.Info("stopping");
    const auto shutdown = [&](UniqueFunction<void()> done) {
      stopping = true;
      (*server)->SetServing(false);
      node->Shutdown(Deadline::After(clock.Now(), grace), std::move(done));
    };
    if (!rpc::Await(loop, shutdown, grace + kCutStreams))
      log.Warning("the node did not shut down in time");
    // The loop still runs: what routers sent before they knew is told where the leader is.
    endpoint->BeginClose();
    (*server)->Stop(kCutStreams);
    loop.Stop();
  });
  loop.Run();
  rpc::EndProcess(code);
}

}  // namespace

int main(int argc, char** argv) {
  Flags flags;
  CLI::App app("One replica of one shard of an Etalon collection.");
  app.set_version_flag("--version", VersionLine("etalon-storage"));
  app.add_option("--name", flags.node.replica, "Name of the replica, e.g. orders-shard-0-1")
      ->required();
  app.add_option("--shard-uid", flags.shard, "UID of the shard, hexadecimal")->required();
  app.add_option("--collection", flags.collection, "ID of the collection, hexadecimal")->required();
  app.add_option("--data", flags.data, "Data directory; created if it does not exist")->required();
  app.add_option("--listen", flags.server.listen, "host:port of the gRPC services");
  app.add_option("--health-listen", flags.server.health_listen,
                 "host:port of a separate plaintext health service");
  app.add_option("--store", flags.store, "rocksdb, or memory for small collections")
      ->check(CLI::IsMember({"rocksdb", "memory"}));
  app.add_option(
      "--topology", flags.topology,
      "JSON of a topology, whose addresses are used unless the disk has newer ones; may be absent");
  app.add_option("--log-level", flags.log_level, "debug, info, warning or error");
  app.add_option("--reserve-bytes", flags.node.reserve_bytes,
                 "Free disk space to reserve. Below it, the replica rejects writes as leader");
  app.add_option("--max-request-ids", flags.node.max_request_ids,
                 "Request IDs that the shard may hold, about 80 bytes each. Above it, writes with "
                 "a new ID are rejected with OVERLOADED")
      ->envname("ETALON_MAX_REQUEST_IDS")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--readiness", flags.readiness,
                 "When the health service reports SERVING: serving (the process has started) or "
                 "voter (the replica is also a caught-up voter)")
      ->envname("ETALON_READINESS")
      ->check(CLI::IsMember({"serving", "voter"}))
      ->capture_default_str();
  app.add_option("--grace-seconds", flags.grace_seconds,
                 "Time allowed after SIGTERM to transfer leadership and finish requests in flight");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? 0 : rpc::kExitUsage;
  }
  const auto level = rpc::ParseLogLevel(flags.log_level);
  if (!level.ok()) return Refuse(level.status(), rpc::kExitUsage);
  if (Status status = Check(&flags); !status.ok()) return Refuse(status, rpc::kExitUsage);
  rpc::Signals signals;
  return Serve(std::move(flags), *level, &signals);
}
