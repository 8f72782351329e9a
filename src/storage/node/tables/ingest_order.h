// Delays the apply of chunks so that the store's rules for tables hold (engine/store/store.h): a
// table waits until the start of its transfer is in a checkpoint, and the last chunk waits until
// the tables before it are visible. An instance belongs to one store. Core executor only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>

#include "engine/bucket/state_machine.h"
#include "engine/bucket/table_chunks.h"
#include "engine/store/store.h"
#include "env/task_scope.h"

namespace etalon::storage {

class IngestOrder {
 public:
  // `changed` is called when something may have stopped waiting.
  IngestOrder(const bucket::StateMachine& state, store::Store& store,
              std::function<void()> changed);

  // Deletes the records of tables that are ahead of the applied index, as after a crash or in a
  // snapshot. The loss of a majority can take their entries away. Must precede the first apply.
  Status DropUnappliedTables();

  // As in consensus::Replica::Owner. An entry that may have to wait is a group of its own.
  static std::size_t GroupSize(std::span<const consensus::Entry> entries);
  // Returns whether the group must wait. It then takes `resume`, and calls it later.
  bool Delay(std::span<const consensus::Entry> group, UniqueFunction<void()>& resume);
  // Returns the size of the table that the group has added, or 0.
  std::uint64_t OnApplied(std::span<const consensus::Entry> group);
  void OnTick() { Resume(); }

  // Whether a table of this transfer could be applied now. If not, it starts what is missing.
  bool PrepareForTable(const TransferId& id);
  // Whether the applied tables are visible: all of them, or those of one transfer.
  bool AllVisible() const { return queued_ == 0; }
  bool Visible(const TransferId& id) const;

 private:
  struct Transfer {
    LogIndex started_by;  // Its tables wait for a checkpoint of this index.
    LogIndex last_table;
  };

  bool MayApply(const bucket::LoggedChunk& chunk);
  void TrackTransfers();
  void Resume();

  const bucket::StateMachine& state_;
  store::Store& store_;
  const std::function<void()> changed_;
  std::map<TransferId, Transfer> transfers_;
  LogIndex durable_;  // Starts at 0, because DropUnappliedTables needs a checkpoint too.
  LogIndex visible_;
  std::size_t queued_ = 0;  // Tables that are applied and not visible.
  bool checkpointing_ = false;
  bucket::LoggedChunk waiting_;
  UniqueFunction<void()> resume_;  // Null if nothing waits.
  TaskScope tasks_;
};

}  // namespace etalon::storage
