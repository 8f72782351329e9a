// A store snapshot with writes on top of it that exist only in memory.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/bucket/store_view.h"
#include "engine/store/keys.h"

namespace etalon::storage {

class Overlay {
 public:
  // No value means a delete.
  using Writes = std::map<std::string, std::optional<std::string>, std::less<>>;
  // The views are valid until the next use of the overlay.
  struct Entry {
    std::string_view key;
    std::string_view value;
  };

  explicit Overlay(bucket::StoreView view) : view_(view) {}

  Result<std::optional<std::string>> Get(std::string_view key) const;
  // The first record of `range` at or after `from`. Reading a range in order costs no seeks.
  Result<std::optional<Entry>> First(const store::KeyRange& range, std::string_view from);
  // The same for the last record before `before`.
  Result<std::optional<Entry>> Last(const store::KeyRange& range, std::string_view before);
  void Write(std::string key, std::optional<std::string> value);
  // Reads nothing. The uncommitted writes in the range become deletes.
  void DeleteRange(const store::KeyRange& range);

  // The writes since the last Commit or Rollback. They take precedence over the deleted ranges.
  const Writes& uncommitted() const { return uncommitted_.writes; }
  void Commit();
  void Rollback() { uncommitted_ = {}; }

 private:
  // Enough for nested scans, each over keyed and keyless records.
  static constexpr std::size_t kMaxCursors = 6;

  // A position lies between keys: just before the key with the same bytes.
  struct Cursor {
    store::KeyRange range;
    bool reverse = false;
    std::unique_ptr<store::Iterator> iterator;
    std::string origin;    // The position of the first stored record in the cursor's direction.
    std::string position;  // The iterator stands on the next key from here.
  };

  struct Layer {
    bool Hides(std::string_view key) const;
    void Hide(const std::string& begin, const std::string& end);
    // Whether the keys that follow `position` are hidden. Pulls `limit` in to where that may
    // change.
    bool HidesNext(std::string_view position, bool reverse, std::string_view& limit) const;
    // Null if no write follows `position`.
    const Writes::value_type* NextWrite(std::string_view position, bool reverse) const;

    Writes writes;
    // Whether a range delete hides the lower layers from this key up to the next edge.
    std::map<std::string, bool, std::less<>> edges;
  };

  Cursor& CursorOf(const store::KeyRange& range, bool reverse);
  store::Iterator& Seek(const store::KeyRange& range, std::string_view position, bool reverse);
  Result<std::optional<Entry>> Next(const store::KeyRange& range, std::string position,
                                    bool reverse);

  const bucket::StoreView view_;
  Layer committed_;
  Layer uncommitted_;
  std::deque<Cursor> cursors_;
};

}  // namespace etalon::storage
