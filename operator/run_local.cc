#include <chrono>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "env/posix/clock.h"
#include "env/posix/logger.h"
#include "env/posix/loop_executor.h"
#include "env/posix/os.h"
#include "operator/admin/grpc_admin_port.h"
#include "operator/metrics/operator_families.h"
#include "operator/metrics/progress.h"
#include "operator/node/node.h"
#include "operator/platform/local/directory_secret_store.h"
#include "operator/platform/local/files.h"
#include "operator/platform/local/function_directory.h"
#include "operator/platform/local/manifest_file.h"
#include "operator/platform/local/program_probe.h"
#include "operator/platform/local/status_file.h"
#include "operator/run.h"
#include "operator/security/security_keeper.h"

namespace etalon::controller {
namespace {

constexpr std::size_t kLocalAdminThreads = 16;
constexpr Duration kLookAtManifest = std::chrono::milliseconds(50);    // one system call
constexpr Duration kLookAtProcesses = std::chrono::milliseconds(200);  // a system call for each
// No API server has to be spared here, and a new shard takes half a dozen rounds.
constexpr NodeOptions kNodeOptions{.after_action = std::chrono::milliseconds(20),
                                   .at_rest_per_storage = std::chrono::milliseconds(100)};

KeeperOptions LocalKeeperOptions() {
  return {.while_waiting = std::chrono::milliseconds(200),
          .reread = std::chrono::seconds(10),
          .reread_supplied = std::chrono::seconds(2)};
}

std::int64_t UnixSeconds() {
  return std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
}

// The status file outlives the operator, and must not describe stopped processes as serving.
void MarkStopped(SteadyTime now, Report* report) {
  for (Condition& condition : report->conditions) {
    if (condition.type != "Ready" && condition.type != "Available" && condition.type != "Archiving")
      continue;
    if (condition.status != ConditionStatus::kFalse) condition.since = now;
    condition.status = ConditionStatus::kFalse;
    condition.reason = "Stopped";
    condition.message = "the operator stopped the collection when it exited";
  }
  report->ready_routers = 0;
  for (ShardReport& shard : report->shards) {
    shard.ready_replicas = 0;
    shard.leader.clear();
  }
}

// The operator's other metrics describe its use of Kubernetes.
metrics::Page LocalMetricsPage(const std::string& name, const Report& report,
                               const Progress& progress, SteadyTime now) {
  metrics::Samples own;
  own.Add("etalon_build_info", {ETALON_VERSION}, 1);
  own.Add("etalon_operator_leader", 1);
  metrics::Families families = own.Take();
  const CollectionFacts collection{.ns = "",
                                   .name = name,
                                   .report = progress.last() ? &report : nullptr,
                                   .last_progress = progress.last(),
                                   .unix_now = static_cast<double>(UnixSeconds()),
                                   .now = now};
  for (auto& family : CollectionFamilies({collection})) families.push_back(std::move(family));
  return metrics::MetricsPage(std::move(families));
}

}  // namespace

int Refuse(const Status& status, int code) {
  std::fprintf(stderr, "etalon-operator: %s\n", status.message().c_str());
  return code;
}

int RunLocal(LocalFlags flags, LogLevel level, rpc::Signals* signals) {
  if (Status status = MakeDirs(flags.platform.data_dir); !status.ok())
    return Refuse(status, rpc::kExitUsage);
  auto lock = DirLock::Acquire(flags.platform.data_dir);
  if (!lock.ok()) return Refuse(lock.status(), rpc::kExitRefused);
  auto records = Records::Open(flags.platform.data_dir, OsSeed());
  if (!records.ok()) return Refuse(records.status(), rpc::kExitRefused);
  PosixClock clock;
  LoopExecutor loop(clock);
  StderrLogger log(level);
  DirectorySecretStore secrets(records->SecretsPath());
  flags.platform.manifest = flags.manifest;
  LocalPlatform platform(flags.platform, *std::move(records), Random(OsSeed()), log);
  std::optional<GrpcAdminPort> admin(std::in_place, loop, kLocalAdminThreads);
  ManifestFile manifest(flags.manifest, flags.platform.data_dir);
  const std::string scratch = flags.platform.data_dir + "/logs/version.tmp";
  ProgramProbe storage(flags.platform.bin_dir + "/etalon-storage", scratch);
  ProgramProbe router(flags.platform.bin_dir + "/etalon-router", scratch);

  StatusContext context;
  context.manifest = flags.manifest;
  Report shown;
  Progress progress;
  std::unique_ptr<metrics::HttpEndpoint> http;
  if (!flags.metrics_listen.empty()) {
    const auto page = [&] {
      return LocalMetricsPage(context.collection_name, shown, progress, clock.Now());
    };
    auto started =
        metrics::HttpEndpoint::Start(flags.metrics_listen, {{"/metrics", OnLoop(loop, page)}});
    if (!started.ok()) return Refuse(started.status(), rpc::kExitUsage);
    http = *std::move(started);
    log.Info("serving_metrics", {{"listen", http->address()}});
  }
  std::string endpoints;
  const auto write = [&](const char* name, const std::string& text) {
    if (Status s = ReplaceFile(flags.platform.data_dir + "/" + name, text, Durable::kNo); !s.ok()) {
      log.Warning("write_failed", {{"why", s.message()}});
    }
  };
  const auto show = [&] {
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    context.unix_millis_of_zero =
        std::chrono::duration_cast<std::chrono::milliseconds>(wall - clock.Now().time_since_epoch())
            .count();
    context.collection = platform.collection();
    write("status.json", StatusJson(shown, context));
  };
  // Returns whether the errors have changed.
  const auto take_manifest_errors = [&] {
    if (context.manifest_errors.empty() != manifest.errors().empty())
      context.verdict_since = clock.Now();
    return std::exchange(context.manifest_errors, manifest.errors()) != manifest.errors();
  };
  Node node(clock, loop, Random(OsSeed()), log, platform, *admin, kNodeOptions,
            [&](const Report& report) {
              progress.Follow(report, static_cast<double>(UnixSeconds()));
              std::string now = EndpointsJson(context.collection_name, platform.collection(),
                                              platform.Endpoints());
              if (now != endpoints) write("endpoints.json", endpoints = std::move(now));
              const bool same_file = std::exchange(context.manifest_checksum,
                                                   manifest.checksum()) == manifest.checksum();
              if (!take_manifest_errors() && same_file && report == shown) return;
              shown = report;
              show();
            });
  std::optional<SecurityKeeper> keeper(std::in_place, clock, loop, log, secrets, *admin,
                                       UnixSeconds, LocalKeeperOptions(), [&] { node.Wake(); });
  node.SetSecurity(*keeper);
  FunctionDirectory functions(flags.manifest);
  const auto poll_functions = [&] {
    if (!manifest.spec() || !functions.Poll(manifest.spec()->functions_ref)) return;
    if (const auto& source = functions.source(); source != nullptr && !source->reason.empty())
      log.Error("functions_rejected", {{"why", source->message}});
    platform.SetFunctionSource(functions.source());
    node.Wake();
  };
  std::function<void()> follow = [&] {
    const ProgramVersions programs{storage.Version(clock.Now()), router.Version(clock.Now())};
    if (platform.SetPrograms(programs)) {
      log.Info("programs_found", {{"storage", programs.storage}, {"router", programs.router}});
      node.Wake();
    }
    if (manifest.Poll()) {
      for (const std::string& error : manifest.errors())
        log.Error("manifest_refused", {{"why", error}});
      if (manifest.spec()) {
        for (const std::string& warning : WarningsOf(*manifest.spec()))
          log.Warning("manifest_warning", {{"why", warning}});
        context.collection_name = manifest.spec()->name;
        platform.SetZones(manifest.spec()->zones);
        platform.SetBackup(manifest.spec()->backup);
        platform.SetSecurity({manifest.spec()->name, manifest.spec()->security.has_value(),
                              [&] { return keeper && keeper->mounted(); }});
        node.SetSpec(*manifest.spec());
      }
      if (!manifest.errors().empty()) node.OnSpecRejected();
      // Only the next report ends a rejection, because the last one is about an older manifest.
      if (!manifest.errors().empty() && take_manifest_errors()) show();
      node.Wake();
    }
    loop.PostAt(clock.Now() + kLookAtManifest, [&] { follow(); });
  };
  std::function<void()> watch = [&] {
    if (platform.HasNews()) node.Wake();
    poll_functions();
    loop.PostAt(clock.Now() + kLookAtProcesses, [&] { watch(); });
  };
  follow();
  watch();
  signals->Watch([&] { loop.Post([&] { loop.Stop(); }); });
  log.Info("started", {{"manifest", flags.manifest}, {"data", flags.platform.data_dir}});
  loop.Run();
  keeper.reset();
  admin.reset();  // a process that stops waits for connections that nobody looks after
  if (flags.platform.stop_children_on_exit) {
    MarkStopped(clock.Now(), &shown);
    show();
    platform.StopAll();
  }
  log.Info("stopped");
  return 0;
}

}  // namespace etalon::controller
