#include "engine/store/delta/delta.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/store/delta/record_ranges.h"

namespace etalon::store {
namespace {

constexpr std::size_t kAhead = 16;  // changes whose places are looked for at the same time

}  // namespace

void Delta::Apply(std::span<const Batch::Op> ops) {
  std::vector<std::string_view> keys;
  keys.reserve(kAhead);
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
      records_.EraseRange(op.key, op.value);
      dropped_.Add(op.key, op.value);
      break;
  }
}

bool Delta::Get(std::string_view key, std::optional<std::string>* value) const {
  value->reset();
  if (const PersistentMap::Record* record = records_.Find(key)) {
    if (!record->tombstone()) value->emplace(record->value());
    return true;
  }
  return dropped_.Containing(key).has_value();
}

std::vector<KeyRange> DeletionsWithEffect(const Delta& delta, Iterator& below) {
  // A shard that has given buckets away deletes many ranges, and a seek into each would read the
  // disk for nothing.
  constexpr std::size_t kMaxOccupiedRanges = 8;
  std::vector<KeyRange> deletions;
  PersistentMap::Cursor range(delta.dropped());
  for (range.Seek(""); range.Valid(); range.Next()) {
    if (IsRecordRange(range.value(), range.key())) continue;
    if (deletions.size() < kMaxOccupiedRanges) {
      below.Seek(range.value());
      if (below.Valid() ? range.key() <= below.key() : below.status().ok()) continue;
    }
    deletions.push_back({std::string(range.value()), std::string(range.key())});
  }
  return deletions;
}

}  // namespace etalon::store
