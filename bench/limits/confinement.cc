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
for attempt in $(seq 300); do
  [ -d "$2" ] || break
  rmdir "$2"/*/
  rmdir "$2" || sleep 0.2
done
rm -r "$1")";

std::string LastError() { return std::generic_category().message(errno); }

Result<std::string> ParentCgroup() {
  if (const char* given = secure_getenv("ETALON_BENCH_CGROUP")) return std::string(given);
  ETALON_ASSIGN_OR_RETURN(const std::string cgroups, controller::ReadFile("/proc/self/cgroup"));
  ETALON_ASSIGN_OR_RETURN(const std::string mounts, controller::ReadFile("/proc/self/mountinfo"));
  return FindMemoryCgroup(cgroups, mounts);
}

Status NoMemoryLimit(const std::string& why) {
  return FailedPrecondition(Reason::kNone,
                            "cannot limit memory: " + why +
                                ". Set ETALON_BENCH_CGROUP to a writable cgroup whose children "
                                "have the memory controller (see bench/README.md)");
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
  const Status limited = options.memory_bytes == 0 ? OkStatus() : out->CreateCgroup();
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
  ETALON_ASSIGN_OR_RETURN(
      janitor_, controller::Spawn({.command = {"/bin/sh", "-c", kJanitor, "janitor", dir_, cgroup_},
                                   .log_path = "/dev/null"}));
  return OkStatus();
}

Status Confinement::CreateCgroup() {
  const auto parent = ParentCgroup();
  if (!parent.ok()) return NoMemoryLimit(parent.status().message());
  const std::string path = *parent + "/" + std::filesystem::path(dir_).filename().string();
  if (mkdir(path.c_str(), 0755) != 0) {
    return NoMemoryLimit("cannot create " + path + ": " + LastError());
  }
  cgroup_ = path;
  if (std::filesystem::exists(path + "/memory.limit_in_bytes")) return OkStatus();
  version2_ = true;
  if (!std::filesystem::exists(path + "/memory.max") ||
      !(std::ofstream(path + "/cgroup.subtree_control") << "+memory" << std::flush)) {
    return NoMemoryLimit("the children of " + *parent + " have no memory controller");
  }
  return OkStatus();
}

Status Confinement::WriteLauncher(const Options& options) const {
  std::string script;
  if (!cgroup_.empty()) {
    // Swap would let a server exceed the limit unnoticed.
    script += fmt::format(R"(group={}/$1
mkdir -p "$group"
echo {} >"$group/{}"
swap=$group/{}
[ ! -e "$swap" ] || echo {} >"$swap"
echo $$ >"$group/cgroup.procs"
)",
                          ShellQuote(cgroup_), options.memory_bytes,
                          version2_ ? "memory.max" : "memory.limit_in_bytes",
                          version2_ ? "memory.swap.max" : "memory.memsw.limit_in_bytes",
                          version2_ ? 0 : options.memory_bytes);
  }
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
  for (const auto& server : std::filesystem::directory_iterator(cgroup_, no_limit)) {
    std::ifstream events(server.path() / (version2_ ? "memory.events" : "memory.oom_control"));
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
