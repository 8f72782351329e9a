#include "backup/replay/overlay.h"

#include <iterator>
#include <utility>

namespace etalon::backup {
namespace {

// Of a node of the table, with its alignment.
constexpr std::size_t kSlotOverheadBytes = 80;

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

Overlay::Overlay(std::function<Status()> on_block, const OverlayLimits& limits)
    : memory_bytes_(limits.memory_bytes),
      runs_(limits.block_bytes, limits.fan_in, std::move(on_block)),
      memory_(new char[memory_bytes_]),
      arena_(memory_.get(), memory_bytes_) {}

std::string_view Overlay::Keep(std::string_view bytes) {
  if (bytes.empty()) return {};
  used_bytes_ += bytes.size();
  char* const copy = static_cast<char*>(arena_.allocate(bytes.size(), 1));
  return {copy, bytes.copy(copy, bytes.size())};
}

Status Overlay::Set(std::string_view key, RunEntry::Action action, std::string_view value) {
  used_bytes_ += kSlotOverheadBytes;
  const auto [position, added] = table_.try_emplace(Keep(key));
  Slot& slot = position->second;
  if (added) slot.deletes_following = DeletesBefore(position);
  slot.action = action;
  slot.value = Keep(value);
  return SpillIfFull();
}

Status Overlay::DeleteRange(std::string_view begin, std::string_view end) {
  if (begin >= end) return OkStatus();
  used_bytes_ += 2 * kSlotOverheadBytes;
  auto after = table_.lower_bound(end);
  // An entry at `end` ends the range, unless an earlier range goes further.
  if (!DeletesBefore(after)) after = table_.try_emplace(after, Keep(end));
  table_.erase(table_.lower_bound(begin), after);
  table_.emplace_hint(after, Keep(begin),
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
  arena_.release();
  used_bytes_ = 0;
  return OkStatus();
}

}  // namespace etalon::backup
