// etalon-sidecar: runs beside one storage and shows it to Prometheus and to people.

#include <CLI/CLI.hpp>
#include <cstdio>
#include <future>

#include "common/metrics/http_endpoint.h"
#include "env/posix/clock.h"
#include "env/posix/logger.h"
#include "proto/version.h"
#include "rpc/program.h"
#include "sidecar/exporter.h"
#include "sidecar/storage_connection.h"

namespace {

using namespace etalon;  // NOLINT: the program's own namespace

struct Flags {
  std::string storage, listen = "0.0.0.0:9400", log_level = "info";
  std::string security, security_name;
  sidecar::Identity identity;
  double scrape_timeout = 5;
};

int Refuse(const Status& status) {
  std::fprintf(stderr, "etalon-sidecar: %s\n", status.message().c_str());
  return rpc::kExitUsage;
}

int Serve(const Flags& flags, LogLevel level, rpc::Signals* signals) {
  const auto timeout =
      std::chrono::duration_cast<Duration>(std::chrono::duration<double>(flags.scrape_timeout));
  PosixClock clock;
  StderrLogger log(level);
  const auto security = rpc::OpenSecurity(
      flags.security, security::Role::kStorage,
      flags.security_name.empty() ? flags.identity.replica : flags.security_name, log);
  if (!security.ok()) return Refuse(security.status());
  sidecar::StorageConnection storage(flags.storage, *security);
  sidecar::Exporter::AskSecurity ask_security;
  if (*security) ask_security = [&] { return storage.SecurityInfo(timeout); };
  sidecar::Exporter exporter(
      clock, log, flags.identity, [&] { return storage.Info(timeout); }, ask_security);
  const auto endpoint = metrics::HttpEndpoint::Start(
      flags.listen, {{"/metrics", [&] { return metrics::MetricsPage(exporter.Families()); }},
                     {"/status", [&] { return exporter.Status(); }}});
  if (!endpoint.ok()) return Refuse(endpoint.status());
  log.Info("started", {{"storage", flags.storage}, {"listen", (*endpoint)->address()}});

  std::promise<void> stop;
  signals->Watch([&] { stop.set_value(); });
  stop.get_future().wait();
  log.Info("stopped");
  rpc::EndProcess(0);
}

}  // namespace

int main(int argc, char** argv) {
  Flags flags;
  CLI::App app("Serves /metrics, /status and /healthz for one Etalon storage.");
  app.set_version_flag("--version", VersionLine("etalon-sidecar"));
  app.add_option("--storage", flags.storage, "host:port of the storage to monitor")->required();
  app.add_option("--listen", flags.listen, "host:port of the HTTP endpoints")
      ->capture_default_str();
  app.add_option("--collection", flags.identity.collection,
                 "Value of the collection label (default: reported by the storage)");
  app.add_option("--shard", flags.identity.shard,
                 "Value of the shard label (default: reported by the storage)");
  app.add_option("--replica", flags.identity.replica,
                 "Value of the replica label (default: reported by the storage)");
  app.add_option("--scrape-timeout", flags.scrape_timeout,
                 "Seconds to wait for the storage; keep it below the Prometheus scrape timeout")
      ->check(CLI::Range(0.1, 60.0))
      ->capture_default_str();
  app.add_option("--security", flags.security,
                 "The storage's security directory (default: call the storage in plaintext)")
      ->envname("ETALON_SECURITY_DIR");
  app.add_option("--security-name", flags.security_name,
                 "The replica whose certificate is used (default: --replica)")
      ->envname("ETALON_SECURITY_NAME");
  app.add_option("--log-level", flags.log_level, "debug, info, warning or error");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? 0 : rpc::kExitUsage;
  }
  const auto level = rpc::ParseLogLevel(flags.log_level);
  if (!level.ok()) return Refuse(level.status());
  rpc::Signals signals;
  return Serve(flags, *level, &signals);
}
