// Reads the journals of all shards in the order of the change feed, as blocking code.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backup/journal/journal_replicas.h"
#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "backup/storages.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/router.pb.h"
#include "router/watch/shard_cursors.h"
#include "router/watch/watch_scope.h"

namespace etalon::backup {

// Returns a cut that has all that any replica had applied before the call. `finder` must have a
// topology. It fails as Retrier does, or with CHANGES_DISABLED.
Result<v1::WatchPosition> TakeCut(Storages& storages, ShardFinder& finder, Runtime& runtime,
                                  Duration patience);

// Threads: one at a time.
class JournalReader {
 public:
  // Receives the pages in the order of the feed. An arrival that the reader passes comes as a page
  // whose only entry has that marker.
  using Sink = std::function<Status(ShardUid shard, v1::JournalResponse& page)>;

  // The references must outlive it, and `finder` must have a topology.
  static Result<std::unique_ptr<JournalReader>> Resume(JournalReplicas& replicas,
                                                       ShardFinder& finder,
                                                       const v1::WatchPosition& position);
  // For Resume.
  JournalReader(JournalReplicas& replicas, ShardFinder& finder, router::WatchScope scope);

  // Reads one page from each shard that has not reached its index in `goals`, or from all shards
  // without goals. Returns whether any has more. It skips shards that cannot be read, and fails if
  // `sink` does. After a failure for which EndsReading holds, the position is the last valid one.
  Result<bool> Read(const Sink& sink, const std::map<ShardUid, std::uint64_t>* goals = nullptr);
  // Adopts the finder's topology. It fails as Read does.
  Status FollowTopology(const Sink& sink);

  v1::WatchPosition Position() const { return last_position_.value_or(cursors_.Position()); }
  // That of the position, or null until the reader has one that is new enough.
  const v1::Topology* topology() const { return topology_.get(); }
  // The last failure of each shard that cannot be read.
  const std::map<ShardUid, Status>& failures() const { return failures_; }

 private:
  std::vector<ShardUid> DueShards(const std::map<ShardUid, std::uint64_t>* goals) const;
  Result<bool> OnPage(ShardUid shard, Result<v1::JournalResponse>& page, const Sink& sink);
  Status PassOnArrivals(const Sink& sink);

  JournalReplicas& replicas_;
  ShardFinder& finder_;
  router::WatchScope scope_;
  router::ShardCursors cursors_{scope_};
  ShardFinder::TopologyPtr topology_;
  std::optional<v1::WatchPosition> last_position_;  // Set if the cursors have lost a shard.
  std::map<ShardUid, std::string> arrivals_;        // The markers at which shards wait.
  std::map<ShardUid, Status> failures_;
};

}  // namespace etalon::backup
