// The store of a replay: changes in memory above a snapshot that stays as it is. A key is either
// exact or unknown, and reads of unknown keys fail. One thread at a time.
//
// It keeps only the changes within a window of keys, which it narrows to stay within its memory.
// All keys outside the window are unknown.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/store/delta/delta.h"
#include "engine/store/delta/range_set.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"

namespace etalon::storage {

class ReplayStore final : public store::Store {
 public:
  // Follows all keys of a store.
  static constexpr std::string_view kEndOfKeys = "\xff";

  // The window always contains `focus`, which precedes kEndOfKeys.
  ReplayStore(std::shared_ptr<const store::Snapshot> base, std::string focus,
              std::uint64_t max_bytes)
      : base_(std::move(base)), focus_(std::move(focus)), max_bytes_(max_bytes) {}

  // It lasts until the keys are written.
  void MarkUnknown(const store::KeyRange& range);
  const store::KeyRange& window() const { return window_; }
  bool narrowed() const { return !window_.begin.empty() || window_.end != kEndOfKeys; }
  // The first unknown key from `key` on, or kEndOfKeys.
  std::string FirstUnknown(std::string_view key) const;
  // The failure of a read of an unknown key.
  static Status Unknown();
  // Whether a Write since the last call had a table. Its records are left to the caller.
  bool TakeTable() { return std::exchange(had_table_, false); }

  // Never fails.
  Status Write(store::Batch&& batch) override;
  Result<std::optional<std::string>> Get(std::string_view key) const override;
  // It cannot iterate in reverse.
  std::unique_ptr<store::Snapshot> NewSnapshot() const override;
  void Checkpoint(Done /*done*/) override {}
  std::uint64_t ApproximateBytes(std::string_view /*begin*/,
                                 std::string_view /*end*/) const override {
    return 0;
  }
  Status Health() const override { return OkStatus(); }

 private:
  void Apply(store::Batch::Op op);
  void BoundMemory();
  void Narrow(const store::KeyRange& window);

  const std::shared_ptr<const store::Snapshot> base_;
  const std::string focus_;
  const std::uint64_t max_bytes_;
  store::KeyRange window_{"", std::string(kEndOfKeys)};
  store::Delta changes_;
  store::RangeSet unknown_;
  bool had_table_ = false;
};

}  // namespace etalon::storage
