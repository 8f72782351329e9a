// Loads one shard's part of a backup, from wherever the shard says that it has got to.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/repository/file_lists.h"
#include "backup/restore/restore.h"
#include "backup/restore/restore_plan.h"
#include "backup/restore/space_map.h"
#include "backup/retrier.h"
#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "backup/storages.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// Threads: one at a time.
class ShardLoader {
 public:
  // What the loaders of one restore share. It must outlive them.
  struct Context {
    Storages& storages;
    ShardFinder& finder;
    ObjectStore& store;
    Runtime& runtime;
    const Manifest& manifest;
    const RestorePlan& plan;
    const RestoreOptions& options;
  };
  // Receives the shard's progress after each step. A failure ends the load.
  using OnLoaded = std::function<Status(const v1::RestoreAmount&)>;

  // `list` is the shard's position in the plan.
  ShardLoader(const Context& context, ShardUid shard, std::size_t list)
      : context_(context),
        shard_(shard),
        list_(list),
        retrier_(context.runtime, context.options.patience) {}

  // Binds the shard to this backup, unless it is bound already. Returns what it has loaded.
  Result<v1::RestoreAmount> Begin();
  // Requires Begin.
  Status Load(const OnLoaded& on_loaded);
  const v1::RestoreState& state() const { return state_; }
  // Whether the shard had finished before this loader sent it anything.
  bool was_done() const { return was_done_; }

 private:
  Result<SpaceMap> AwaitSpaces();
  // Returns when the shard is done, or is not where this call expects it to be.
  Status LoadFrom(std::size_t first, const SpaceMap& spaces, const OnLoaded& on_loaded);
  // Reads the next files, as many as fit into one step and at least one.
  Result<v1::RestoreLoad> ReadStep(FileReader& reader) const;
  // Sends the step to the leader until that decides. Sets `state_`.
  Status Send(v1::RestoreStep step);

  const Context& context_;
  const ShardUid shard_;
  const std::size_t list_;
  Retrier retrier_;
  Result<Leader> leader_ = Unavailable(Reason::kMissingMaster, "not looked up yet");
  v1::RestoreState state_;
  bool was_done_ = false;
  int small_steps_ = 0;  // Until it tries a large step again.
};

}  // namespace etalon::backup
