// Reads a store or one of its snapshots in one mode, so that the same code can run on the event
// loop, where it must not wait, and in the read pool.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/store/store.h"

namespace etalon::bucket {

// The store or snapshot must outlive the view.
class StoreView {
 public:
  StoreView(const store::Store& store, store::ReadMode mode) : store_(&store), mode_(mode) {}
  StoreView(const store::Snapshot& snapshot, store::ReadMode mode)
      : snapshot_(&snapshot), mode_(mode) {}

  Result<std::optional<std::string>> Get(std::string_view key) const {
    return store_ != nullptr ? store_->Read(key, mode_) : snapshot_->Read(key, mode_);
  }
  std::unique_ptr<store::Iterator> NewIterator(std::string_view begin, std::string_view end) const {
    if (store_ != nullptr) return store_->NewSnapshot()->Iterate(begin, end, mode_);
    return snapshot_->Iterate(begin, end, mode_);
  }
  // As Snapshot::IterateReverse.
  std::unique_ptr<store::Iterator> NewReverseIterator(std::string_view begin,
                                                      std::string_view end) const {
    if (store_ != nullptr) return store_->NewSnapshot()->IterateReverse(begin, end, mode_);
    return snapshot_->IterateReverse(begin, end, mode_);
  }

 private:
  const store::Store* store_ = nullptr;
  const store::Snapshot* snapshot_ = nullptr;
  store::ReadMode mode_;
};

}  // namespace etalon::bucket
