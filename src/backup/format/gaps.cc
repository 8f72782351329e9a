#include "backup/format/gaps.h"

#include <charconv>
#include <cstddef>
#include <system_error>

namespace etalon::backup {
namespace {

bool ConsumeNumber(std::string_view* text, std::uint32_t* number) {
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), *number);
  text->remove_prefix(static_cast<std::size_t>(end - text->data()));
  return error == std::errc();
}

bool ConsumeCharacter(std::string_view* text, char wanted) {
  if (!text->starts_with(wanted)) return false;
  text->remove_prefix(1);
  return true;
}

}  // namespace

void Gaps::AddDamaged(std::uint32_t first, std::uint32_t last) {
  for (std::uint32_t bucket = first; bucket <= last; ++bucket) damaged.insert(bucket);
}

std::string FormatRanges(const std::vector<std::uint32_t>& numbers) {
  std::string text;
  for (std::size_t first = 0, last = 0; first < numbers.size(); first = ++last) {
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1) ++last;
    text.append(first == 0 ? "" : ",").append(std::to_string(numbers[first]));
    if (last > first) text.append("-").append(std::to_string(numbers[last]));
  }
  return text;
}

std::optional<std::vector<std::uint32_t>> ParseRanges(std::string_view text, std::uint32_t limit) {
  std::vector<std::uint32_t> numbers;
  while (!text.empty()) {
    if (!numbers.empty() && !ConsumeCharacter(&text, ',')) return std::nullopt;
    std::uint32_t first = 0;
    if (!ConsumeNumber(&text, &first)) return std::nullopt;
    std::uint32_t last = first;
    if (ConsumeCharacter(&text, '-') && !ConsumeNumber(&text, &last)) return std::nullopt;
    if (last < first || last >= limit) return std::nullopt;
    if (!numbers.empty() && first <= numbers.back()) return std::nullopt;
    for (std::uint32_t number = first; number <= last; ++number) numbers.push_back(number);
  }
  return numbers;
}

std::string DescribeGaps(const Gaps& gaps, bool abbreviate) {
  const auto shown = [abbreviate](const std::string& list) {
    constexpr std::size_t kMaxBytes = 200;
    const std::size_t comma = list.find(',', kMaxBytes);
    return abbreviate && comma != std::string::npos ? list.substr(0, comma) + ",..." : list;
  };
  const std::string level = gaps.level == 0 ? "" : " at level " + std::to_string(gaps.level);
  std::string text;
  if (!gaps.missing.empty()) {
    text = std::to_string(gaps.missing.size()) +
           (gaps.missing.size() == 1 ? " bucket is" : " buckets are") + " missing (" +
           shown(FormatRanges(gaps.missing)) + level + ")";
  }
  if (!gaps.incomplete.empty()) {
    text += (text.empty() ? "" : "; ") + std::to_string(gaps.incomplete.size()) +
            (gaps.incomplete.size() == 1 ? " bucket is" : " buckets are") + " incomplete (" +
            shown(FormatRanges(gaps.incomplete)) + level + ")";
  }
  if (!gaps.outdated.empty()) {
    text.append(text.empty() ? "" : "; ").append("it may lack acknowledged writes, because ");
    text.append(gaps.outdated);
  }
  if (!gaps.damaged.empty()) {
    text += (text.empty() ? "" : "; ") + std::to_string(gaps.damaged.size()) +
            (gaps.damaged.size() == 1 ? " bucket lacks" : " buckets lack") +
            " the records of damaged files (" +
            shown(FormatRanges({gaps.damaged.begin(), gaps.damaged.end()})) + ")";
  }
  if (gaps.uncompared_shards.empty()) return text;
  std::string names;
  for (const std::string& name : gaps.uncompared_shards) {
    names.append(names.empty() ? "" : ", ").append(name);
  }
  return text + (text.empty() ? "" : "; ") + shown(names) +
         " could not be checked for newer copies of the buckets that were read";
}

}  // namespace etalon::backup
