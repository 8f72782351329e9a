// The changes that a store holds in memory until a checkpoint has written them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/store/batch.h"
#include "engine/store/delta/delta.h"
#include "engine/store/delta/shortcuts.h"
#include "engine/store/walk.h"
#include "env/executor.h"

namespace etalon::store {

// All sizes are upper estimates of the heap. Core executor only, except that any thread may read a
// shared View, and the frozen changes until they are released.
class PendingChanges {
 public:
  struct View {
    Delta recent;
    Delta frozen;  // A checkpoint is writing them, or has failed to.
    // Share updates these, which changes no result of a read.
    mutable Shortcuts recent_shortcuts;
    mutable Shortcuts frozen_shortcuts;
    // How much of each of the two a shared View holds at most.
    std::shared_ptr<std::uint64_t> recent_pin = std::make_shared<std::uint64_t>();
    std::shared_ptr<std::uint64_t> frozen_pin = std::make_shared<std::uint64_t>();
    std::shared_ptr<void> generation = std::make_shared<char>();  // Each Freeze begins a new one.

    // As Delta::Get.
    bool Get(std::string_view key, std::optional<std::string>* value) const {
      return recent.Get(key, value) || frozen.Get(key, value);
    }
  };

  PendingChanges() { view_.recent = Delta(retained_); }

  void Apply(const Batch& batch);
  // The recent changes become the frozen ones, of which there must be none.
  void Freeze();
  // Drops the frozen changes. They are freed in short tasks of `core`.
  void ReleaseFrozen(Executor& core);
  // Must be called when records have appeared below the changes, other than the frozen ones.
  void ForgetShortcuts();

  const View& view() const { return view_; }
  // A copy that later changes do not affect.
  std::shared_ptr<const View> Share() const;

  std::uint64_t recent_bytes() const { return recent_bytes_; }
  std::uint64_t bytes() const { return recent_bytes_ + frozen_bytes_; }
  // Released changes that shared Views keep in memory.
  std::uint64_t PinnedBytes() const;
  // Tree nodes that later changes have replaced, and that shared Views keep in memory.
  std::uint64_t RetainedBytes() const { return *retained_; }
  // Whether a View is still shared that dates from before the last Freeze.
  bool HasOlderViews() const;

 private:
  std::shared_ptr<std::uint64_t> retained_ = std::make_shared<std::uint64_t>();
  View view_;
  std::uint64_t recent_bytes_ = 0;
  std::uint64_t frozen_bytes_ = 0;
  std::vector<std::weak_ptr<const std::uint64_t>> released_pins_;
  std::vector<std::weak_ptr<void>> older_generations_;
};

// The records of `below` as both deltas change them, standing on the first one. `below` makes the
// same walk, and need not stand anywhere.
std::unique_ptr<Iterator> IterateChanges(const std::shared_ptr<const PendingChanges::View>& view,
                                         std::unique_ptr<Iterator> below,
                                         const std::shared_ptr<const Walk>& walk);

}  // namespace etalon::store
