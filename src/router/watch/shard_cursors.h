// A watcher's position in the journal of each shard, and the rules that order the shards' events
// (docs/internals/change-feed.md). It decides which shards may be read, but not when.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/router.pb.h"
#include "router/watch/watch_scope.h"

namespace etalon::router {

class ShardCursors {
 public:
  struct Cursor {
    v1::JournalCursor position;
    bool finished = false;  // The shard has retired, and all of its journal is read.
    // The next entry, while it waits for the source of its buckets.
    std::optional<v1::JournalEntry> arrival = std::nullopt;
    // During the cut: whether the leader must be asked, whether it may not exist yet, the highest
    // index that another shard's arrival needs, and what that index was when the leader was last
    // asked.
    bool starting = false;
    bool being_added = false;
    std::uint64_t needed = 0;
    std::uint64_t asked_for = 0;
  };

  // `scope` must outlive the instance.
  explicit ShardCursors(const WatchScope& scope);

  // The scope has a newer topology. A cut starts again. CURSOR_EXPIRED if a removed shard may have
  // had changes that were not read.
  Status OnTopology();
  // The request that is due for this shard, if any. Its response must follow before the next one.
  std::optional<v1::JournalRequest> TakeRequest(ShardUid shard);
  // Takes a successful response, whose events the caller delivers. HISTORY_CHANGED if it ends at a
  // reset.
  Status OnResponse(ShardUid shard, const v1::JournalResponse& response);
  // A request has failed. Returns true if the cut goes on with this shard at its beginning.
  bool StartWithout(ShardUid shard);

  // Whether the cut is complete, or the watcher has resumed from a token.
  bool started() const { return started_; }
  // Whether a marker names a shard that only a newer topology has.
  bool needs_topology() const { return needs_topology_; }
  // A watcher of one key has one cursor. Its shard is 0 until the owner has responded.
  const std::map<ShardUid, Cursor>& all() const { return cursors_; }
  v1::WatchPosition Position() const;

 private:
  Cursor& CursorOf(ShardUid shard);
  void BeginCut();
  void OnStart(ShardUid shard, const v1::JournalResponse& response);
  void CheckCut();
  // Replaces the cursor of a watcher of one key.
  Status MoveTo(const v1::JournalCursor& position);
  bool HasReached(const v1::JournalCursor& source);
  void PassArrivals();

  const WatchScope& scope_;
  std::map<ShardUid, Cursor> cursors_;
  std::uint32_t removed_shards_ = 0;  // The removed shards that are known to have been read.
  bool started_ = false;
  bool needs_topology_ = false;
};

}  // namespace etalon::router
