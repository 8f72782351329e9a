#include "sim/runner/act_set.h"

#include <charconv>

namespace etalon::sim {

namespace {

constexpr std::uint64_t kMost = 1'000'000;

std::optional<std::uint64_t> ParseNumber(std::string_view text) {
  std::uint64_t number = 0;
  const char* end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || stopped != end || number >= kMost) return std::nullopt;
  return number;
}

}  // namespace

std::optional<ActSet> ParseActs(std::string_view text) {
  ActSet acts;
  while (true) {
    const std::string_view item = text.substr(0, text.find(','));
    const std::size_t dash = item.find('-');
    const auto first = ParseNumber(item.substr(0, dash));
    const auto last = dash == item.npos ? first : ParseNumber(item.substr(dash + 1));
    if (!first || !last || *last < *first) return std::nullopt;
    for (std::uint64_t act = *first; act <= *last; ++act) acts.insert(act);
    if (item.size() == text.size()) return acts;
    text.remove_prefix(item.size() + 1);
  }
}

std::string ToText(const ActSet& acts) {
  std::string out;
  for (auto it = acts.begin(); it != acts.end();) {
    const std::uint64_t first = *it;
    std::uint64_t last = first;
    while (++it != acts.end() && *it == last + 1) last = *it;
    if (!out.empty()) out += ',';
    out += std::to_string(first);
    if (last != first) out += '-' + std::to_string(last);
  }
  return out;
}

}  // namespace etalon::sim
