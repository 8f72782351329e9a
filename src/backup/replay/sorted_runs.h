// Sorted runs of changes in a temporary file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/temp_table.h"
#include "common/status.h"

namespace etalon::backup {

// What a run does to the older record with this key, and to those between it and the run's next
// key. A range delete thus takes two entries, and a reader needs no table of ranges.
struct RunEntry {
  enum class Action : std::uint8_t { kKeep, kDelete, kPut };

  std::string_view key;
  std::string_view value;
  Action action = Action::kKeep;
  bool deletes_following = false;  // Never set in the last entry.
};

class RunCursor {
 public:
  virtual ~RunCursor() = default;
  // Keys ascend, and null follows the last entry. An entry is valid until the next call.
  virtual Result<const RunEntry*> Next() = 0;
};

// A sequence of runs, each of which overrides the earlier ones. Any call can fail as a TempTable
// does. Threads: one at a time.
class SortedRuns {
 public:
  // At most `fan_in` runs are read at a time, which must be at least 2. `on_block` is called for
  // each block that is read, and its failure ends the work.
  SortedRuns(std::size_t block_bytes, std::size_t fan_in, std::function<Status()> on_block)
      : block_bytes_(block_bytes), fan_in_(fan_in), on_block_(std::move(on_block)) {}

  Status Append(RunCursor& entries);
  // Returns one run with the effect of all. It is valid until the next Append.
  Result<std::unique_ptr<RunCursor>> Read();

 private:
  class Reader;
  struct Run {
    std::uint64_t first_block = 0;
    std::uint64_t end_block = 0;
    int merges = 0;  // How often its entries have been rewritten.
  };

  Result<Run> Write(RunCursor& entries);
  std::unique_ptr<RunCursor> Open(std::size_t first, std::size_t end) const;
  Status MergeNewest(std::size_t count);

  const std::size_t block_bytes_;
  const std::size_t fan_in_;
  const std::function<Status()> on_block_;
  TempTable blocks_;  // By number.
  std::uint64_t next_block_ = 0;
  std::vector<Run> runs_;
};

}  // namespace etalon::backup
