#include "bench/limits/confinement.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "bench/limits/cgroup.h"
#include "operator/platform/local/files.h"

namespace etalon::bench {
namespace {

// Waits for the lock on the control file, which is released however the benchmark ends. A cgroup
// cannot be removed until its processes have exited, so it tries for a minute.
constexpr char kJanitor[] = R"(flock "$1/control" true
for group in "$2" "$3"; do
  for attempt in $(seq 300); do
    [ -d "$group" ] || break
    rmdir "$group"/*/
    rmdir "$group" || sleep 0.2
  done
done
rm -r "$1")";

// This is the period of Kubernetes too.
constexpr int kCpuPeriodMicros = 100'000;

std::string LastError() { return std::generic_category().message(errno); }

Result<std::string> ParentCgroup(const std::string& name) {
  if (const char* given = secure_getenv("ETALON_BENCH_CGROUP")) return std::string(given);
  ETALON_ASSIGN_OR_RETURN(const std::string cgroups, controller::ReadFile("/proc/self/cgroup"));
  ETALON_ASSIGN_OR_RETURN(const std::string mounts, controller::ReadFile("/proc/self/mountinfo"));
  return FindCgroup(name, cgroups, mounts);
}

Status CannotLimit(const std::string& controller, const std::string& why) {
  return FailedPrecondition(
      Reason::kNone,
      fmt::format("cannot limit {0}: {1}. Set ETALON_BENCH_CGROUP to a writable "
                  "cgroup whose children have the {0} controller (see bench/README.md)",
                  controller, why));
}

// The lines of the launcher that put it into the server's cgroup, after `limits` have set that up.
std::string JoinCgroup(const std::string& parent, const std::string& limits) {
  return fmt::format("group={}/$1\nmkdir -p \"$group\"\n{}echo $$ >\"$group/cgroup.procs\"\n",
                     ShellQuote(parent), limits);
}

// Swap would let a server exceed the limit unnoticed.
std::string MemoryLimits(std::uint64_t bytes, bool version2) {
  return fmt::format(R"(echo {} >"$group/{}"
swap=$group/{}
[ ! -e "$swap" ] || echo {} >"$swap"
)",
                     bytes, version2 ? "memory.max" : "memory.limit_in_bytes",
                     version2 ? "memory.swap.max" : "memory.memsw.limit_in_bytes",
                     version2 ? 0 : bytes);
}

std::string CpuLimits(double cores, bool version2) {
  const double quota = cores * kCpuPeriodMicros;
  if (version2) return fmt::format("echo {:.0f} {} >\"$group/cpu.max\"\n", quota, kCpuPeriodMicros);
  return fmt::format(R"(echo {} >"$group/cpu.cfs_period_us"
echo {:.0f} >"$group/cpu.cfs_quota_us"
)",
                     kCpuPeriodMicros, quota);
}

}  // namespace

Result<std::unique_ptr<Confinement>> Confinement::Create(const Options& options) {
  if (!options.slow_disk_library.empty() && access(options.slow_disk_library.c_str(), R_OK) != 0) {
    return FailedPrecondition(Reason::kNone, "the slow disk needs " + options.slow_disk_library +
                                                 ", which is built with etalon-bench");
  }
  std::unique_ptr<Confinement> out(new Confinement);
  std::string dir = (std::filesystem::temp_directory_path() / "etalon-limits-XXXXXX").string();
  if (mkdtemp(dir.data()) == nullptr) return Internal("cannot create " + dir + ": " + LastError());
  out->dir_ = dir;
  ETALON_RETURN_IF_ERROR(out->MapControl());
  Status limited;
  if (options.memory_bytes != 0) limited = out->CreateCgroup("memory", &out->memory_);
  if (options.cpu_cores != 0 && limited.ok()) limited = out->CreateCgroup("cpu", &out->cpu_);
  ETALON_RETURN_IF_ERROR(out->StartJanitor());
  ETALON_RETURN_IF_ERROR(limited);
  ETALON_RETURN_IF_ERROR(out->WriteLauncher(options));
  return out;
}

Confinement::~Confinement() {
  // The mapping holds the lock as well.
  if (control_ != nullptr) munmap(control_, sizeof(SlowDiskControl));
  control_file_ = Fd();
  if (janitor_) waitpid(janitor_.pid, nullptr, 0);
}

Status Confinement::MapControl() {
  const std::string path = dir_ + "/control";
  control_file_ = Fd(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  const int fd = control_file_.get();
  void* mapped = MAP_FAILED;
  if (control_file_ && flock(fd, LOCK_EX) == 0 && ftruncate(fd, sizeof(SlowDiskControl)) == 0) {
    mapped = mmap(nullptr, sizeof(SlowDiskControl), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  }
  if (mapped == MAP_FAILED) return Internal("cannot map " + path + ": " + LastError());
  control_ = static_cast<SlowDiskControl*>(mapped);
  return OkStatus();
}

Status Confinement::StartJanitor() {
  ETALON_ASSIGN_OR_RETURN(janitor_,
                          controller::Spawn({.command = {"/bin/sh", "-c", kJanitor, "janitor", dir_,
                                                         memory_.path, cpu_.path},
                                             .log_path = "/dev/null"}));
  return OkStatus();
}

Status Confinement::CreateCgroup(const std::string& controller, Cgroup* cgroup) const {
  const auto parent = ParentCgroup(controller);
  if (!parent.ok()) return CannotLimit(controller, parent.status().message());
  const std::string path = *parent + "/" + std::filesystem::path(dir_).filename().string();
  if (mkdir(path.c_str(), 0755) != 0 && errno != EEXIST) {
    return CannotLimit(controller, "cannot create " + path + ": " + LastError());
  }
  *cgroup = {path, std::filesystem::exists(path + "/cgroup.subtree_control")};
  if (!std::filesystem::exists(path + "/" + controller + ".stat") ||
      (cgroup->version2 &&
       !(std::ofstream(path + "/cgroup.subtree_control") << "+" + controller << std::flush))) {
    return CannotLimit(controller, "the children of " + *parent + " lack that controller");
  }
  return OkStatus();
}

Status Confinement::WriteLauncher(const Options& options) const {
  std::string script;
  if (!memory_.path.empty()) {
    script += JoinCgroup(memory_.path, MemoryLimits(options.memory_bytes, memory_.version2));
  }
  if (!cpu_.path.empty())
    script += JoinCgroup(cpu_.path, CpuLimits(options.cpu_cores, cpu_.version2));
  if (!options.slow_disk_library.empty()) {
    script += fmt::format("export {}=\"$(realpath -m \"$2\")\" {}={} LD_PRELOAD={}\n",
                          kSlowDiskDataVariable, kSlowDiskControlVariable,
                          ShellQuote(dir_ + "/control"), ShellQuote(options.slow_disk_library));
  }
  return WriteScript(launcher(), script + "shift 2\nexec \"$@\"\n");
}

std::uint64_t Confinement::OomKills() const {
  std::uint64_t kills = 0;
  std::error_code no_limit;
  for (const auto& server : std::filesystem::directory_iterator(memory_.path, no_limit)) {
    std::ifstream events(server.path() /
                         (memory_.version2 ? "memory.events" : "memory.oom_control"));
    std::string name;
    for (std::uint64_t count = 0; events >> name >> count;) {
      if (name == "oom_kill") kills += count;
    }
  }
  return kills;
}

std::string ShellQuote(const std::string& word) {
  std::string out = "'";
  for (const char c : word) out += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return out + "'";
}

Status WriteScript(const std::string& path, const std::string& body) {
  ETALON_RETURN_IF_ERROR(
      controller::ReplaceFile(path, "#!/bin/sh\nset -e\n" + body, controller::Durable::kNo));
  if (chmod(path.c_str(), 0755) == 0) return OkStatus();
  return Internal("cannot make " + path + " executable: " + LastError());
}

}  // namespace etalon::bench
