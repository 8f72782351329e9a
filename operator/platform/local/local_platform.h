// The platform of one machine: storages and routers are processes on loopback.
//
// They go on when the operator ends, and the next operator finds them again. Ports stay with a name
// as long as they are free; where another process has taken one, a new one is chosen and the next
// topology says so. A copy of the data directory is another deployment, and leaves the processes
// of the original alone.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/logger.h"
#include "common/random.h"
#include "operator/node/platform.h"
#include "operator/platform/local/ctl_runner.h"
#include "operator/platform/local/records.h"
#include "operator/platform/local/volume_watch.h"

namespace etalon::controller {

struct LocalOptions {
  std::string data_dir;
  std::string bin_dir;              // of etalon-storage, etalon-router and etalonctl
  std::string host = kDefaultHost;  // the IP address that processes listen on and are reached at
  std::string manifest;             // Its path. Backup directories are relative to it.
  std::uint16_t base_port = 7100;
  std::string store = "rocksdb";       // --store of storages
  bool stop_children_on_exit = false;  // they get SIGTERM when this thread ends, whatever ends it
  Duration first_restart = std::chrono::milliseconds(200);
  Duration last_restart = std::chrono::seconds(10);
  Duration stable_after =
      std::chrono::seconds(30);  // of running: then the pause before a restart is short again
  Duration storage_grace =
      std::chrono::seconds(30);  // from SIGTERM to SIGKILL: above the programs' own
  Duration router_grace = std::chrono::seconds(30);
  Duration stop_all_grace =
      std::chrono::seconds(5);  // when all end at once there is nobody to hand over to
};

// Where a process is reached.
struct Endpoint {
  std::string name;
  std::string shard;  // empty: a router
  std::string address;
  std::string zone;
  pid_t pid = 0;

  bool operator==(const Endpoint&) const = default;
};

// How processes get their security directories.
struct LocalSecurity {
  std::string collection = {};  // Its name, which the Secrets' names start with.
  bool wanted = false;          // The spec has `security`.
  // Whether processes must have their directory now. See SecurityKeeper::mounted.
  std::function<bool()> mounted = [] { return false; };
};

class LocalPlatform final : public Platform {
 public:
  LocalPlatform(LocalOptions options, Records records, Random random, Logger& log);

  Observed Observe(SteadyTime now) override;
  void Carry(SteadyTime now, const Action& action, Done done) override { done(Do(now, action)); }
  Status Do(SteadyTime now, const Action& action);

  // A process has ended since Observe: the next round need not wait.
  bool HasNews() const;
  // Processes are started in the zones that the manifest names.
  void SetZones(std::map<std::string, std::string> zones) { zones_ = std::move(zones); }
  // Versions of the programs in `bin_dir`. A process that was started with another is outdated.
  // True if they have changed.
  bool SetPrograms(const ProgramVersions& programs) {
    return std::exchange(programs_, programs) != programs;
  }
  void SetFunctionSource(std::shared_ptr<const FunctionSource> source) {
    function_source_ = std::move(source);
  }
  void SetSecurity(LocalSecurity security) { security_ = std::move(security); }
  // This platform runs no schedule, and reports that.
  void SetBackup(std::optional<BackupSpec> backup) { backup_ = std::move(backup); }
  CollectionId collection() const { return records_.collection(); }
  std::vector<Endpoint> Endpoints() const;  // of those that are to run; by name
  // SIGTERM to all, SIGKILL to those that are left after the grace; blocks until all are gone.
  void StopAll();

 private:
  struct Life {  // what is not worth writing down
    // As of the last look: one that is asked again may have ended, and nobody knows how yet.
    ProcessState state = ProcessState::kDown;
    SteadyTime started;
    SteadyTime restart_at;
    SteadyTime kill_at = SteadyTime::max();
    std::optional<Backoff> backoff;
    std::string last_words;
    std::optional<VolumeWatch> corrupt_disk;  // Set while the disk counts as corrupt.
    bool disk_foreign = false;
    bool secured = false;  // The process was started with a security directory.
  };

  const std::string& VersionOf(ProcessKind kind) const {
    return kind == ProcessKind::kRouter ? programs_.router : programs_.storage;
  }
  // The process of `record` as it runs for this data directory; none if it is another directory's.
  ProcessId OwnProcess(const ProcessRecord& record) const;
  // Keeps the port of `record` if it is free, else chooses another.
  Status AssignAddress(ProcessRecord* record) const;
  void Look(SteadyTime now);
  void NoteEnd(SteadyTime now, const ProcessRecord& record);
  Status FinishEnding(SteadyTime now, ProcessRecord record);
  Status Start(SteadyTime now, ProcessRecord record);
  Status BeginEnding(SteadyTime now, const std::string& name, Ending ending);
  Result<std::vector<std::string>> Command(const ProcessRecord& record) const;
  // Empty while processes run without one.
  std::string SecurityDirectory(const ProcessRecord& record) const;
  Status Delete(SteadyTime now, const DeleteShard& action);
  Status EndShard(SteadyTime now, ShardUid shard, Ending ending);
  Status Adopt(SteadyTime now, CollectionId collection);

  const LocalOptions options_;
  const std::string deployment_name_;
  Records records_;
  Random random_;
  Logger& log_;
  CtlRunner restore_;
  CtlRunner archiver_;
  CtlRunner base_;
  std::optional<BackupSpec> backup_;
  std::map<std::string, std::string> zones_;
  ProgramVersions programs_;
  std::shared_ptr<const FunctionSource> function_source_;
  LocalSecurity security_;
  std::map<std::string, Life> lives_;
};

}  // namespace etalon::controller
