// The range, direction and mode of an iterator, so that one algorithm serves both directions.
#pragma once

#include <string>
#include <string_view>

#include "engine/store/persistent_map.h"
#include "engine/store/store.h"

namespace etalon::store {

// A position is the argument of Iterator::Seek. It lies just below the key with the same bytes.
struct Walk {
  std::string begin;
  std::string end;  // Empty means no end, which a reverse walk does not allow.
  ReadMode mode = ReadMode::kBlocking;
  bool reverse = false;

  const std::string& start() const { return reverse ? end : begin; }
  const std::string& limit() const { return reverse ? begin : end; }
  std::string_view Clamp(std::string_view position) const {
    return Precedes(position, start()) ? std::string_view(start()) : position;
  }
  // Compares two keys, or two positions.
  bool Precedes(std::string_view a, std::string_view b) const { return reverse ? b < a : a < b; }
  bool EndsBefore(std::string_view key) const {
    return reverse ? key < begin : !end.empty() && key >= end;
  }
  bool EndsAt(std::string_view position) const {
    return reverse ? position <= begin : EndsBefore(position);
  }

  // The positions from which `key` is the next key, and at which it has just been passed.
  void SetBefore(std::string_view key, std::string* position) const {
    position->assign(key);
    if (reverse) position->push_back('\0');
  }
  void SetAfter(std::string_view key, std::string* position) const {
    position->assign(key);
    if (!reverse) position->push_back('\0');
  }

  void Seek(PersistentMap::Cursor& cursor, std::string_view position) const {
    reverse ? cursor.SeekBefore(position) : cursor.Seek(position);
  }
  void Step(PersistentMap::Cursor& cursor) const { reverse ? cursor.Prev() : cursor.Next(); }
};

}  // namespace etalon::store
