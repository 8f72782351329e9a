// The tables that a source is building or holds for its targets. It bounds their memory, and
// decides their size (docs/internals/tables.md). Pure: the caller
// passes the time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "common/ids.h"
#include "common/time.h"
#include "engine/store/table_format.h"
#include "etalon/v1/log.pb.h"

namespace etalon::transfer {

// Sizes are those of keys and values.
struct TableOptions {
  std::shared_ptr<const store::TableFormat> format;  // Null: it neither sends nor accepts tables.
  std::uint64_t min_bytes = 128U << 10U;             // Less is sent as records.
  std::uint64_t max_bytes = 16U << 20U;
  std::uint32_t part_bytes = 512U << 10U;  // Of a file in one message. Half if its move is slowed.
  // Spreads a build over time, at the `rate` of its table. Each build makes a copy of it, and calls
  // that in the read pool after each slice of `bytes`. May be null.
  std::function<void(std::uint64_t bytes, std::uint64_t rate)> pause = nullptr;

  std::uint32_t format_id() const { return format ? format->id() : 0; }
};

// It belongs to the read pool while it is being built.
struct OutgoingTable {
  v1::TableFile file;
  std::uint64_t rate = 0;  // As in v1::LoggedTable.
  std::string contents;
};

class TableOutbox {
 public:
  static constexpr std::size_t kMaxTables = 3;

  // What the next read of a copy may do.
  struct Grant {
    bool wait = false;
    std::uint64_t table_bytes = 0;  // 0 means records.
  };

  explicit TableOutbox(TableOptions options) : options_(std::move(options)) {}

  // The rates are those of MovePace.
  Grant Ask(ShardUid target, std::uint64_t rate, std::uint64_t rate_limit, SteadyTime now);
  // The table counts for as long as it exists. Its build starts `now`.
  void Add(const std::shared_ptr<const OutgoingTable>& table, ShardUid target, SteadyTime now);
  void OnAcknowledged(const OutgoingTable& table, SteadyTime now);
  // Null if there is none. Only the ID of a complete table is known to others.
  std::shared_ptr<const OutgoingTable> Find(std::uint64_t id) const;

  const TableOptions& options() const { return options_; }

 private:
  struct Slot {
    std::weak_ptr<const OutgoingTable> table;
    ShardUid target;
    SteadyTime since;
  };

  std::uint64_t SmallestSize() const;

  const TableOptions options_;
  std::map<std::uint64_t, Slot> slots_;  // By the ID of the table.
  std::uint64_t size_ = SmallestSize();
};

}  // namespace etalon::transfer
