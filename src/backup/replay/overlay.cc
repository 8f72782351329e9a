#include "backup/replay/overlay.h"

#include <iterator>

namespace etalon::backup {
namespace {

// Of a node of the table, and of the allocations for its key and value.
constexpr std::size_t kSlotOverheadBytes = 160;

}  // namespace

class Overlay::TableCursor final : public RunCursor {
 public:
  explicit TableCursor(const Table& table) : next_(table.begin()), end_(table.end()) {}

  Result<const RunEntry*> Next() override {
    if (next_ == end_) return static_cast<const RunEntry*>(nullptr);
    const auto& [key, slot] = *next_++;
    entry_ = {key, slot.value, slot.action, slot.deletes_following};
    return &entry_;
  }

 private:
  Table::const_iterator next_;
  const Table::const_iterator end_;
  RunEntry entry_;
};

Status Overlay::Set(std::string key, RunEntry::Action action, std::string value) {
  used_bytes_ += kSlotOverheadBytes + key.capacity() + value.capacity();
  const auto [position, added] = table_.try_emplace(std::move(key));
  Slot& slot = position->second;
  if (added) slot.deletes_following = DeletesBefore(position);
  slot.action = action;
  slot.value = std::move(value);
  return SpillIfFull();
}

Status Overlay::DeleteRange(std::string begin, std::string end) {
  if (begin >= end) return OkStatus();
  used_bytes_ += 2 * kSlotOverheadBytes + begin.capacity() + end.capacity();
  auto after = table_.lower_bound(end);
  // An entry at `end` ends the range, unless an earlier range goes further.
  if (!DeletesBefore(after)) after = table_.try_emplace(after, std::move(end));
  table_.erase(table_.lower_bound(begin), after);
  table_.emplace_hint(after, std::move(begin),
                      Slot{.action = RunEntry::Action::kDelete, .deletes_following = true});
  return SpillIfFull();
}

Result<std::unique_ptr<RunCursor>> Overlay::Read() {
  if (!table_.empty()) ETALON_RETURN_IF_ERROR(Spill());
  return runs_.Read();
}

bool Overlay::DeletesBefore(Table::const_iterator position) const {
  return position != table_.begin() && std::prev(position)->second.deletes_following;
}

Status Overlay::Spill() {
  TableCursor entries(table_);
  ETALON_RETURN_IF_ERROR(runs_.Append(entries));
  table_.clear();
  used_bytes_ = 0;
  return OkStatus();
}

}  // namespace etalon::backup
