#include "engine/store/compaction/pending_garbage.h"

#include <string>
#include <vector>

namespace etalon::store {
namespace {

// The parts of `range` that `delta` has not deleted.
std::vector<KeyRange> UndeletedParts(KeyRange range, const Delta& delta) {
  std::vector<KeyRange> parts;
  PersistentMap::Cursor dropped(delta.dropped());
  for (dropped.Seek(range.begin); dropped.Valid() && dropped.value() < range.end; dropped.Next()) {
    if (range.begin < dropped.value()) parts.push_back({range.begin, std::string(dropped.value())});
    range.begin = dropped.key();
  }
  if (range.begin < range.end) parts.push_back(std::move(range));
  return parts;
}

}  // namespace

void PendingGarbage::OnDeleteRange(const KeyRange& range, const PendingChanges::View& changes,
                                   const TableList& tables) {
  if (!range.begin.starts_with(kDataPrefix)) return;
  for (const KeyRange& part : UndeletedParts(range, changes.recent)) {
    recent_ += CompressedBytes(tables, changes.frozen.Bytes(part.begin, part.end));
    for (const KeyRange& below : UndeletedParts(part, changes.frozen)) {
      recent_ += LiveBytesIn(tables, below.begin, below.end);
    }
  }
}

}  // namespace etalon::store
