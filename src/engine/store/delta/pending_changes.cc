#include "engine/store/delta/pending_changes.h"

#include <algorithm>
#include <utility>

#include "engine/store/delta/delta_iterator.h"

namespace etalon::store {
namespace {

// What a record takes beyond Batch::bytes: its header, the allocator's header and padding, and a
// slot in a leaf that is two thirds full.
constexpr std::uint64_t kHeapBytesPerChange = 56;

// Frees a map in pieces of less than a millisecond: a large one at once would hold the core up.
void FreeInPieces(Executor& core, PersistentMap map) {
  core.Post([&core, map = std::move(map)]() mutable {
    PersistentMap::Cursor piece(map);
    piece.Seek("");
    for (int i = 0; i < 1000 && piece.Valid(); ++i) piece.Next();
    if (!piece.Valid()) return;
    map.EraseRange("", std::string(piece.key()));
    FreeInPieces(core, std::move(map));
  });
}

}  // namespace

void PendingChanges::Apply(const Batch& batch) {
  view_.recent.Apply(batch.ops());
  recent_bytes_ += batch.bytes() + batch.ops().size() * kHeapBytesPerChange;
}

void PendingChanges::Freeze() {
  Shortcuts& shortcuts = view_.recent_shortcuts;
  shortcuts.AdoptReports();
  view_.frozen_shortcuts = std::exchange(shortcuts, shortcuts.Above(view_.recent.records()));
  view_.frozen = std::exchange(view_.recent, Delta(retained_));
  view_.frozen_pin = std::exchange(view_.recent_pin, std::make_shared<std::uint64_t>());
  frozen_bytes_ = std::exchange(recent_bytes_, 0);
  older_generations_.emplace_back(std::exchange(view_.generation, std::make_shared<char>()));
  std::erase_if(older_generations_, [](const auto& generation) { return generation.expired(); });
}

bool PendingChanges::HasOlderViews() const {
  return std::any_of(older_generations_.begin(), older_generations_.end(),
                     [](const auto& generation) { return !generation.expired(); });
}

void PendingChanges::ReleaseFrozen(Executor& core) {
  if (!view_.frozen.dropped().empty()) FreeInPieces(core, view_.frozen.dropped());
  FreeInPieces(core, std::exchange(view_.frozen, {}).records());
  view_.frozen_shortcuts = {};
  frozen_bytes_ = 0;
  released_pins_.emplace_back(std::exchange(view_.frozen_pin, std::make_shared<std::uint64_t>()));
  std::erase_if(released_pins_, [](const auto& pin) { return pin.expired(); });
}

void PendingChanges::ForgetShortcuts() {
  view_.recent_shortcuts = {};
  view_.frozen_shortcuts = {};
}

std::shared_ptr<const PendingChanges::View> PendingChanges::Share() const {
  view_.recent_shortcuts.AdoptReports();
  view_.frozen_shortcuts.AdoptReports();
  *view_.recent_pin = recent_bytes_;
  *view_.frozen_pin = frozen_bytes_;
  return std::make_shared<View>(view_);
}

std::uint64_t PendingChanges::PinnedBytes() const {
  std::uint64_t bytes = 0;
  for (const auto& released : released_pins_) {
    if (const auto pin = released.lock()) bytes += *pin;
  }
  return bytes;
}

std::unique_ptr<Iterator> IterateChanges(const std::shared_ptr<const PendingChanges::View>& view,
                                         std::unique_ptr<Iterator> below,
                                         const std::shared_ptr<const Walk>& walk) {
  // A bulk read passes each key once, and its reports would evict the useful shortcuts.
  const bool bulk = walk->mode == ReadMode::kBulk;
  const auto cover = [&](const Delta& delta, const Shortcuts& shortcuts) {
    below = NewDeltaIterator({view, &delta}, bulk ? nullptr : &shortcuts, std::move(below), walk);
  };
  if (!view->frozen.empty()) cover(view->frozen, view->frozen_shortcuts);
  if (!view->recent.empty() || !bulk) cover(view->recent, view->recent_shortcuts);
  below->Seek(walk->start());
  return below;
}

}  // namespace etalon::store
