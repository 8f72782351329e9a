// The tables that a source is building or holds for its targets. It bounds their memory, and
// decides their size and whether they yield to calls (docs/internals/tables.md). Pure: the caller
// passes the time.
#pragma once

#include <array>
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
  std::uint32_t part_bytes = 512U << 10U;  // Of a file in one message. Half if the table yields.
  // A build that yields calls it often, in the read pool, to leave the CPU to others. May be null.
  std::function<void()> pause = nullptr;

  std::uint32_t format_id() const { return format ? format->id() : 0; }
};

// It belongs to the read pool while it is being built.
struct OutgoingTable {
  v1::TableFile file;
  std::string contents;
};

class TableOutbox {
 public:
  static constexpr std::size_t kMaxTables = 3;
  // A shard whose tables fall behind this many bytes per second yields less, and then not at all.
  // The rates are for one, two, and three or more replicas, because each of them makes a copy.
  static constexpr std::array<std::uint64_t, 3> kMinRates = {21U << 20U, 10U << 20U, 4U << 20U};

  // What the next read of a copy may do.
  struct Grant {
    bool wait = false;
    std::uint64_t table_bytes = 0;  // 0 means records.
    bool yields = false;
    bool pauses = false;  // The build calls TableOptions::pause.
  };

  explicit TableOutbox(TableOptions options) : options_(std::move(options)) {}

  void SetReplicas(std::size_t replicas);
  // `busy` says that there are calls to yield to. A `rate_limit` of 0 means none.
  Grant Ask(ShardUid target, bool busy, std::uint64_t rate_limit, SteadyTime now);
  // The table counts for as long as it exists.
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
  std::uint64_t unlimited_min_rate_ = kMinRates.back();
  std::uint64_t min_rate_ = unlimited_min_rate_;  // It is lower under a low rate limit.
  Duration behind_{};  // Relative to min_rate_. It is negative when ahead.
  SteadyTime acknowledged_at_ = SteadyTime::min();
};

}  // namespace etalon::transfer
