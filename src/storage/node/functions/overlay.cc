#include "storage/node/functions/overlay.h"

#include <algorithm>
#include <utility>

namespace etalon::storage {

Result<std::optional<std::string>> Overlay::Get(std::string_view key) const {
  for (const Writes* writes : {&uncommitted_, &committed_}) {
    if (const auto found = writes->find(key); found != writes->end()) return found->second;
  }
  return view_.Get(key);
}

store::Iterator& Overlay::Seek(const store::KeyRange& range, std::string_view from) {
  const auto found = std::find_if(cursors_.begin(), cursors_.end(),
                                  [&](const Cursor& cursor) { return cursor.range == range; });
  const bool is_new = found == cursors_.end();
  if (is_new) {
    if (cursors_.size() == kMaxCursors) cursors_.pop_front();
    cursors_.push_back({range, view_.NewIterator(range.begin, range.end), range.begin});
  }
  Cursor& cursor = is_new ? cursors_.back() : *found;
  store::Iterator& stored = *cursor.iterator;
  const auto behind = [&] { return stored.Valid() && stored.key() < from; };
  if (behind()) stored.Next();
  if (behind() || (from < cursor.from && stored.status().ok())) stored.Seek(from);
  cursor.from = from;
  return stored;
}

Result<std::optional<Overlay::Entry>> Overlay::First(const store::KeyRange& range,
                                                     std::string_view from) {
  std::string next(std::max<std::string_view>(from, range.begin));
  while (next < range.end) {
    const store::Iterator& stored = Seek(range, next);
    ETALON_RETURN_IF_ERROR(stored.status());
    std::string_view key = stored.Valid() ? stored.key() : std::string_view(range.end);
    const std::optional<std::string>* written = nullptr;
    // Of equal keys, the later layer wins.
    for (const Writes* writes : {&committed_, &uncommitted_}) {
      const auto first = writes->lower_bound(next);
      if (first == writes->end() || first->first > key) continue;
      key = first->first;
      written = &first->second;
    }
    if (key >= range.end) break;
    if (written == nullptr) return std::optional(Entry{key, stored.value()});
    if (*written) return std::optional(Entry{key, **written});
    next = std::string(key) + '\0';
  }
  return std::optional<Entry>();
}

void Overlay::Write(std::string key, std::optional<std::string> value) {
  uncommitted_.insert_or_assign(std::move(key), std::move(value));
}

void Overlay::Commit() {
  while (!uncommitted_.empty()) {
    auto write = uncommitted_.extract(uncommitted_.begin());
    committed_.erase(write.key());
    committed_.insert(std::move(write));
  }
}

}  // namespace etalon::storage
