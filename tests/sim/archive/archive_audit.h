// Checks the guarantees of point-in-time recovery against a finished archive.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "backup/archive/windows.h"
#include "backup/repository/catalog.h"
#include "backup/testing/memory_object_store.h"
#include "common/status.h"
#include "sim/archive/archive_programs.h"
#include "sim/archive/past_states.h"
#include "sim/backup/program.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {

class ArchiveAudit {
 public:
  // What the story has done.
  struct Excuses {
    Duration skew = {};           // By how much a restore to a time may err.
    bool far_off_clocks = false;  // A time within a window may be rejected.
    bool window_ends = false;
  };

  // The archive must have all writes up to `end`. The references must outlive it.
  ArchiveAudit(Cluster& cluster, ArchivePrograms& programs, const PastStates& states,
               Excuses excuses, SteadyTime end);

  // Returns the first broken guarantee. It damages the archive.
  Status Run();
  std::string Summary() const;

 private:
  Status ListWindows();
  Status CheckWindows() const;
  Status CheckTimes(int count);
  Status CheckTime(std::int64_t millis);
  Status CheckPoints();
  Status CheckWholeRestore();
  Status CheckDamage();
  Result<backup::Manifest> Find(const backup::RecoveryTarget& target);
  Status Compare(const Result<backup::Manifest>& found, RestoredState state);
  RestoredState ExpectationAt(std::int64_t millis) const;
  std::int64_t TimeInAWindow();

  Cluster& cluster_;
  const ArchivePrograms::Record& record_;
  backup::MemoryObjectStore::Objects& objects_;
  const PastStates& states_;
  const Excuses excuses_;
  const SteadyTime end_;
  Random random_ = cluster_.world().random().Fork();
  backup::MemoryObjectStore store_{objects_};
  BackupProgram runtime_{cluster_};
  backup::ArchiveSummary summary_;
  std::map<std::int64_t, std::int64_t> complete_millis_;  // By the times of the seals.
  int restored_ = 0;
  int rejected_ = 0;
};

}  // namespace etalon::sim
