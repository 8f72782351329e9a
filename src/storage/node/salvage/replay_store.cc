#include "storage/node/salvage/replay_store.h"

#include <algorithm>
#include <cstddef>

#include "common/check.h"
#include "engine/store/delta/delta_iterator.h"

namespace etalon::storage {
namespace {

std::string FirstKeyIn(const store::RangeSet& set, std::string_view from) {
  const std::optional<store::RangeSet::Range> range = set.From(from);
  return std::string(range ? std::max(from, range->begin) : ReplayStore::kEndOfKeys);
}

// Fails where the walk would have to pass an unknown key.
class KnownKeysIterator final : public store::Iterator {
 public:
  KnownKeysIterator(std::unique_ptr<store::Iterator> all, store::RangeSet unknown,
                    std::shared_ptr<const store::Walk> walk)
      : all_(std::move(all)), unknown_(std::move(unknown)), walk_(std::move(walk)) {
    Seek(walk_->begin);
  }

  bool Valid() const override { return all_->Valid() && all_->key() < limit_; }
  std::string_view key() const override { return all_->key(); }
  std::string_view value() const override { return all_->value(); }
  void Next() override { all_->Next(); }
  void Seek(std::string_view key) override {
    limit_ = FirstKeyIn(unknown_, walk_->Clamp(key));
    all_->Seek(key);
  }
  Status status() const override {
    if (Valid()) return OkStatus();
    ETALON_RETURN_IF_ERROR(all_->status());
    const bool complete = limit_ == ReplayStore::kEndOfKeys || walk_->EndsAt(limit_);
    return complete ? OkStatus() : ReplayStore::Unknown();
  }

 private:
  const std::unique_ptr<store::Iterator> all_;
  const store::RangeSet unknown_;
  const std::shared_ptr<const store::Walk> walk_;
  std::string limit_;
};

Result<std::optional<std::string>> GetReplayed(const store::Snapshot& base,
                                               const store::Delta& changes,
                                               const store::RangeSet& unknown,
                                               std::string_view key) {
  if (unknown.Containing(key)) return ReplayStore::Unknown();
  std::optional<std::string> value;
  if (changes.Get(key, &value)) return value;
  return base.Get(key);
}

class ReplaySnapshot final : public store::Snapshot {
 public:
  ReplaySnapshot(std::shared_ptr<const store::Snapshot> base, const store::Delta& changes,
                 store::RangeSet unknown)
      : base_(std::move(base)),
        changes_(std::make_shared<const store::Delta>(changes)),
        unknown_(std::move(unknown)) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return GetReplayed(*base_, *changes_, unknown_, key);
  }
  std::unique_ptr<store::Iterator> NewIterator(std::string_view begin,
                                               std::string_view end) const override {
    return Iterate(begin, end, store::ReadMode::kBlocking);
  }
  std::unique_ptr<store::Iterator> Iterate(std::string_view begin, std::string_view end,
                                           store::ReadMode mode) const override {
    const auto walk = std::make_shared<const store::Walk>(
        store::Walk{std::string(begin), std::string(end), mode});
    return std::make_unique<KnownKeysIterator>(
        store::NewDeltaIterator(changes_, nullptr, base_->Iterate(begin, end, mode), walk),
        unknown_, walk);
  }
  std::unique_ptr<store::Iterator> IterateReverse(std::string_view /*begin*/,
                                                  std::string_view /*end*/,
                                                  store::ReadMode /*mode*/) const override {
    ETALON_CHECK(false, "neither apply nor a salvage reads in reverse");
    return nullptr;
  }

 private:
  const std::shared_ptr<const store::Snapshot> base_;
  const std::shared_ptr<const store::Delta> changes_;
  const store::RangeSet unknown_;
};

std::uint64_t MemoryOf(const store::PersistentMap& map) {
  constexpr std::uint64_t kBytesPerRecord = 64;
  return map.Bytes("", "") + kBytesPerRecord * map.values();
}

// The key that divides a map, which is not empty, into halves of equal bytes.
std::string MiddleKeyOf(const store::PersistentMap& map) {
  const std::uint64_t half = map.Bytes("", "") / 2;
  std::uint64_t bytes = 0;
  store::PersistentMap::Cursor record(map);
  for (record.Seek(""); record.Valid(); record.Next()) {
    bytes += record.key().size() + record.value().size();
    if (bytes >= half) return std::string(record.key());
  }
  return {};
}

// Where the bucket of level 0 begins that has this key. Empty for the metadata.
std::string StartOfBaseBucket(std::string_view key) {
  constexpr std::size_t kPrefixBytes = 1 + sizeof(std::uint32_t);
  return std::string(key.starts_with(store::kMetaPrefix) ? "" : key.substr(0, kPrefixBytes));
}

}  // namespace

Status ReplayStore::Unknown() {
  return DataLoss("the keys depend on something that this replica cannot read");
}

std::string ReplayStore::FirstUnknown(std::string_view key) const {
  return FirstKeyIn(unknown_, key);
}

void ReplayStore::MarkUnknown(const store::KeyRange& range) {
  if (range.begin >= range.end) return;
  unknown_.Add(range.begin, range.end);
  BoundMemory();
}

Status ReplayStore::Write(store::Batch&& batch) {
  had_table_ = had_table_ || !batch.tables().empty();
  for (store::Batch::Op& op : batch.Take()) Apply(std::move(op));
  BoundMemory();
  return OkStatus();
}

void ReplayStore::Apply(store::Batch::Op op) {
  if (op.kind == store::Batch::Kind::kDeleteRange) {
    op.key = std::max(op.key, window_.begin);
    op.value = std::min(op.value, window_.end);
    if (op.key >= op.value) return;
    unknown_.Remove(op.key, op.value);
  } else if (!window_.Contains(op.key)) {
    return;
  } else if (unknown_.Containing(op.key)) {
    unknown_.Remove(op.key, op.key + '\0');
  }
  changes_.Apply({&op, 1});
}

Result<std::optional<std::string>> ReplayStore::Get(std::string_view key) const {
  return GetReplayed(*base_, changes_, unknown_, key);
}

std::unique_ptr<store::Snapshot> ReplayStore::NewSnapshot() const {
  return std::make_unique<ReplaySnapshot>(base_, changes_, unknown_);
}

// A call reads only its own bucket. So the window ends between buckets where it can, and no call
// within it depends on what it leaves out.
void ReplayStore::BoundMemory() {
  for (;;) {
    const store::PersistentMap* largest = &changes_.records();
    std::uint64_t bytes = 0;
    for (const auto* map : {&changes_.records(), &changes_.dropped(), &unknown_.map()}) {
      bytes += MemoryOf(*map);
      if (MemoryOf(*map) > MemoryOf(*largest)) largest = map;
    }
    if (bytes <= max_bytes_) return;
    const std::string middle = MiddleKeyOf(*largest);
    const std::string middle_bucket = StartOfBaseBucket(middle);
    const std::string end = std::max(middle, focus_) + '\0';
    if (window_.begin < StartOfBaseBucket(focus_)) {
      Narrow({StartOfBaseBucket(focus_), window_.end});
    } else if (focus_ < middle_bucket && middle_bucket < window_.end) {
      Narrow({window_.begin, middle_bucket});
    } else if (window_.begin < focus_) {
      Narrow({focus_, window_.end});
    } else if (end < window_.end) {
      Narrow({window_.begin, end});
    } else {
      return;
    }
  }
}

void ReplayStore::Narrow(const store::KeyRange& window) {
  window_ = window;
  for (const store::KeyRange& outside :
       {store::KeyRange{"", window.begin}, store::KeyRange{window.end, std::string(kEndOfKeys)}}) {
    if (outside.begin >= outside.end) continue;
    const store::Batch::Op drop{store::Batch::Kind::kDeleteRange, outside.begin, outside.end};
    changes_.Apply({&drop, 1});
    unknown_.Add(outside.begin, outside.end);
  }
}

}  // namespace etalon::storage
