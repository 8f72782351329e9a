#include "engine/store/run_list.h"

#include <algorithm>
#include <utility>

namespace etalon::store {

std::span<const RunList::Run> RunList::From(std::string_view key) const {
  const std::span<const Run> all = runs();
  const auto below = [key](const Run& run) { return run->last_key() < key; };
  return {std::partition_point(all.begin(), all.end(), below), all.end()};
}

bool RunList::Add(const Run& run) {
  if (runs().size() >= kMaxRuns) return false;
  const std::span<const Run> after = From(run->first_key());
  if (!after.empty() && after.front()->first_key() <= run->last_key()) return false;
  std::vector<Run> next;
  next.reserve(runs().size() + 1);
  next.insert(next.end(), runs().begin(), after.begin());
  next.push_back(run);
  next.insert(next.end(), after.begin(), after.end());
  runs_ = std::make_shared<const std::vector<Run>>(std::move(next));
  return true;
}

void RunList::EraseRange(std::string_view begin, std::string_view end) {
  const std::span<const Run> from = From(begin);
  if (from.empty() || end <= from.front()->first_key()) return;
  std::vector<Run> next(runs().begin(), from.begin());
  const auto keep = [&next](const SortedRun& run, std::size_t first, std::size_t last) {
    if (first < last) next.push_back(std::make_shared<const SortedRun>(run.Slice(first, last)));
  };
  for (const Run& run : from) {
    if (end <= run->first_key()) {
      next.push_back(run);
    } else {
      keep(*run, 0, run->LowerBound(begin));
      keep(*run, run->LowerBound(end), run->size());
    }
  }
  runs_ = std::make_shared<const std::vector<Run>>(std::move(next));
}

std::optional<std::string_view> RunList::Find(std::string_view key) const {
  Cursor cursor(*this);
  cursor.Seek(key);
  return cursor.Valid() && cursor.key() == key ? std::optional(cursor.value()) : std::nullopt;
}

std::uint64_t RunList::Bytes(std::string_view begin, std::string_view end) const {
  std::uint64_t bytes = 0;
  for (const Run& run : From(begin)) {
    if (!end.empty() && end <= run->first_key()) break;
    bytes += run->BytesIn(begin, end);
  }
  return bytes;
}

void RunList::Cursor::Seek(std::string_view key) {
  rest_ = list_->From(key);
  index_ = Valid() ? rest_.front()->LowerBound(key) : 0;
}

void RunList::Cursor::Next() {
  if (++index_ < rest_.front()->size()) return;
  rest_ = rest_.subspan(1);
  index_ = 0;
}

}  // namespace etalon::store
