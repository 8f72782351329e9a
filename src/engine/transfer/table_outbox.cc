#include "engine/transfer/table_outbox.h"

#include <algorithm>
#include <chrono>

#include "engine/transfer/rate.h"

namespace etalon::transfer {
namespace {

// Forwarded writes wait behind a table, and a transfer that sees no acknowledgement times out.
constexpr Duration kQuickTable = std::chrono::seconds(1);
constexpr Duration kSlowTable = std::chrono::seconds(3);
// A slowed table holds what its move copies in at most this time.
constexpr std::chrono::seconds kSlowedTable{1};

}  // namespace

std::uint64_t TableOutbox::SmallestSize() const {
  return std::min(8 * options_.min_bytes, options_.max_bytes);
}

TableOutbox::Grant TableOutbox::Ask(ShardUid target, std::uint64_t rate, std::uint64_t rate_limit,
                                    SteadyTime now) {
  std::erase_if(slots_, [](const auto& slot) { return slot.second.table.expired(); });
  std::size_t stuck = 0;
  for (const auto& [id, slot] : slots_) {
    if (now - slot.since < kSlowTable) continue;
    size_ = SmallestSize();
    if (slot.target != target) ++stuck;
  }
  // Large tables would make a limited rate uneven, and small ones would litter the store.
  const std::uint64_t bytes = rate_limit == 0 ? size_ : std::min(size_, rate_limit / 4);
  // The build and the two pulls of slowed tables each keep one busy almost all the time.
  const std::size_t slots = kMaxTables + (rate == 0 ? 0 : 1);
  // An absent target must not hold up the others.
  if (bytes < SmallestSize() || stuck >= slots) return {};
  // A move follows its budget only with the next table, so a fast one gets tables of half the time.
  const std::uint64_t longest = rate * kSlowedTable.count();
  const std::uint64_t slowed = std::max(longest / 2, std::min(longest, options_.max_bytes / 2));
  return {slots_.size() >= slots, std::max(LowerRate(bytes, slowed), SmallestSize())};
}

void TableOutbox::Add(const std::shared_ptr<const OutgoingTable>& table, ShardUid target,
                      SteadyTime now) {
  slots_[table->file.id()] = {table, target, table->rate == 0 ? now : now + kSlowedTable};
}

void TableOutbox::OnAcknowledged(const OutgoingTable& table, SteadyTime now) {
  const SteadyTime since = slots_.at(table.file.id()).since;
  if (now - since < kQuickTable && table.file.bytes() >= size_) {
    size_ = std::min(2 * size_, options_.max_bytes);
  }
}

std::shared_ptr<const OutgoingTable> TableOutbox::Find(std::uint64_t id) const {
  const auto slot = slots_.find(id);
  return slot == slots_.end() ? nullptr : slot->second.table.lock();
}

}  // namespace etalon::transfer
