#include "storage/node/salvage/gap_search.h"

#include <cstddef>

namespace etalon::storage {

std::optional<std::string> KeyBetween(std::string_view low, std::string_view high) {
  if (low >= high) return std::nullopt;
  std::string key;
  for (bool bounded = true;;) {
    const std::size_t i = key.size();
    const int from = i < low.size() ? static_cast<unsigned char>(low[i]) : -1;
    const int to = bounded ? static_cast<unsigned char>(high[i]) : 256;
    if (to - from >= 2) return key + static_cast<char>((from + to) / 2);
    if (bounded && to != from && high.size() > i + 1) return key + static_cast<char>(to);
    if (from < 0) return std::nullopt;
    bounded = bounded && to == from;
    key.push_back(static_cast<char>(from));
  }
}

// The first probe is for the cursor's own key, which is often all that a replay lacks.
std::optional<std::string> GapSearch::NextEnd(const std::string& cursor,
                                              const std::string& failed_end) {
  // A filter can prove ever longer keys absent without getting anywhere.
  constexpr int kMaxProbes = 1000;
  if (!failed_end.empty()) limit_ = failed_end;
  if (probes_++ == 0) return cursor + '\0';
  return probes_ > kMaxProbes ? std::nullopt : KeyBetween(cursor, limit_);
}

}  // namespace etalon::storage
