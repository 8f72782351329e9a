// The range deletes that a transfer has yet to forward.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "engine/store/keys.h"

namespace etalon::transfer {

// Ranges with the same beginning are merged, so trimming a queue repeatedly takes one entry.
class DeletedRanges {
 public:
  // Adds the part of `range` below `limit`. Returns whether the number of ranges has grown.
  bool Add(const store::KeyRange& range, const std::string& limit);
  // Drops what lies at or above `limit`.
  void ClipTo(const std::string& limit);
  // The set must not be empty.
  store::KeyRange TakeFirst();

  bool empty() const { return ends_.empty(); }
  std::size_t size() const { return ends_.size(); }
  // An estimate of their memory, which is also an upper bound of their size in a chunk.
  std::uint64_t bytes() const;

 private:
  void SetEnd(std::string& end, const std::string& key);

  std::map<std::string, std::string> ends_;  // By the beginning.
  std::uint64_t key_bytes_ = 0;
};

}  // namespace etalon::transfer
