#include "engine/store/delta/delta_iterator.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace etalon::store {
namespace {

// Stepping over fewer deleted keys is cheaper than recording a shortcut.
constexpr std::uint64_t kMinShortcutSkips = 8;

// Moves the iterator below a delta. It takes the known shortcuts and reports new ones.
class LowerCursor {
 public:
  LowerCursor(std::unique_ptr<Iterator> it, const Walk& walk, const RangeSet& dropped,
              const Shortcuts* shortcuts)
      : it_(std::move(it)),
        walk_(walk),
        shortcuts_(shortcuts),
        dropped_(IfOnTheWay(dropped)),
        known_(shortcuts != nullptr ? IfOnTheWay(shortcuts->ranges()) : nullptr) {}

  bool Valid() const { return !ended_ && it_->Valid(); }
  const Iterator& it() const { return *it_; }
  bool IsDropped(std::string_view key) const {
    return dropped_ != nullptr && dropped_->Containing(key);
  }
  std::uint64_t skipped() const { return hidden_ + it_->skipped(); }

  void Seek(std::string_view position) {
    run_start_ = position;
    skipped_before_run_ = skipped();
    MoveTo(Jump(run_start_));
  }
  // Leaves a key that the reader has seen.
  void Next() {
    if (shortcuts_ == nullptr) return it_->Next();
    skipped_before_run_ = skipped();
    Leave(&run_start_);
  }
  // Leaves a key that the delta has deleted.
  void Skip() {
    ++hidden_;
    Leave(&position_);
  }

  // Reports the way since the last Seek or Next if it was long. The iterator must not have failed.
  void ReportRun() {
    if (shortcuts_ == nullptr || skipped() - skipped_before_run_ < kMinShortcutSkips) return;
    skipped_before_run_ = skipped();
    std::string reached = walk_.limit();
    if (Valid()) walk_.SetBefore(it_->key(), &reached);
    walk_.reverse ? shortcuts_->Report(reached, run_start_)
                  : shortcuts_->Report(run_start_, reached);
  }

 private:
  const RangeSet* IfOnTheWay(const RangeSet& ranges) const {
    return ranges.Overlaps(walk_.begin, walk_.end) ? &ranges : nullptr;
  }

  // The furthest position that is known to have no visible record between it and `position`.
  std::string_view Jump(std::string_view position) const {
    for (const RangeSet* ranges : {dropped_, known_}) {
      if (ranges == nullptr) continue;
      const auto range = walk_.reverse ? ranges->Reaching(position) : ranges->Containing(position);
      if (range) position = walk_.reverse ? range->begin : range->end;
    }
    return position;
  }

  void Leave(std::string* position) {
    walk_.SetAfter(it_->key(), position);
    const std::string_view target = Jump(*position);
    target.data() == position->data() ? it_->Next() : MoveTo(target);
  }

  void MoveTo(std::string_view position) {
    ended_ = walk_.EndsAt(position);
    if (!ended_) it_->Seek(position);
  }

  const std::unique_ptr<Iterator> it_;
  const Walk& walk_;
  const Shortcuts* const shortcuts_;
  const RangeSet* const dropped_;
  const RangeSet* const known_;
  std::string run_start_;
  std::string position_;
  std::uint64_t hidden_ = 0;
  std::uint64_t skipped_before_run_ = 0;
  bool ended_ = true;
};

class DeltaIterator final : public Iterator {
 public:
  DeltaIterator(std::shared_ptr<const Delta> delta, const Shortcuts* shortcuts,
                std::unique_ptr<Iterator> below, std::shared_ptr<const Walk> walk)
      : delta_(std::move(delta)),
        walk_(std::move(walk)),
        values_(delta_->records()),
        changes_(delta_->records()),
        below_(std::move(below), *walk_, delta_->dropped_ranges(), shortcuts) {}

  bool Valid() const override { return at_ != At::kAtEnd; }
  std::string_view key() const override { return key_; }
  std::string_view value() const override {
    return at_ == At::kBelow ? below_.it().value() : values_.value();
  }
  void Next() override {
    if (at_ != At::kDelta) below_.Next();
    if (at_ != At::kBelow) {
      walk_->Step(values_);
      FindValue();
    }
    Settle();
  }
  void Seek(std::string_view key) override {
    const std::string_view position = walk_->Clamp(key);
    walk_->Seek(changes_, position);
    values_ = changes_;
    FindValue();
    below_.Seek(position);  // This comes last, because `key` may point into that iterator.
    Settle();
  }
  Status status() const override { return skipped_too_many_ ? WouldBlock() : below_.it().status(); }
  std::uint64_t skipped() const override { return below_.skipped(); }

 private:
  enum class At : std::uint8_t { kDelta, kBelow, kBoth, kAtEnd };

  void FindValue() {
    values_.SkipTombstones(walk_->reverse);
    has_value_ = values_.Valid() && !walk_->EndsBefore(values_.key());
  }

  // Goes to the first record that exists, from where both inputs stand.
  void Settle() {
    for (std::size_t skips = 0; !skipped_too_many_ && below_.Valid(); below_.Skip()) {
      key_ = below_.it().key();
      if (has_value_ && !walk_->Precedes(key_, values_.key())) {
        return StopAt(key_ == values_.key() ? At::kBoth : At::kDelta);
      }
      if (!IsChanged(key_) && !below_.IsDropped(key_)) return StopAt(At::kBelow);
      skipped_too_many_ = walk_->mode == ReadMode::kCached && ++skips > kMaxCachedSkips;
    }
    at_ = At::kAtEnd;
    if (status().ok()) StopAt(has_value_ ? At::kDelta : At::kAtEnd);
  }

  void StopAt(At at) {
    at_ = at;
    if (at == At::kDelta) key_ = values_.key();
    below_.ReportRun();
  }

  // The keys come in the order of the walk.
  bool IsChanged(std::string_view key) {
    for (int steps = 0; changes_.Valid() && !walk_->Precedes(key, changes_.key()); ++steps) {
      if (changes_.key() == key) return true;
      if (steps < 2) {
        walk_->Step(changes_);
      } else {
        walk_->SetBefore(key, &position_);
        walk_->Seek(changes_, position_);
      }
    }
    return false;
  }

  const std::shared_ptr<const Delta> delta_;
  const std::shared_ptr<const Walk> walk_;
  PersistentMap::Cursor values_;   // On the next record of the delta that is no tombstone.
  PersistentMap::Cursor changes_;  // Follows the keys below, to find their tombstones.
  LowerCursor below_;
  std::string position_;
  std::string_view key_;
  At at_ = At::kAtEnd;
  bool has_value_ = false;
  bool skipped_too_many_ = false;
};

}  // namespace

std::unique_ptr<Iterator> NewDeltaIterator(std::shared_ptr<const Delta> delta,
                                           const Shortcuts* shortcuts,
                                           std::unique_ptr<Iterator> below,
                                           std::shared_ptr<const Walk> walk) {
  return std::make_unique<DeltaIterator>(std::move(delta), shortcuts, std::move(below),
                                         std::move(walk));
}

}  // namespace etalon::store
