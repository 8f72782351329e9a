// Runs servers under limits of memory and CPU, and on a slow disk.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "bench/limits/slow_disk.h"
#include "common/status.h"
#include "common/time.h"
#include "env/posix/fd.h"
#include "operator/platform/local/child_process.h"

namespace etalon::bench {

// Each server gets a cgroup of its own below the cgroup of this process, or below the directory in
// ETALON_BENCH_CGROUP. The cgroups are removed when this object is destroyed or this process dies.
// Stop the servers first.
class Confinement {
 public:
  struct Options {
    std::uint64_t memory_bytes = 0;  // For each server, including its page cache. 0 means no limit.
    std::string slow_disk_library;   // The path of the shim. Empty means no slow disk.
    double cpu_cores = 0;            // The quota of each server. 0 means none.
  };

  // FAILED_PRECONDITION, with the remedy, if the cgroup cannot be created or the shim is missing.
  static Result<std::unique_ptr<Confinement>> Create(const Options& options);
  ~Confinement();
  Confinement(const Confinement&) = delete;
  Confinement& operator=(const Confinement&) = delete;

  // The path of a script, called as `LAUNCHER NAME DATA_DIR PROGRAM ARGUMENT...`, that confines
  // itself and then executes the program.
  std::string launcher() const { return dir_ + "/launch"; }

  // Applies to all servers at once. The delay starts at zero.
  void SetDiskDelay(Duration delay) { control_->delay_nanos = delay.count(); }
  std::uint64_t slow_reads() const { return control_->slow_reads; }
  std::uint64_t slow_syncs() const { return control_->slow_syncs; }
  // How many processes the kernel has killed for exceeding the limit.
  std::uint64_t OomKills() const;

 private:
  // The parent of the servers' cgroups for one controller.
  struct Cgroup {
    std::string path;  // Empty without such a limit.
    bool version2 = false;
  };

  Confinement() = default;
  Status MapControl();
  Status StartJanitor();
  Status CreateCgroup(const std::string& controller, Cgroup* cgroup) const;
  Status WriteLauncher(const Options& options) const;

  std::string dir_;
  Cgroup memory_;
  Cgroup cpu_;       // The same directory in version 2.
  Fd control_file_;  // Locked for the life of this object.
  SlowDiskControl* control_ = nullptr;
  controller::ProcessId janitor_;
};

// Quotes a word for /bin/sh.
std::string ShellQuote(const std::string& word);

// Writes an executable /bin/sh script.
Status WriteScript(const std::string& path, const std::string& body);

}  // namespace etalon::bench
