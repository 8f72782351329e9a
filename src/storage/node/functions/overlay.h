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
  void Write(std::string key, std::optional<std::string> value);

  // The writes since the last Commit or Rollback.
  const Writes& uncommitted() const { return uncommitted_; }
  void Commit();
  void Rollback() { uncommitted_.clear(); }

 private:
  // Enough for nested scans, each over keyed and keyless records.
  static constexpr std::size_t kMaxCursors = 6;

  struct Cursor {
    store::KeyRange range;
    std::unique_ptr<store::Iterator> iterator;
    std::string from;  // The iterator stands on the first key at or after this one.
  };

  store::Iterator& Seek(const store::KeyRange& range, std::string_view from);

  const bucket::StoreView view_;
  Writes committed_;
  Writes uncommitted_;
  std::deque<Cursor> cursors_;
};

}  // namespace etalon::storage
