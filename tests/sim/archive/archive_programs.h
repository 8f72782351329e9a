// The programs that use an archive of changes at the same time: archivers, scheduled backups with
// their deletions, restore points and exports. They run the real code, and record its promises.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "backup/format/manifest.h"
#include "sim/archive/past_states.h"
#include "sim/archive/rough_store.h"
#include "sim/backup/fiber.h"
#include "sim/backup/program.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {

SteadyTime WorldTimeOf(std::int64_t unix_millis);
std::int64_t UnixMillisOf(SteadyTime time);
// Reads all records, with the manifest's changes.
Result<backup::Records> ReadState(backup::ObjectStore& store, backup::Runtime& runtime,
                                  const backup::Manifest& manifest);

class ArchivePrograms {
 public:
  struct Options {
    Duration interval = std::chrono::seconds(1);
    std::int64_t keep_seconds = 0;  // 0 means that nothing is deleted.
  };
  struct Span {
    std::string name;
    SteadyTime began;
    SteadyTime returned;
  };
  struct Record {
    std::vector<Span> bases = {};
    std::size_t oldest_kept = 0;  // Of the bases.
    std::uint64_t deleted = 0;
    std::vector<Span> points = {};
    std::vector<RestoredState> exports = {};
    std::set<std::uint64_t> windows = {};
    std::string last_problem = {};
    v1::ArchiveReport report = {};  // The last one.
  };

  // It lives as long as its world runs.
  ArchivePrograms(Cluster& cluster, Options options) : cluster_(cluster), options_(options) {}
  ~ArchivePrograms() { KillAll(); }
  ArchivePrograms(const ArchivePrograms&) = delete;
  ArchivePrograms& operator=(const ArchivePrograms&) = delete;

  void StartArchiver();
  void KillArchiver();  // Any one.
  std::size_t archivers() const { return archivers_.size(); }
  void StartUsers();
  void KillUsers() { users_.clear(); }
  void KillAll();
  void StartBackup();  // Beside those of the schedule.
  bool deletes() const { return options_.keep_seconds != 0; }

  StoreServer& server() { return server_; }
  const Record& record() const { return record_; }
  // Returns a broken promise, or nothing.
  const std::string& failure() const { return failure_; }
  // No confirmed cursor may be beyond the newest seal, unless a window has ended.
  std::string CheckConfirmations();

 private:
  struct Process {
    using Main = void (ArchivePrograms::*)(Process&);
    Process(ArchivePrograms& owner, Main main);
    ~Process() { fiber.Kill(); }
    Process(const Process&) = delete;
    Process& operator=(const Process&) = delete;

    Fiber fiber;
    BackupProgram program;
    RoughStore store;
  };

  void Archive(Process& process);
  void BackUp(Process& process);
  bool CreateBase(Process& process);
  void DeleteChanges(Process& process, const backup::Manifest& newest);
  void BackUpOnSchedule(Process& process);
  void CreatePoints(Process& process);
  void Export(Process& process);
  bool Pause(Process& process, Duration longest);

  Cluster& cluster_;
  const Options options_;
  SimWorld& world_ = cluster_.world();
  Random random_ = world_.random().Fork();
  StoreServer server_;
  Record record_;
  std::string failure_;
  std::map<std::uint64_t, std::uint64_t> confirmed_;  // Log indexes by shard.
  std::string checked_seal_;
  std::list<Process> archivers_;
  std::list<Process> users_;
};

}  // namespace etalon::sim
