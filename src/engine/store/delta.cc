#include "engine/store/delta.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace etalon::store {
namespace {

constexpr std::size_t kAhead = 16;  // changes whose places are looked for at the same time

class DeltaIterator final : public Iterator {
 public:
  DeltaIterator(std::shared_ptr<const Delta> delta, std::unique_ptr<Iterator> below,
                std::string_view begin, std::string_view end, ReadMode mode)
      : delta_(std::move(delta)),
        records_(delta_->records()),
        dropped_(delta_->dropped()),
        below_(std::move(below)),
        begin_(begin),
        end_(end),
        mode_(mode) {
    records_.Seek(begin_);
    dropped_.Seek(begin_);
    Settle();
  }

  bool Valid() const override { return at_ != At::kEnd; }
  std::string_view key() const override {
    return at_ == At::kRecord ? records_.key() : below_->key();
  }
  std::string_view value() const override {
    return at_ == At::kRecord ? records_.value() : below_->value();
  }
  void Next() override {
    if (at_ == At::kRecord) {
      records_.Next();
    } else {
      below_->Next();
    }
    Settle();
  }
  void Seek(std::string_view key) override {
    const std::string from(std::max<std::string_view>(key, begin_));  // `key` may be our own
    records_.Seek(from);
    dropped_.Seek(from);
    below_->Seek(from);
    Settle();
  }
  Status status() const override { return skipped_too_many_ ? WouldBlock() : below_->status(); }

 private:
  enum class At : unsigned char { kRecord, kBelow, kEnd };

  // To the first key, from where both inputs stand, that is there.
  void Settle() {
    for (std::size_t skipped = 0;; ++skipped) {
      if (mode_ == ReadMode::kCached && skipped > kMaxCachedSkips) skipped_too_many_ = true;
      SkipDropped();
      const bool more_below = below_->Valid();
      if (skipped_too_many_ || (!more_below && !below_->status().ok())) {
        at_ = At::kEnd;
        return;
      }
      if (!records_.Valid() || (!end_.empty() && records_.key() >= end_)) {
        at_ = more_below ? At::kBelow : At::kEnd;
        return;
      }
      const int order = more_below ? below_->key().compare(records_.key()) : 1;
      if (order < 0) {
        at_ = At::kBelow;
        return;
      }
      if (order == 0) below_->Next();
      if (!records_.tombstone()) {
        at_ = At::kRecord;
        return;
      }
      records_.Next();
    }
  }

  void SkipDropped() {
    while (below_->Valid()) {
      while (dropped_.Valid() && dropped_.key() <= below_->key()) dropped_.Next();
      if (!dropped_.Valid() || below_->key() < dropped_.value()) return;
      below_->Seek(dropped_.key());
    }
  }

  const std::shared_ptr<const Delta> delta_;
  PersistentMap::Cursor records_;
  PersistentMap::Cursor dropped_;  // on the first range that ends after the key below
  const std::unique_ptr<Iterator> below_;
  const std::string begin_;
  const std::string end_;
  const ReadMode mode_;
  At at_ = At::kEnd;
  bool skipped_too_many_ = false;
};

}  // namespace

void Delta::Apply(std::span<const Batch::Op> ops) {
  std::vector<std::string_view> keys;
  while (!ops.empty()) {
    const auto some = ops.first(std::min(ops.size(), kAhead));
    keys.clear();
    for (const Batch::Op& op : some) keys.push_back(op.key);
    records_.ReadAhead(keys);
    for (const Batch::Op& op : some) Apply(op);
    ops = ops.subspan(some.size());
  }
}

void Delta::Apply(const Batch::Op& op) {
  switch (op.kind) {
    case Batch::Kind::kPut:
      records_.Put(op.key, op.value);
      break;
    case Batch::Kind::kDelete:
      records_.PutTombstone(op.key);
      break;
    case Batch::Kind::kDeleteRange:
      Drop(op.key, op.value);
      break;
  }
}

void Delta::Drop(const std::string& begin, const std::string& end) {
  records_.EraseRange(begin, end);
  std::string from = begin;
  std::string to = end;
  PersistentMap::Cursor range(dropped_);
  for (range.Seek(begin); range.Valid() && range.value() <= end; range.Next()) {
    if (range.value() < from) from = range.value();
    if (range.key() > to) to = range.key();
  }
  dropped_.EraseRange(begin, to + '\0');
  dropped_.Put(to, from);
}

bool Delta::Get(std::string_view key, std::optional<std::string>* value) const {
  value->reset();
  if (const PersistentMap::Record* record = records_.Find(key)) {
    if (!record->tombstone()) value->emplace(record->value());
    return true;
  }
  if (dropped_.empty()) return false;
  PersistentMap::Cursor range(dropped_);
  range.Seek(key);
  if (range.Valid() && range.key() == key) range.Next();  // it ends before `key`
  return range.Valid() && range.value() <= key;
}

std::vector<KeyRange> DeletionsWithEffect(const Delta& delta, Iterator& below) {
  // A shard that has given buckets away deletes many ranges, and a seek into each would read the
  // disk for nothing.
  constexpr std::size_t kMaxOccupiedRanges = 8;
  std::vector<KeyRange> deletions;
  PersistentMap::Cursor range(delta.dropped());
  for (range.Seek(""); range.Valid(); range.Next()) {
    if (deletions.size() < kMaxOccupiedRanges) {
      below.Seek(range.value());
      if (below.Valid() ? range.key() <= below.key() : below.status().ok()) continue;
    }
    deletions.push_back({std::string(range.value()), std::string(range.key())});
  }
  return deletions;
}

std::unique_ptr<Iterator> NewDeltaIterator(std::shared_ptr<const Delta> delta,
                                           std::unique_ptr<Iterator> below, std::string_view begin,
                                           std::string_view end, ReadMode mode) {
  return std::make_unique<DeltaIterator>(std::move(delta), std::move(below), begin, end, mode);
}

}  // namespace etalon::store
