#include "engine/store/sorted_run.h"

#include <algorithm>
#include <limits>

#include "common/check.h"

namespace etalon::store {

void SortedRun::Reserve(std::size_t records, std::size_t bytes) {
  records_.reserve(records);
  bytes_.reserve(bytes);
}

void SortedRun::Add(std::string_view key, std::string_view value) {
  ETALON_CHECK(empty() || last_key() < key, "the keys of a run ascend");
  ETALON_CHECK(bytes() + key.size() + value.size() <= std::numeric_limits<std::uint32_t>::max(),
               "a run holds less than 4 GiB");
  const auto key_end = static_cast<std::uint32_t>(bytes_.append(key).size());
  records_.push_back({key_end, static_cast<std::uint32_t>(bytes_.append(value).size())});
}

std::size_t SortedRun::LowerBound(std::string_view key) const {
  const auto below = [&](const Ends& record) {
    return this->key(static_cast<std::size_t>(&record - records_.data())) < key;
  };
  return static_cast<std::size_t>(std::partition_point(records_.begin(), records_.end(), below) -
                                  records_.begin());
}

SortedRun SortedRun::Slice(std::size_t begin, std::size_t end) const {
  SortedRun slice;
  slice.Reserve(end - begin, BytesBefore(end) - BytesBefore(begin));
  for (std::size_t i = begin; i < end; ++i) slice.Add(key(i), value(i));
  return slice;
}

std::size_t SortedRun::BytesIn(std::string_view begin, std::string_view end) const {
  const std::size_t from = LowerBound(begin);
  const std::size_t to = end.empty() ? size() : std::max(from, LowerBound(end));
  return BytesBefore(to) - BytesBefore(from);
}

}  // namespace etalon::store
