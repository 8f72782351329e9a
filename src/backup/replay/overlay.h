// The net effect of any number of changes to store keys, in bounded memory.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <memory_resource>
#include <string_view>

#include "backup/replay/sorted_runs.h"
#include "common/status.h"

namespace etalon::backup {

// Only tests change these. A reader holds a block of each run, which ends with a whole record.
struct OverlayLimits {
  std::size_t memory_bytes = 32U << 20U;
  std::size_t block_bytes = 128U << 10U;
  std::size_t fan_in = 128;
};

// It keeps the newest changes in memory, and the others in SortedRuns, with their errors.
// Threads: one at a time.
class Overlay {
 public:
  // `on_block` is that of SortedRuns.
  explicit Overlay(std::function<Status()> on_block, const OverlayLimits& limits = {});

  Status Put(std::string_view key, std::string_view value) {
    return Set(key, RunEntry::Action::kPut, value);
  }
  Status Delete(std::string_view key) { return Set(key, RunEntry::Action::kDelete, {}); }
  // Deletes the keys from `begin` up to, but not including, `end`.
  Status DeleteRange(std::string_view begin, std::string_view end);

  // The result is valid until the next change.
  Result<std::unique_ptr<RunCursor>> Read();

 private:
  class TableCursor;
  // As RunEntry.
  struct Slot {
    std::string_view value = {};
    RunEntry::Action action = RunEntry::Action::kKeep;
    bool deletes_following = false;
  };
  using Table = std::pmr::map<std::string_view, Slot>;

  Status Set(std::string_view key, RunEntry::Action action, std::string_view value);
  // Returns a copy that is valid until the next spill.
  std::string_view Keep(std::string_view bytes);
  bool DeletesBefore(Table::const_iterator position) const;
  Status SpillIfFull() { return used_bytes_ < memory_bytes_ ? OkStatus() : Spill(); }
  Status Spill();

  const std::size_t memory_bytes_;
  SortedRuns runs_;
  // The table is freed all at once. With malloc, the heap would fragment, and each run would take
  // longer than the one before it.
  const std::unique_ptr<char[]> memory_;  // NOLINT(modernize-avoid-c-arrays): it stays untouched.
  std::pmr::monotonic_buffer_resource arena_;
  Table table_{&arena_};
  std::size_t used_bytes_ = 0;  // An upper bound, because it includes replaced entries.
};

}  // namespace etalon::backup
