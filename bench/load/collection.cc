#include "bench/load/collection.h"

#include <fmt/format.h>
#include <stdlib.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <filesystem>
#include <thread>

#include "bench/limits/confinement.h"
#include "bench/load/client_channel.h"
#include "bench/load/clone_directory.h"
#include "launcher/view.h"
#include "operator/platform/local/child_process.h"
#include "operator/platform/local/files.h"
#include "security/credentials.h"

namespace etalon::bench {
namespace {

using SteadyClock = std::chrono::steady_clock;
using Histogram = std::map<double, std::uint64_t>;  // upper bound in seconds -> how many

// The function `increment` in bench/peers/vshard.lua does the same work.
constexpr char kCounterModule[] = R"(local counter = {}

counter.increment = etalon.read_write(function(tx)
  local value = tonumber(tx.space.load:get("r")) + 1
  tx.space.load:put("r", tostring(value))
  return value
end)

return counter
)";

// Not an admin, and without "*": the router must look up the space of every call.
constexpr char kSecuritySpec[] = R"(  security: {}
  users:
  - name: load
    authentication: Password
    grants: [{space: load, allow: [Read, Write]}]
)";

Result<security::SharedCredentials> ReadLogin(const std::string& secret_directory) {
  ETALON_ASSIGN_OR_RETURN(const security::Files files, security::ReadFiles(secret_directory));
  auto credentials = security::ParseClientCredentials(files);
  if (!credentials.ok()) return credentials.status().Annotate(secret_directory);
  return std::make_shared<const security::ClientCredentials>(*std::move(credentials));
}

Histogram Freezes(const View& view) {
  Histogram out;
  for (const auto& [name, shard] : view.shards()) {
    if (!shard.leader) continue;
    const v1::Histogram& h = shard.leader->freeze_seconds();
    for (int i = 0; i < h.counts_size(); ++i) {
      const double bound = i < h.bounds_size() ? h.bounds(i) : HUGE_VAL;
      out[bound] += h.counts(i);
    }
  }
  return out;
}

// The smallest bound that at least this share is not above.
double BoundOf(const Histogram& histogram, double share) {
  std::uint64_t all = 0, seen = 0;
  for (const auto& [bound, n] : histogram) all += n;
  for (const auto& [bound, n] : histogram) {
    seen += n;
    if (all > 0 && static_cast<double>(seen) >= share * static_cast<double>(all)) return bound;
  }
  return 0;
}

}  // namespace

Result<std::unique_ptr<Collection>> Collection::Start(const std::string& bin_dir,
                                                      const SystemSpec& spec,
                                                      const std::string& saved) {
  const auto parent = std::filesystem::temp_directory_path();
  std::string dir = (parent / "etalon-bench-XXXXXX").string();
  if (mkdtemp(dir.data()) == nullptr) {
    return Internal("a directory for the collection cannot be made in " + parent.string());
  }
  std::unique_ptr<Collection> out(new Collection(dir, spec, true));
  if (!saved.empty()) ETALON_RETURN_IF_ERROR(CloneDirectory(saved, dir));
  if (spec.secure) out->secret_directory_ = out->SecretOf("load");
  if (spec.counters) ETALON_RETURN_IF_ERROR(out->WriteModule("counter", kCounterModule));
  if (!spec.app_module.empty()) ETALON_RETURN_IF_ERROR(out->WriteModule("app", spec.app_module));
  ETALON_RETURN_IF_ERROR(out->WriteManifest());
  std::string programs = bin_dir;
  if (!spec.launcher.empty()) {
    ETALON_ASSIGN_OR_RETURN(programs, out->WrapPrograms(bin_dir));
  }
  out->operator_ = std::make_unique<OperatorProcess>(
      programs, dir, spec.base_port != 0 ? spec.base_port : kDefaultBasePort);
  for (int i = 0; i < 600 && out->operator_->IsAlive(); ++i) {
    if (spec.awaits_restore && ReadConditions(dir)["Restored"].reason == "WaitingForUser")
      return out;
    if (IsReady(dir) && (!spec.secure || ReadConditions(dir)["Secure"].reason == "Secured")) {
      return out;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return Unavailable(Reason::kNone, "the collection does not start; the operator said last: " +
                                        controller::LastLine(dir + "/operator.log"));
}

std::unique_ptr<Collection> Collection::Attach(const std::string& dir,
                                               const std::optional<std::string>& secret_directory) {
  std::unique_ptr<Collection> out(new Collection(dir, SystemSpec{}, false));
  out->secret_directory_ = secret_directory;
  return out;
}

Collection::~Collection() {
  if (!own_) return;
  operator_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(dir_, ignored);
}

Status Collection::Aim(DriverOptions* driver) const {
  ETALON_ASSIGN_OR_RETURN(const Endpoints now, endpoints());
  driver->routers = now.RouterAddresses();
  if (own_) driver->buckets = spec_.buckets;
  if (secret_directory_) {
    driver->secret_directory = secret_directory_;
    ETALON_ASSIGN_OR_RETURN(driver->credentials, ReadLogin(*secret_directory_));
  } else if (!driver->routers.empty() && driver->EffectiveTransport() == Transport::kClient) {
    driver->bypass_client = LacksTypedApi(driver->routers.front());
  }
  return OkStatus();
}

std::map<std::string, int> Collection::Processes() const {
  std::map<std::string, int> out;
  if (operator_ != nullptr) out["operator"] = operator_->pid();
  const auto now = endpoints();
  if (!now.ok()) return out;
  for (const auto* list : {&now->routers, &now->storages}) {
    for (const Endpoints::Process& process : *list) {
      if (process.pid != 0) out[process.name] = process.pid;
    }
  }
  return out;
}

Result<Moves> Collection::Reshard(int shards, Duration limit) {
  const std::uint32_t count = spec_.buckets;
  security::SharedCredentials admin;
  if (spec_.secure) {
    ETALON_ASSIGN_OR_RETURN(admin, ReadLogin(SecretOf("admin")));
  }
  View view(dir_, admin);
  view.Poll();
  ETALON_ASSIGN_OR_RETURN(const auto before, view.Owners(count));
  const Histogram frozen_before = Freezes(view);
  const auto begin = SteadyClock::now();
  ETALON_RETURN_IF_ERROR(SetShards(shards));
  const auto wanted = static_cast<std::size_t>(shards);
  std::string why = "it has not begun";
  while (view.serving() != wanted || !Settled(view.shards(), wanted, &why)) {
    if (SteadyClock::now() - begin > limit) {
      return DeadlineExceeded("the resharding is not over: " + why);
    }
    // A poll takes CPU time from every replica, which calls notice. This interval overstates the
    // duration of a long run by at most 2 %.
    const std::chrono::milliseconds shortest(spec_.replicas == 1 ? 20 : 250);
    std::this_thread::sleep_for(
        std::clamp<Duration>((SteadyClock::now() - begin) / 50, shortest, std::chrono::seconds(1)));
    view.Poll();
  }
  Moves moves;
  moves.seconds = std::chrono::duration<double>(SteadyClock::now() - begin).count();
  ETALON_ASSIGN_OR_RETURN(const auto after, view.Owners(count));
  moves.of = after.size();
  // The later list may be of a finer level.
  for (std::size_t n = 0; n < after.size(); ++n) {
    moves.buckets += before[n % before.size()] != after[n] ? 1 : 0;
  }
  Histogram freezes = Freezes(view);
  for (const auto& [bound, n] : frozen_before) freezes[bound] -= std::min(freezes[bound], n);
  moves.unwritable = {BoundOf(freezes, 0.5), BoundOf(freezes, 0.99), BoundOf(freezes, 1)};
  return moves;
}

std::function<double()> Collection::BudgetReader() const {
  const auto view = std::make_shared<View>(dir_);
  view->Poll();
  return [view, first = view->shards()] {
    view->Poll();
    double sum = 0;
    for (const auto& [name, shard] : view->shards()) {
      if (!first.contains(name) || !shard.leader) continue;
      const auto budget = shard.leader->gauges().find("background_budget");
      sum +=
          budget == shard.leader->gauges().end() || budget->second == 0 ? HUGE_VAL : budget->second;
    }
    return sum / static_cast<double>(first.size());
  };
}

Result<std::uint64_t> Collection::SumCounters() {
  ETALON_ASSIGN_OR_RETURN(const Endpoints now, endpoints());
  return SumOfValues(now.RouterAddresses(), WorkloadOptions().space);
}

Status Collection::SetShards(int shards) {
  spec_.shards = shards;
  return WriteManifest();
}

Status Collection::SetReplicas(int replicas) {
  spec_.replicas = replicas;
  return WriteManifest();
}

Status Collection::StopAndSave(const std::string& saved) {
  if (!operator_->Stop()) return DeadlineExceeded("the collection does not stop");
  // With these files, a copy would look ready before its processes have started.
  for (const char* name : {"/status.json", "/endpoints.json"}) {
    std::error_code ignored;
    std::filesystem::remove(dir_ + name, ignored);
  }
  return CloneDirectory(dir_, saved);
}

Result<std::string> Collection::WrapPrograms(const std::string& bin_dir) const {
  const std::string wrapped = dir_ + "/bin";
  const std::filesystem::path real = std::filesystem::absolute(bin_dir);
  ETALON_RETURN_IF_ERROR(controller::MakeDirs(wrapped));
  for (const char* program : {"etalon-operator", "etalon-router"}) {
    std::error_code error;
    std::filesystem::create_symlink(real / program, wrapped + "/" + program, error);
    if (error) return Internal(fmt::format("cannot link {}: {}", program, error.message()));
  }
  // The operator also runs the storage with --version alone.
  constexpr char kScript[] = R"(name=probe data=/nonexistent previous=
for word; do
  case $previous in --name) name=$word ;; --data) data=$word ;; esac
  previous=$word
done
exec {} "$name" "$data" {} "$@"
)";
  ETALON_RETURN_IF_ERROR(WriteScript(wrapped + "/etalon-storage",
                                     fmt::format(fmt::runtime(kScript), ShellQuote(spec_.launcher),
                                                 ShellQuote(real / "etalon-storage"))));
  return wrapped;
}

std::string Collection::SecretOf(const std::string& user) const {
  return dir_ + "/secrets/bench-user-" + user;
}

Status Collection::WriteModule(const std::string& name, const std::string& source) const {
  ETALON_RETURN_IF_ERROR(controller::MakeDirs(dir_ + "/modules"));
  return controller::ReplaceFile(dir_ + "/modules/" + name + ".lua", source);
}

Status Collection::WriteManifest() const {
  // Routers learn a new topology while they run: a client that knows but one would miss it while it
  // starts again, and that would be all that a resharding shows.
  std::string text = fmt::format(
      "apiVersion: sharding.etalon.dev/v1alpha1\n"
      "kind: ShardedCollection\n"
      "metadata: {{name: bench}}\n"
      "spec:\n"
      "  version: 0.4.0\n"
      "  shardNum: {}\n"
      "  bucketCount: {}\n"
      "  shardBy: {{field: key, type: String, hash: Murmur3}}\n"
      "  replicasPerShard: {}\n"
      "  router: {{replicas: {}, configUpdate: Live}}\n",
      spec_.shards, spec_.buckets, spec_.replicas, spec_.routers);
  text += "  spaces:\n  - {name: load}\n";
  if (spec_.ttl_seconds != 0) {
    text += fmt::format("  - {{name: {}, ttl: {{defaultSeconds: {}}}}}\n", kExpiringSpace,
                        spec_.ttl_seconds);
  }
  if (spec_.secure) text += kSecuritySpec;
  if (spec_.changes) text += "  changes: {}\n";
  if (spec_.awaits_restore) text += "  restoreFrom: {}\n";
  if (spec_.counters || !spec_.app_module.empty())
    text += "  functionsConfigMapRef: {name: modules}\n";
  if (spec_.transfer_bytes_per_second != 0 || !spec_.pace.empty()) text += "  rebalancing:\n";
  if (!spec_.pace.empty()) text += fmt::format("    pace: {}\n", spec_.pace);
  if (spec_.transfer_bytes_per_second != 0) {
    text += fmt::format("    maxTransferBytesPerSecond: {}\n", spec_.transfer_bytes_per_second);
  }
  return controller::ReplaceFile(dir_ + "/collection.yaml", text);
}

}  // namespace etalon::bench
