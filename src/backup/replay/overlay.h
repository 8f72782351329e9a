// The net effect of any number of changes to store keys, in bounded memory.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "backup/replay/sorted_runs.h"
#include "common/status.h"

namespace etalon::backup {

// Only tests change these. A reader holds a block of each run, which ends with a whole record.
struct OverlayLimits {
  std::size_t memory_bytes = 32U << 20U;
  std::size_t block_bytes = 128U << 10U;
  std::size_t fan_in = 64;
};

// It keeps the newest changes in memory, and the others in SortedRuns, with their errors.
// Threads: one at a time.
class Overlay {
 public:
  // `on_block` is that of SortedRuns.
  explicit Overlay(std::function<Status()> on_block, const OverlayLimits& limits = {})
      : memory_bytes_(limits.memory_bytes),
        runs_(limits.block_bytes, limits.fan_in, std::move(on_block)) {}

  Status Put(std::string key, std::string value) {
    return Set(std::move(key), RunEntry::Action::kPut, std::move(value));
  }
  Status Delete(std::string key) { return Set(std::move(key), RunEntry::Action::kDelete, {}); }
  // Deletes the keys from `begin` up to, but not including, `end`.
  Status DeleteRange(std::string begin, std::string end);

  // The result is valid until the next change.
  Result<std::unique_ptr<RunCursor>> Read();

 private:
  class TableCursor;
  // As RunEntry.
  struct Slot {
    std::string value = {};
    RunEntry::Action action = RunEntry::Action::kKeep;
    bool deletes_following = false;
  };
  using Table = std::map<std::string, Slot>;

  Status Set(std::string key, RunEntry::Action action, std::string value);
  bool DeletesBefore(Table::const_iterator position) const;
  Status SpillIfFull() { return used_bytes_ < memory_bytes_ ? OkStatus() : Spill(); }
  Status Spill();

  const std::size_t memory_bytes_;
  SortedRuns runs_;
  Table table_;
  std::size_t used_bytes_ = 0;  // An upper bound, because it includes replaced entries.
};

}  // namespace etalon::backup
