#include "operator/plan/restore_damage.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstddef>

namespace etalon::controller {
namespace {

constexpr std::string_view kDamageIntro = "; buckets that lack the records of damaged files (";
// The message of a condition has at most 32,768 characters.
constexpr std::size_t kLongestDamageList = 16'000;

std::uint64_t DamageCountIn(std::string_view message) {
  const std::size_t at = message.find(kDamageIntro);
  if (at == std::string_view::npos) return 0;
  message.remove_prefix(at + kDamageIntro.size());
  std::uint64_t buckets = 0;
  std::from_chars(message.data(), message.data() + message.size(), buckets);
  return buckets;
}

}  // namespace

std::string DamageList(const DamagedRanges& ranges) {
  std::uint64_t count = 0;
  std::string list;
  for (auto next = ranges.begin(); next != ranges.end();) {
    auto [first, last] = *next;
    for (++next; next != ranges.end() && next->first <= last + 1; ++next)
      last = std::max(last, next->second);
    count += last - first + 1;
    if (!list.empty()) list += ',';
    list += first == last ? std::to_string(first) : fmt::format("{}-{}", first, last);
  }
  if (list.size() > kLongestDamageList)
    list = list.substr(0, list.rfind(',', kLongestDamageList)) + " and higher ones";
  return count == 0 ? "" : fmt::format("{}{}): {}", kDamageIntro, count, list);
}

std::string WithLongerDamageList(const std::string& message, std::string_view previous) {
  if (DamageCountIn(previous) <= DamageCountIn(message)) return message;
  return message.substr(0, message.find(kDamageIntro))
      .append(previous.substr(previous.find(kDamageIntro)));
}

}  // namespace etalon::controller
