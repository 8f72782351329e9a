#include "engine/function/pattern.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace etalon::function {
namespace {

// The bytes that '%' followed by `escaped` stands for.
const std::bitset<256>& EscapedSet(char escaped) {
  static const auto kSets = [] {
    using Test = bool (*)(unsigned char);
    const std::pair<char, Test> classes[] = {{'a', absl::ascii_isalpha},
                                             {'c', absl::ascii_iscntrl},
                                             {'d', absl::ascii_isdigit},
                                             {'g', absl::ascii_isgraph},
                                             {'l', absl::ascii_islower},
                                             {'p', absl::ascii_ispunct},
                                             {'s', absl::ascii_isspace},
                                             {'u', absl::ascii_isupper},
                                             {'w', absl::ascii_isalnum},
                                             {'x', absl::ascii_isxdigit},
                                             {'z', [](unsigned char c) { return c == 0; }}};
    std::array<std::bitset<256>, 256> sets;
    for (std::size_t c = 0; c < sets.size(); ++c) sets[c].set(c);
    for (const auto& [letter, test] : classes) {
      for (int c = 0; c < 256; ++c) sets[letter][c] = test(static_cast<unsigned char>(c));
      sets[absl::ascii_toupper(letter)] = ~sets[letter];
    }
    return sets;
  }();
  return kSets[static_cast<unsigned char>(escaped)];
}

}  // namespace

Pattern::Pattern(Budget& budget, std::string_view text) : budget_(budget), rest_(text) {
  budget_.Charge(text.size() + 1);
  items_.reserve(std::min(text.size(), kMaxItems));
  while (!rest_.empty()) {
    if (items_.size() == kMaxItems) Reject(fmt::format("more than {} items", kMaxItems));
    items_.push_back(ParseItem());
  }
  for (const Group& group : groups_) {
    if (!group.last) Reject("a '(' is not closed");
  }
}

Pattern::Item Pattern::ParseItem() {
  if (rest_[0] == '(' || rest_[0] == ')') return ParseParenthesis();
  if (rest_ == "$" && Consume("$")) return {.kind = Kind::kEnd};
  if (Consume("%b")) {
    if (rest_.size() < 2) Reject("'%b' needs two characters");
    const Item item{.kind = Kind::kBalanced, .open = rest_[0], .close = rest_[1]};
    rest_.remove_prefix(2);
    return item;
  }
  if (Consume("%f")) {
    if (!Consume("[")) Reject("'%f' needs a set in brackets");
    return {.kind = Kind::kFrontier, .set = ParseSet()};
  }
  if (rest_.size() >= 2 && rest_[0] == '%' && absl::ascii_isdigit(rest_[1])) {
    const auto group = static_cast<std::uint8_t>(rest_[1] - '1');
    if (group >= groups_.size() || !groups_[group].last) {
      Reject(fmt::format("'%{}' names no finished capture", rest_[1]));
    }
    rest_.remove_prefix(2);
    return {.kind = Kind::kRepeat, .group = group};
  }
  return ParseRepetition();
}

Pattern::Item Pattern::ParseParenthesis() {
  const std::size_t index = items_.size();
  if (Consume("(")) {
    if (groups_.size() == kMaxCaptures) Reject(fmt::format("more than {} captures", kMaxCaptures));
    groups_.push_back({index, Consume(")") ? std::optional(index) : std::nullopt});
  } else {
    rest_.remove_prefix(1);
    const auto open =
        std::find_if(groups_.rbegin(), groups_.rend(), [](const Group& g) { return !g.last; });
    if (open == groups_.rend()) Reject("a ')' has no '('");
    open->last = index;
  }
  return {.kind = Kind::kBoundary};
}

Pattern::Item Pattern::ParseRepetition() {
  Item item;
  if (Consume("[")) {
    item.set = ParseSet();
  } else if (Consume(".")) {
    item.set.set();
  } else {
    if (!Consume("%")) {
      item.set.set(static_cast<unsigned char>(rest_[0]));
    } else if (rest_.empty()) {
      Reject("it ends with '%'");
    } else {
      item.set = EscapedSet(rest_[0]);
    }
    rest_.remove_prefix(1);
  }
  item.kind = Consume("?")   ? Kind::kOptional
              : Consume("*") ? Kind::kAny
              : Consume("+") ? Kind::kSome
              : Consume("-") ? Kind::kFewest
                             : Kind::kOne;
  return item;
}

Pattern::ByteSet Pattern::ParseSet() {
  const bool complement = Consume("^");
  // The first character is a member even if it is ']'.
  std::size_t size = 0;
  while (size < rest_.size() && (size == 0 || rest_[size] != ']'))
    size += rest_[size] == '%' ? 2 : 1;
  if (size >= rest_.size()) Reject("a '[' is not closed");

  ByteSet set;
  for (std::size_t i = 0; i < size; ++i) {
    if (rest_[i] == '%') {
      set |= EscapedSet(rest_[++i]);
      continue;
    }
    const auto low = static_cast<unsigned char>(rest_[i]);
    if (i + 2 < size && rest_[i + 1] == '-') i += 2;
    const auto high = static_cast<unsigned char>(rest_[i]);
    if (low <= high) set |= (ByteSet().set() >> (255 - (high - low))) << low;
  }
  rest_.remove_prefix(size + 1);
  return complement ? ~set : set;
}

bool Pattern::Consume(std::string_view prefix) {
  if (!rest_.starts_with(prefix)) return false;
  rest_.remove_prefix(prefix.size());
  return true;
}

void Pattern::Reject(std::string_view cause) const {
  Raise(budget_.lua(), fmt::format("malformed pattern: {}", cause));
}

std::optional<std::size_t> Pattern::MatchAt(std::string_view subject, std::size_t start) {
  std::size_t position = start;
  for (std::size_t index = 0; index < items_.size(); ++index) {
    budget_.Charge(1);
    items_[index].begin = items_[index].end = position;
    for (bool matched = Enter(items_[index], subject); !matched;
         matched = Retry(items_[index], subject)) {
      if (index == 0) return std::nullopt;
      --index;
    }
    position = items_[index].end;
  }
  return position;
}

Pattern::Capture Pattern::capture(std::size_t number) const {
  const Group& group = groups_[number];
  return {items_[group.first].begin, items_[*group.last].begin, group.first == *group.last};
}

bool Pattern::Enter(Item& item, std::string_view subject) {
  const std::string_view ahead = subject.substr(item.begin);
  switch (item.kind) {
    case Kind::kOne:
    case Kind::kOptional:
      if (!ahead.empty() && item.Has(ahead[0])) ++item.end;
      return item.end > item.begin || item.kind == Kind::kOptional;
    case Kind::kAny:
    case Kind::kSome:
      while (item.end < subject.size() && item.Has(subject[item.end])) ++item.end;
      budget_.Charge((item.end - item.begin) / kScannedBytesPerStep);
      return item.end > item.begin || item.kind == Kind::kAny;
    case Kind::kFewest:
    case Kind::kBoundary:
      return true;
    case Kind::kBalanced:
      return EnterBalanced(item, subject);
    case Kind::kFrontier:
      return !item.Has(item.begin > 0 ? subject[item.begin - 1] : '\0') &&
             item.Has(ahead.empty() ? '\0' : ahead[0]);
    case Kind::kRepeat: {
      const Capture earlier = capture(item.group);
      const std::string_view text = subject.substr(earlier.begin, earlier.end - earlier.begin);
      budget_.Charge(text.size() / kCopiedBytesPerStep);
      item.end += text.size();
      return !earlier.is_position && ahead.starts_with(text);
    }
    case Kind::kEnd:
      return ahead.empty();
  }
  return false;
}

bool Pattern::EnterBalanced(Item& item, std::string_view subject) {
  if (item.begin == subject.size() || subject[item.begin] != item.open) return false;
  std::size_t depth = 1;
  for (++item.end; depth > 0 && item.end < subject.size(); ++item.end) {
    if (subject[item.end] == item.close) {
      --depth;
    } else if (subject[item.end] == item.open) {
      ++depth;
    }
  }
  budget_.Charge((item.end - item.begin) / kScannedBytesPerStep);
  return depth == 0;
}

bool Pattern::Retry(Item& item, std::string_view subject) {
  switch (item.kind) {
    case Kind::kOptional:
    case Kind::kAny:
    case Kind::kSome:
      if (item.end - item.begin == (item.kind == Kind::kSome ? 1U : 0U)) return false;
      --item.end;
      return true;
    case Kind::kFewest:
      if (item.end == subject.size() || !item.Has(subject[item.end])) return false;
      ++item.end;
      return true;
    default:
      return false;
  }
}

}  // namespace etalon::function
