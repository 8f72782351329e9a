// etalon-storage: one replica of one shard.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <thread>

#include "common/termination.h"
#include "engine/bucket/table_chunks.h"
#include "engine/store/memory/memory_store.h"
#include "engine/store/memory/memory_table_format.h"
#include "engine/store/rocksdb/rocksdb_store.h"
#include "engine/store/rocksdb/rocksdb_table_format.h"
#include "env/posix/clock.h"
#include "env/posix/deployment.h"
#include "env/posix/disk.h"
#include "env/posix/limits.h"
#include "env/posix/logger.h"
#include "env/posix/loop_executor.h"
#include "env/posix/os.h"
#include "env/posix/private_directory.h"
#include "proto/version.h"
#include "rpc/program.h"
#include "rpc/security_flags.h"
#include "rpc/security_service.h"
#include "rpc/server.h"
#include "rpc/transport.h"
#include "storage/budget.h"
#include "storage/node/base/replica_files.h"
#include "storage/node/isolation.h"
#include "storage/node/node.h"
#include "storage/node/offline/offline_replica.h"
#include "storage/service/admin_service.h"
#include "storage/service/pipes.h"
#include "storage/shadow_stores.h"

namespace {

using namespace etalon;  // NOLINT: the program's own namespace

constexpr Duration kCutStreams = std::chrono::seconds(2);  // those that do not end by themselves

struct Flags {
  storage::NodeOptions node;
  store::RocksDbOptions rocksdb;
  std::optional<std::uint64_t> memory_bytes, max_request_ids;
  std::string collection, shard, data, store = "rocksdb", topology, security, log_level = "info";
  rpc::Server::Options server{"127.0.0.1:0", "", {}};
  double grace_seconds = 20;
  std::string readiness = "serving";
  bool salvage = false;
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

CLI::Option* AddMilliseconds(CLI::App& app, const std::string& name, Duration* value,
                             const std::string& help) {
  const auto set = [value](std::uint32_t millis) { *value = std::chrono::milliseconds(millis); };
  return app.add_option_function<std::uint32_t>(name, set, help)
      ->default_str(std::to_string(*value / std::chrono::milliseconds(1)));
}

// Sets the limits of the node and the store from what this process may use.
Status ApplyBudget(Flags* flags) {
  const CgroupLimits cgroup = ReadCgroupLimits();
  if (!flags->memory_bytes) {
    flags->memory_bytes = storage::DefaultMemoryBytes(cgroup.memory_bytes, PhysicalMemoryBytes());
  }
  ETALON_ASSIGN_OR_RETURN(
      const storage::Budget budget,
      storage::DivideResources({*flags->memory_bytes, UsableCores(cgroup), RaiseDescriptorLimit(),
                                flags->max_request_ids}));
  storage::NodeOptions& node = flags->node;
  node.max_request_ids = budget.max_request_ids;
  node.checkpoint_bytes = budget.checkpoint_bytes;
  node.max_queued_bytes = budget.queue_bytes;
  node.transfers.stream.dirty_bytes = budget.note_bytes;
  if (flags->store == "memory") {
    // This store inserts the records of a table on the event loop.
    node.transfers.tables = {.format = store::NewMemoryTableFormat(),
                             .max_bytes = transfer::kChunkBytes};
  } else {
    node.transfers.tables = {.format = store::NewRocksDbTableFormat(flags->data),
                             .max_bytes = budget.write_buffer_bytes / 4};
  }
  node.raft.pending_bytes = budget.queue_bytes;
  node.raft.uncommitted_bytes = budget.queue_bytes;
  flags->rocksdb = {.root = flags->data,
                    .write_buffer_bytes = budget.write_buffer_bytes,
                    .block_cache_bytes = budget.block_cache_bytes,
                    // Deletions reach the tables with checkpoints, so this exceeds their interval.
                    .reclaim_delay = node.checkpoint_every * 3 / 2,
                    .max_open_tables = budget.max_open_tables,
                    .compaction_threads = budget.compaction_threads,
                    .nice_compactions = true};
  return OkStatus();
}

Status Check(Flags* flags) {
  flags->node.collection = CollectionId(FromHex(flags->collection));
  flags->node.shard = ShardUid(FromHex(flags->shard));
  if (!flags->node.collection && !flags->salvage)
    return InvalidArgument("--collection is the collection's ID, up to 16 hexadecimal digits");
  if (!flags->node.shard && !flags->salvage)
    return InvalidArgument("--shard-uid is the shard's UID, up to 16 hexadecimal digits");
  // Before the first topology is made there is no file, and nobody to be found by it.
  std::error_code error;
  if (std::filesystem::exists(flags->topology, error)) {
    ETALON_ASSIGN_OR_RETURN(flags->node.seed_topology, rpc::ReadTopologyFile(flags->topology));
  }
  // An earlier collection of the same name may have left the file behind.
  const CollectionId of_seed(flags->node.seed_topology.collection());
  if (of_seed && flags->node.collection && of_seed != flags->node.collection)
    flags->node.seed_topology.Clear();
  flags->node.deployment = DeploymentOfProcess(flags->node.replica);
  flags->server.self = {flags->node.collection, flags->node.deployment, flags->node.replica};
  return ApplyBudget(flags);
}

// Makes the threads that build tables and that compact wait for `budget`.
void PaceThreads(const std::shared_ptr<storage::BackgroundBudget>& budget, Flags* flags) {
  const auto sleep_until = [](SteadyTime time) {
    std::this_thread::sleep_until(std::chrono::steady_clock::time_point(time.time_since_epoch()));
  };
  flags->rocksdb.pause_compaction = [=](std::uint64_t bytes) {
    sleep_until(budget->DrawForCompaction(bytes));
  };
  flags->node.transfers.tables.pause = [=](std::uint64_t bytes, std::uint64_t rate) {
    sleep_until(budget->NextBuildStep(bytes, rate));
  };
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
  const auto budget =
      std::make_shared<storage::BackgroundBudget>(clock, flags.node.transfers.rate_unit);
  PaceThreads(budget, &flags);
  rpc::Completions completions;
  LoopExecutor loop(clock, &completions);
  StderrLogger log(level);
  auto security =
      rpc::OpenSecurity(flags.security, security::Role::kStorage, flags.node.replica, log);
  if (!security.ok()) return Refuse(security.status(), rpc::kExitUsage);
  flags.server.security = *security;
  auto disk = PosixDisk::Open(flags.data, loop);
  if (!disk.ok()) return Refuse(disk.status(), rpc::kExitRefused);
  const auto stores = flags.store == "memory"
                          ? std::unique_ptr<store::StoreFactory>(
                                std::make_unique<store::MemoryStoreFactory>(**disk))
                          : store::NewRocksDbFactory(loop, flags.rocksdb);
  if (flags.store == "rocksdb") {
    flags.node.check_store_file = [root = flags.data](const std::string& path) {
      return store::VerifyRocksDbFile(root + '/' + path);
    };
  }
  const auto endpoint = std::make_shared<rpc::Endpoint>(rpc::Loop{loop, completions}, log);
  rpc::GrpcTransport transport(endpoint, clock, Random(OsSeed()),
                               {flags.node.replica, rpc::GrpcTransport::kPeerPipe,
                                flags.node.collection, flags.node.deployment, *security});
  storage::Isolation isolation(transport, **disk);
  if (Status status = isolation.Load(); !status.ok())
    rpc::EndProcess(Refuse(status, rpc::kExitRefused));
  int code = 0;
  auto node = std::make_unique<storage::Node>(
      Env{clock, loop, isolation, **disk, Random(OsSeed()), log}, flags.node, *stores,
      [&](const Status& status) {
        code = RefuseDisk(status, rpc::kExitFailed);
        loop.Stop();
      },
      budget);
  endpoint->SetReceiver([&](const NodeName& from, Lane lane, std::string_view message) {
    if (isolation.Admit(from, message, node->identity())) node->OnMessage(from, lane, message);
  });
  if (Status status = node->Start(); !status.ok())
    rpc::EndProcess(RefuseDisk(status, rpc::kExitRefused));
  // This comes after the start, so that a directory that was rejected stays as it is.
  const Status restricted = MakeDataDirectoryPrivate(
      flags.data,
      {storage::kLogDir, storage::kStoreDir, std::string(bucket::kTablesDir), "incoming"});
  if (!restricted.ok()) log.Warning("data_directory_not_private", {{"why", restricted.message()}});

  storage::AdminService admin(endpoint, flags.node.collection);
  storage::PeerService peer(endpoint);
  storage::StorageService pipes(endpoint, flags.node.collection);
  Result<std::unique_ptr<rpc::Server>> server(nullptr);
  rpc::SecurityService security_service([&] { return rpc::DescribeSecurity(**server, transport); });
  server = rpc::Server::Start(flags.server, {loop, completions},
                              {&admin, &peer, &pipes, &security_service});
  if (!server.ok()) rpc::EndProcess(Refuse(server.status(), rpc::kExitUsage));
  log.Info("started", {{"replica", flags.node.replica}, {"port", (*server)->port()}});
  log.Info("budget", {{"memory_bytes", flags.memory_bytes.value_or(0)},
                      {"cache_bytes", flags.rocksdb.block_cache_bytes},
                      {"max_request_ids", flags.node.max_request_ids},
                      {"compaction_threads", flags.rocksdb.compaction_threads}});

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
  endpoint->WatchForStalls(clock, [&server] { (*server)->MarkConnectionsStale(); });
  loop.Run();
  rpc::EndProcess(code);
}

int ServeSalvage(Flags flags, LogLevel level, rpc::Signals* signals) {
  std::error_code error;
  if (!std::filesystem::is_directory(flags.data, error))
    return Refuse(InvalidArgument(flags.data + " is not a directory"), rpc::kExitUsage);
  const auto lock = storage::LockForReading(flags.data);
  if (!lock.ok()) return Refuse(lock.status(), rpc::kExitRefused);
  PosixClock clock;
  rpc::Completions completions;
  LoopExecutor loop(clock, &completions);
  StderrLogger log(level);
  auto security =
      rpc::OpenSecurity(flags.security, security::Role::kStorage, flags.node.replica, log);
  if (!security.ok()) return Refuse(security.status(), rpc::kExitUsage);
  flags.server.security = *security;
  auto disk = PosixDisk::Open(flags.data, loop);
  if (!disk.ok()) return Refuse(disk.status(), rpc::kExitRefused);
  auto stores = flags.store == "memory" ? std::unique_ptr<store::StoreFactory>(
                                              std::make_unique<store::MemoryStoreFactory>(**disk))
                                        : storage::NewShadowFactory(loop, flags.rocksdb);
  if (!stores.ok()) return Refuse(stores.status(), rpc::kExitRefused);
  const auto end = [&stores](int code) {
    stores->reset();
    rpc::EndProcess(code);
  };
  const auto endpoint = std::make_shared<rpc::Endpoint>(rpc::Loop{loop, completions}, log);
  rpc::GrpcTransport transport(endpoint, clock, Random(OsSeed()),
                               {flags.node.replica, rpc::GrpcTransport::kPeerPipe,
                                flags.node.collection, flags.node.deployment, *security});
  storage::OfflineReplica replica({clock, loop, transport, **disk, Random(OsSeed()), log},
                                  flags.node, **stores);
  if (Status status = replica.Start(); !status.ok()) end(RefuseDisk(status, rpc::kExitRefused));
  endpoint->SetReceiver([&replica](const NodeName& from, Lane, std::string_view message) {
    replica.OnMessage(from, message);
  });
  const storage::Identity& identity = replica.identity();
  flags.server.self = {identity.collection, flags.node.deployment, identity.replica};
  storage::AdminService admin(endpoint, identity.collection);
  const auto server = rpc::Server::Start(flags.server, {loop, completions}, {&admin});
  if (!server.ok()) end(Refuse(server.status(), rpc::kExitUsage));
  log.Info("started", {{"replica", identity.replica}, {"port", (*server)->port()}});
  signals->Watch([&loop] { loop.Stop(); });
  loop.Run();
  end(0);
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  LimitMallocArenas();
  Flags flags;
  CLI::App app("One replica of one shard of an Etalon collection.");
  app.set_version_flag("--version", VersionLine("etalon-storage"));
  const std::array identity = {
      app.add_option("--name", flags.node.replica, "Name of the replica, e.g. orders-shard-0-1"),
      app.add_option("--shard-uid", flags.shard, "UID of the shard, hexadecimal"),
      app.add_option("--collection", flags.collection, "ID of the collection, hexadecimal")};
  const bool salvages = std::count(argv, argv + argc, std::string_view("--salvage")) != 0;
  for (CLI::Option* option : identity) option->required(!salvages);
  app.add_option("--data", flags.data, "Data directory; created if it does not exist")->required();
  app.add_flag("--salvage", flags.salvage,
               "Only read the data directory, for etalonctl --salvage. The name, the shard and the "
               "collection are then optional");
  app.add_option("--listen", flags.server.listen, "host:port of the gRPC services");
  app.add_option("--health-listen", flags.server.health_listen,
                 "host:port of a separate plaintext health service");
  app.add_option("--store", flags.store, "rocksdb, or memory for small collections")
      ->check(CLI::IsMember({"rocksdb", "memory"}));
  app.add_option(
      "--topology", flags.topology,
      "JSON of a topology, whose addresses are used unless the disk has newer ones; may be absent");
  app.add_option("--log-level", flags.log_level, "debug, info, warning or error");
  app.add_option_function<std::uint64_t>(
         "--reserve-bytes",
         [&flags](std::uint64_t bytes) {
           flags.node.reserve_bytes = bytes;
           flags.node.reserve_percent = 0;
         },
         "Free disk space to reserve. Below it, the replica rejects writes as leader. Defaults to "
         "5 % of the volume, between 64 MiB and 4 GiB")
      ->envname("ETALON_RESERVE_BYTES");
  AddMilliseconds(app, "--election-timeout-ms", &flags.node.election_timeout,
                  "A follower starts an election after one to two times this without its leader")
      ->envname("ETALON_ELECTION_TIMEOUT_MS")
      ->check(CLI::Range(500, 60'000));
  AddMilliseconds(app, "--sync-timeout-ms", &flags.node.sync_timeout,
                  "A leader steps down when its disk completes no log write for this long")
      ->envname("ETALON_SYNC_TIMEOUT_MS")
      ->check(CLI::Range(1000, 600'000));
  app.add_option_function<double>(
         "--scrub-interval-hours",
         [&flags](double hours) {
           flags.node.scrub_interval =
               std::chrono::duration_cast<Duration>(hours * std::chrono::hours(1));
         },
         "The scrub reads all tables and the log once in this time; 0 turns it off")
      ->default_str(std::to_string(flags.node.scrub_interval / std::chrono::hours(1)))
      ->envname("ETALON_SCRUB_INTERVAL_HOURS")
      ->check(CLI::Range(0.0, 8760.0));
  app.add_option("--memory-bytes", flags.memory_bytes,
                 "Memory budget, such as 2Gi; at least 256Mi. Defaults to the cgroup's limit, or "
                 "without one to a quarter of the host's memory, but at least 2Gi")
      ->envname("ETALON_MEMORY_BYTES")
      ->transform(CLI::AsSizeValue(/*kb_is_1000=*/true).description("SIZE"))
      // A negative number would wrap around.
      ->check(CLI::Range(std::uint64_t{0}, std::uint64_t{1} << 50).description(""));
  app.add_option("--max-request-ids", flags.max_request_ids,
                 "Request IDs that the shard may hold, about 80 bytes each. Above it, writes with "
                 "a new ID are rejected with OVERLOADED. Defaults to 30 % of the memory budget")
      ->envname("ETALON_MAX_REQUEST_IDS")
      ->check(CLI::PositiveNumber);
  app.add_option("--readiness", flags.readiness,
                 "When the health service reports SERVING: serving (the process has started) or "
                 "voter (the replica is also a caught-up voter)")
      ->envname("ETALON_READINESS")
      ->check(CLI::IsMember({"serving", "voter"}))
      ->capture_default_str();
  app.add_option("--grace-seconds", flags.grace_seconds,
                 "Time allowed after SIGTERM to transfer leadership and finish requests in flight");
  rpc::AddSecurityFlags(app, &flags.security, &flags.server.connections);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? 0 : rpc::kExitUsage;
  }
  const auto level = rpc::ParseLogLevel(flags.log_level);
  if (!level.ok()) return Refuse(level.status(), rpc::kExitUsage);
  if (Status status = Check(&flags); !status.ok()) return Refuse(status, rpc::kExitUsage);
  rpc::Signals signals;
  if (flags.salvage) return ServeSalvage(std::move(flags), *level, &signals);
  return Serve(std::move(flags), *level, &signals);
}
