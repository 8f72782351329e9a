// Serves Admin.Purge: removes deleted and overwritten records from all files of one replica
// (docs/internals/purge.md). A purge advances only when its caller asks again. Core executor only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/unique_function.h"
#include "engine/store/keys.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/request_budget.h"
#include "storage/node/journal/journal_wait.h"
#include "storage/node/log_trimmer.h"
#include "storage/node/membership/replica_state.h"

namespace etalon::storage {

class Purges {
 public:
  using Done = UniqueFunction<void(Result<v1::PurgeResponse>)>;
  static constexpr std::size_t kMaxPurges = 64;
  static constexpr Duration kForgetAfter = std::chrono::minutes(1);

  // The references must outlive the instance.
  Purges(const NodeResources& node, const ReplicaState& replica, LogTrimmer& trimmer,
         RequestBudget& budget)
      : node_(node), replica_(replica), trimmer_(trimmer), budget_(budget) {}

  // Only while the replica is formed. `done` is dropped if the instance ends first.
  void Handle(const v1::PurgeRequest& request, Done done);

 private:
  struct Purge {
    SteadyTime asked_at;
    std::string generation;  // The purge starts again with another one.
    // Each of these is set when its stage begins.
    std::optional<std::set<TransferId>> transfers;
    std::optional<JournalWait> journal;
    std::optional<LogIndex> results_up_to;
    std::optional<std::uint32_t> segment;
    std::vector<store::KeyRange> ranges;  // Those of the store that are left.
    bool store_busy = false;
    Status store_failure;
    SteadyTime retry_at = SteadyTime::min();
    std::optional<std::set<std::string>> leftovers;  // Paths that must disappear.
    TaskScope tasks;
  };

  Result<Purge*> Find(const v1::PurgeRequest& request);
  // These return what the purge waits for, or an empty string.
  std::string AwaitCopies(const v1::PurgeRequest& request, Purge& purge) const;
  std::string PurgeLogAndStore(const v1::PurgeRequest& request, Purge& purge);
  std::string AwaitLeftovers(Purge& purge, const std::set<std::string>& paths) const;

  void PurgeNextRange(Purge& purge);
  void ListLeftovers(std::uint64_t id, Done done);

  const NodeResources node_;
  const ReplicaState& replica_;
  LogTrimmer& trimmer_;
  RequestBudget& budget_;
  std::map<std::uint64_t, Purge> purges_;
  std::size_t listings_ = 0;  // In the read pool.
  TaskScope tasks_;
};

}  // namespace etalon::storage
