#include "engine/transfer/table_outbox.h"

#include <algorithm>
#include <chrono>

namespace etalon::transfer {
namespace {

// Forwarded writes wait behind a table, and a transfer that sees no acknowledgement times out.
constexpr Duration kQuickTable = std::chrono::seconds(1);
constexpr Duration kSlowTable = std::chrono::seconds(3);
// The minimum rate is an average. A lead lets a move keep yielding while a host is briefly
// overloaded, which is when calls would suffer most from catching up.
constexpr Duration kMaxLead = std::chrono::seconds(15);
constexpr Duration kMaxLag = std::chrono::seconds(10);
// Two yielding tables take a steady share of the CPU, so their rate follows the speed of the host.
constexpr std::size_t kYieldingTables = 2;
// Calls notice every burst of work. So a lag first adds a table, then ends the pauses of the
// builds, and only then ends the yielding.
constexpr Duration kMaxLagOfTwoTables = std::chrono::seconds(1);
constexpr Duration kMaxPausingLag = std::chrono::seconds(3);
constexpr Duration kMaxYieldingLag = std::chrono::seconds(5);
// After a longer time without a table, the next one begins a new move.
constexpr Duration kLongestGap = std::chrono::seconds(2);

}  // namespace

std::uint64_t TableOutbox::SmallestSize() const {
  return std::min(8 * options_.min_bytes, options_.max_bytes);
}

void TableOutbox::SetReplicas(std::size_t replicas) {
  unlimited_min_rate_ = kMinRates.at(std::clamp<std::size_t>(replicas, 1, kMinRates.size()) - 1);
}

TableOutbox::Grant TableOutbox::Ask(ShardUid target, bool busy, std::uint64_t rate_limit,
                                    SteadyTime now) {
  std::erase_if(slots_, [](const auto& slot) { return slot.second.table.expired(); });
  // A new move does not make up for the last one.
  if (slots_.empty() && acknowledged_at_ < now - kMaxLag) behind_ = Duration::zero();
  std::size_t stuck = 0;
  for (const auto& [id, slot] : slots_) {
    if (now - slot.since < kSlowTable) continue;
    size_ = SmallestSize();
    if (slot.target != target) ++stuck;
  }
  // Large tables would make a limited rate uneven, and small ones would litter the store.
  const std::uint64_t bytes = rate_limit == 0 ? size_ : std::min(size_, rate_limit / 4);
  // An absent target must not hold up the others.
  if (bytes < SmallestSize() || stuck == kMaxTables) return {};
  // Waiting for the rate limit must not count as a lag.
  min_rate_ = rate_limit == 0 ? unlimited_min_rate_ : std::min(unlimited_min_rate_, rate_limit / 2);
  const bool yields = busy && behind_ <= kMaxYieldingLag;
  const bool lags = behind_ > kMaxLagOfTwoTables;
  const std::size_t tables = busy && !lags && stuck == 0 ? kYieldingTables : kMaxTables;
  // At the minimum rate, overlapping tables of the full size would count as slow.
  const std::uint64_t most =
      yields ? std::max(options_.max_bytes / (lags ? 4 : 2), SmallestSize()) : bytes;
  return {slots_.size() >= tables, std::min(bytes, most), yields,
          busy && behind_ <= kMaxPausingLag};
}

void TableOutbox::Add(const std::shared_ptr<const OutgoingTable>& table, ShardUid target,
                      SteadyTime now) {
  slots_[table->file.id()] = {table, target, now};
}

void TableOutbox::OnAcknowledged(const OutgoingTable& table, SteadyTime now) {
  const SteadyTime since = slots_.at(table.file.id()).since;
  if (now - since < kQuickTable && table.file.bytes() >= size_) {
    size_ = std::min(2 * size_, options_.max_bytes);
  }
  const Duration allowed = std::chrono::microseconds(table.file.bytes() * 1'000'000 / min_rate_);
  // Each moment of a move counts once, whether tables overlap or have gaps between them.
  const SteadyTime previous = std::exchange(acknowledged_at_, now);
  const Duration took = now - (previous > since - kLongestGap ? previous : since);
  behind_ = std::clamp(behind_ + took - allowed, -kMaxLead, kMaxLag);
}

std::shared_ptr<const OutgoingTable> TableOutbox::Find(std::uint64_t id) const {
  const auto slot = slots_.find(id);
  return slot == slots_.end() ? nullptr : slot->second.table.lock();
}

}  // namespace etalon::transfer
