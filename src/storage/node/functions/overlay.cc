#include "storage/node/functions/overlay.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace etalon::storage {
namespace {

// Compares two keys or two positions in the direction of a scan.
bool ScannedEarlier(std::string_view a, std::string_view b, bool reverse) {
  return reverse ? a > b : a < b;
}

// Whether a scan has passed `key` when it is at `position`.
bool ScanHasPassed(std::string_view key, std::string_view position, bool reverse) {
  return (key < position) != reverse;
}

std::string PositionPast(std::string_view key, bool reverse) {
  return reverse ? std::string(key) : std::string(key) + '\0';
}

}  // namespace

bool Overlay::Layer::Hides(std::string_view key) const {
  const auto above = edges.upper_bound(key);
  return above != edges.begin() && std::prev(above)->second;
}

void Overlay::Layer::Hide(const std::string& begin, const std::string& end) {
  const auto last = edges.emplace(end, Hides(end)).first;
  edges.erase(edges.lower_bound(begin), last);
  edges.emplace(begin, true);
}

bool Overlay::Layer::HidesNext(std::string_view position, bool reverse,
                               std::string_view& limit) const {
  const auto above = reverse ? edges.lower_bound(position) : edges.upper_bound(position);
  const auto below = above == edges.begin() ? edges.end() : std::prev(above);
  const auto ahead = reverse ? below : above;
  if (ahead != edges.end() && ScannedEarlier(ahead->first, limit, reverse)) limit = ahead->first;
  return below != edges.end() && below->second;
}

const Overlay::Writes::value_type* Overlay::Layer::NextWrite(std::string_view position,
                                                             bool reverse) const {
  const auto above = writes.lower_bound(position);
  if (reverse) return above == writes.begin() ? nullptr : &*std::prev(above);
  return above == writes.end() ? nullptr : &*above;
}

Result<std::optional<std::string>> Overlay::Get(std::string_view key) const {
  for (const Layer* layer : {&uncommitted_, &committed_}) {
    const auto found = layer->writes.find(key);
    if (found != layer->writes.end()) return found->second;
    if (layer->Hides(key)) return std::optional<std::string>();
  }
  return view_.Get(key);
}

Overlay::Cursor& Overlay::CursorOf(const store::KeyRange& range, bool reverse) {
  for (Cursor& cursor : cursors_) {
    if (cursor.reverse == reverse && cursor.range == range) return cursor;
  }
  if (cursors_.size() == kMaxCursors) cursors_.pop_front();
  auto stored = reverse ? view_.NewReverseIterator(range.begin, range.end)
                        : view_.NewIterator(range.begin, range.end);
  const std::string& end = reverse ? range.begin : range.end;
  const std::string origin = stored->Valid() ? PositionPast(stored->key(), !reverse) : end;
  cursors_.push_back({range, reverse, std::move(stored), origin, origin});
  return cursors_.back();
}

store::Iterator& Overlay::Seek(const store::KeyRange& range, std::string_view position,
                               bool reverse) {
  Cursor& cursor = CursorOf(range, reverse);
  // The store thus steps over the deleted head of a queue only once for a whole batch.
  if (ScannedEarlier(position, cursor.origin, reverse)) position = cursor.origin;
  store::Iterator& stored = *cursor.iterator;
  const auto behind = [&] {
    return stored.Valid() && ScanHasPassed(stored.key(), position, reverse);
  };
  if (behind()) stored.Next();
  if (behind() || (ScannedEarlier(position, cursor.position, reverse) && stored.status().ok())) {
    stored.Seek(position);
  }
  cursor.position = position;
  return stored;
}

Result<std::optional<Overlay::Entry>> Overlay::Next(const store::KeyRange& range,
                                                    std::string position, bool reverse) {
  const std::string_view end = reverse ? range.begin : range.end;
  while (ScannedEarlier(position, end, reverse)) {
    // Up to `limit`, the same layers are visible. Of equal keys, the upper layer wins.
    std::string_view limit = end;
    const Writes::value_type* write = uncommitted_.NextWrite(position, reverse);
    const auto wins = [&](std::string_view key) {
      return write == nullptr || ScannedEarlier(key, write->first, reverse);
    };
    bool hidden = uncommitted_.HidesNext(position, reverse, limit);
    if (!hidden) {
      const Writes::value_type* older = committed_.NextWrite(position, reverse);
      if (older != nullptr && wins(older->first)) write = older;
      hidden = committed_.HidesNext(position, reverse, limit);
    }
    if (!hidden) {
      const store::Iterator& stored = Seek(range, position, reverse);
      ETALON_RETURN_IF_ERROR(stored.status());
      if (stored.Valid() && wins(stored.key()) && ScanHasPassed(stored.key(), limit, reverse)) {
        return std::optional(Entry{stored.key(), stored.value()});
      }
    }
    if (write == nullptr || !ScanHasPassed(write->first, limit, reverse)) {
      position = limit;
    } else if (const std::optional<std::string>& value = write->second; value) {
      return std::optional(Entry{write->first, *value});
    } else {
      position = PositionPast(write->first, reverse);
    }
  }
  return std::optional<Entry>();
}

Result<std::optional<Overlay::Entry>> Overlay::First(const store::KeyRange& range,
                                                     std::string_view from) {
  return Next(range, std::string(std::max<std::string_view>(from, range.begin)), /*reverse=*/false);
}

Result<std::optional<Overlay::Entry>> Overlay::Last(const store::KeyRange& range,
                                                    std::string_view before) {
  return Next(range, std::string(std::min<std::string_view>(before, range.end)), /*reverse=*/true);
}

void Overlay::Write(std::string key, std::optional<std::string> value) {
  uncommitted_.writes.insert_or_assign(std::move(key), std::move(value));
}

void Overlay::DeleteRange(const store::KeyRange& range) {
  if (range.begin >= range.end) return;
  Writes& writes = uncommitted_.writes;
  std::for_each(writes.lower_bound(range.begin), writes.lower_bound(range.end),
                [](Writes::value_type& write) { write.second.reset(); });
  uncommitted_.Hide(range.begin, range.end);
}

void Overlay::Commit() {
  Writes& writes = committed_.writes;
  for (auto edge = uncommitted_.edges.begin(); edge != uncommitted_.edges.end(); ++edge) {
    if (!edge->second) continue;
    const std::string& end = std::next(edge)->first;
    writes.erase(writes.lower_bound(edge->first), writes.lower_bound(end));
    committed_.Hide(edge->first, end);
  }
  uncommitted_.edges.clear();
  while (!uncommitted_.writes.empty()) {
    auto write = uncommitted_.writes.extract(uncommitted_.writes.begin());
    writes.erase(write.key());
    writes.insert(std::move(write));
  }
}

}  // namespace etalon::storage
