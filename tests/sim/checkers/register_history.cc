#include "sim/checkers/register_history.h"

#include <algorithm>
#include <vector>

namespace etalon::sim {

namespace {

struct Span {
  SteadyTime begin;
  SteadyTime end;
  std::uint64_t value;
};

std::string Name(std::uint64_t value) { return std::to_string(value); }

}  // namespace

void RegisterHistory::Write(std::uint64_t value, SteadyTime begin, SteadyTime end) {
  Value& v = values_[value];
  v.written = true;
  v.write_begin = begin;
  v.first_end = std::min(v.first_end, end);
  v.last_begin = std::max(v.last_begin, begin);
}

void RegisterHistory::Read(std::uint64_t value, SteadyTime begin, SteadyTime end) {
  Value& v = values_[value];
  v.first_end = std::min(v.first_end, end);
  v.last_begin = std::max(v.last_begin, begin);
}

std::string RegisterHistory::Check() const {
  std::vector<Span> held;     // the value was there all the time
  std::vector<Span> at_once;  // all calls with it were under way at the same time
  for (const auto& [value, v] : values_) {
    if (value != 0 && !v.written) return Name(value) + " was read, and nobody wrote it";
    if (value != 0 && v.first_end < v.write_begin)
      return Name(value) + " was read before it was written";
    const SteadyTime first_end = value == 0 ? SteadyTime::min() : v.first_end;
    if (first_end < v.last_begin) {
      held.push_back({first_end, v.last_begin, value});
    } else if (first_end != SteadyTime::max()) {
      at_once.push_back({v.last_begin, first_end, value});
    }
  }
  const auto by_begin = [](const Span& a, const Span& b) { return a.begin < b.begin; };
  std::sort(held.begin(), held.end(), by_begin);
  for (std::size_t i = 1; i < held.size(); ++i) {
    if (held[i].begin < held[i - 1].end)
      return Name(held[i - 1].value) + " was read again after " + Name(held[i].value) +
             " had taken its place";
  }
  for (const Span& span : at_once) {
    auto after = std::upper_bound(held.begin(), held.end(), span, by_begin);
    if (after == held.begin()) continue;
    const Span& around = *std::prev(after);
    if (around.begin < span.begin && span.end < around.end)
      return Name(span.value) + " came and went while " + Name(around.value) + " was there";
  }
  return "";
}

}  // namespace etalon::sim
