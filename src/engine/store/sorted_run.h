// Records in ascending order of their keys, in one block of memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace etalon::store {

// It holds less than 4 GiB. Any thread may read one that no longer changes.
class SortedRun {
 public:
  // Avoids spare capacity, if the size is known.
  void Reserve(std::size_t records, std::size_t bytes);
  // `key` must be above every key so far.
  void Add(std::string_view key, std::string_view value);

  bool empty() const { return records_.empty(); }
  std::size_t size() const { return records_.size(); }
  // The views are valid until the next Add.
  std::string_view key(std::size_t index) const {
    return View(index == 0 ? 0 : records_[index - 1].value_end, records_[index].key_end);
  }
  std::string_view value(std::size_t index) const {
    return View(records_[index].key_end, records_[index].value_end);
  }
  // These two require a record.
  std::string_view first_key() const { return key(0); }
  std::string_view last_key() const { return key(size() - 1); }

  // The index of the first key at or after `key`, or size().
  std::size_t LowerBound(std::string_view key) const;
  // The records with an index in [begin, end).
  SortedRun Slice(std::size_t begin, std::size_t end) const;

  // Of keys and values.
  std::size_t bytes() const { return bytes_.size(); }
  // The same for the keys in [begin, end). An empty `end` means no end.
  std::size_t BytesIn(std::string_view begin, std::string_view end) const;
  std::size_t HeapBytes() const { return bytes_.capacity() + records_.capacity() * sizeof(Ends); }

 private:
  struct Ends {
    std::uint32_t key_end = 0;
    std::uint32_t value_end = 0;
  };

  std::string_view View(std::uint32_t begin, std::uint32_t end) const {
    return std::string_view(bytes_).substr(begin, end - begin);
  }
  std::size_t BytesBefore(std::size_t index) const {
    return index == 0 ? 0 : records_[index - 1].value_end;
  }

  std::string bytes_;
  std::vector<Ends> records_;
};

}  // namespace etalon::store
