// Loads the records that committed entries will read into the cache, so that applying them does
// not wait for the disk. It affects only speed: apply reads whatever is still missing.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "common/ids.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/call_reads.h"
#include "engine/consensus/types.h"
#include "env/task_scope.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/base/stats.h"

namespace etalon::storage {

class Prefetcher {
 public:
  static constexpr std::size_t kMaxJobs = 64;
  // A checkpoint or compaction that ends during a pass makes other records cold.
  static constexpr int kMaxPasses = 3;
  // After this time apply proceeds and blocks. A leader whose disk hangs then loses its leadership,
  // instead of leading without progress.
  static constexpr Duration kMaxWait = std::chrono::seconds(10);

  // Both must outlive the instance.
  Prefetcher(const ReplicaParts& parts, Stats& stats)
      : context_(parts.context), replica_(parts.replica), stats_(stats) {}

  // True if the entries read nothing that is known to be cold. Otherwise `resume` is called once,
  // later, and the same entries are ready from then on. A call during that wait returns false and
  // replaces `resume`.
  bool Ready(std::span<const consensus::Entry> entries, UniqueFunction<void()> resume);
  void Expire(SteadyTime now);

 private:
  struct Round {
    LogIndex last;
    Deadline deadline;
    std::vector<bucket::ApplyReads> calls;
    int passes = 0;
    std::size_t jobs_left = 0;
    UniqueFunction<void()> resume;
  };
  using Share = std::vector<bucket::ApplyReads>;  // The work of one job.

  std::vector<Share> FindCold(std::span<const bucket::ApplyReads> calls) const;
  void BeginPass(std::vector<Share> shares);
  void EndPass();
  void EndRound();

  ReplicaContext& context_;
  const ReplicaView& replica_;
  Stats& stats_;
  LogIndex ready_;  // Entries up to this one have had their turn.
  std::optional<Round> round_;
  TaskScope round_tasks_;
};

}  // namespace etalon::storage
