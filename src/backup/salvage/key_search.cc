#include "backup/salvage/key_search.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

namespace etalon::backup {
namespace {

// The search treats keys as big-endian numbers of one width.
constexpr std::size_t kMinSearchWidth = 64;
constexpr std::size_t kMaxSearchWidth = 256;

std::string WithWidth(std::string key, std::size_t width) {
  key.resize(width, '\0');
  return key;
}

unsigned ByteAt(const std::string& key, std::size_t i) {
  return static_cast<unsigned char>(key[i]);
}

// Adds one at the bit `bit`, counted from the left. Returns nothing after an overflow.
std::optional<std::string> AddAtBit(std::string key, std::size_t bit) {
  unsigned carry = 0x80U >> (bit % 8);
  for (std::size_t i = bit / 8 + 1; i-- > 0 && carry != 0; carry >>= 8U) {
    carry += ByteAt(key, i);
    key[i] = static_cast<char>(carry & 0xffU);
  }
  return carry == 0 ? std::optional(std::move(key)) : std::nullopt;
}

// Rounds down.
std::string MiddleKey(const std::string& low, const std::string& high) {
  std::string middle = low;
  unsigned carry = 0;
  for (std::size_t i = low.size(); i-- > 0; carry >>= 8U) {
    carry += ByteAt(low, i) + ByteAt(high, i);
    middle[i] = static_cast<char>(carry & 0xffU);
  }
  for (std::size_t i = 0; i < middle.size(); ++i) {
    const unsigned value = carry << 8U | ByteAt(middle, i);
    middle[i] = static_cast<char>(value >> 1U);
    carry = value & 1U;
  }
  return middle;
}

std::string Inverted(std::string key) {
  for (char& byte : key) byte = static_cast<char>(~byte);
  return key;
}

// Narrows [low, high] until no key of their width lies between them. A read can start at `high`.
Status Bisect(const KeyProbe& probe, std::string* low, std::string* high) {
  for (;;) {
    std::string key = MiddleKey(*low, WithWidth(*high, low->size()));
    if (key <= *low) return OkStatus();
    ETALON_ASSIGN_OR_RETURN(const bool readable, probe(key));
    *(readable ? high : low) = std::move(key);
  }
}

// Steps down from `high` in growing steps. Returns an empty key if it finds none above `low`.
Result<std::string> ReadableKeyBelow(const KeyProbe& probe, const std::string& low,
                                     const std::string& high) {
  constexpr std::size_t kBitsPerStep = 4;
  for (std::size_t bits = 8 * high.size(); bits > 0; bits -= kBitsPerStep) {
    const std::optional<std::string> inverted = AddAtBit(Inverted(high), bits - 1);
    if (!inverted || Inverted(*inverted) <= low) break;
    ETALON_ASSIGN_OR_RETURN(const bool readable, probe(Inverted(*inverted)));
    if (readable) return Inverted(*inverted);
  }
  return std::string();
}

}  // namespace

Result<std::string> FindReadableKey(const std::string& bad, const std::string& end,
                                    const KeyProbe& probe) {
  const std::size_t width = std::clamp(2 * bad.size(), kMinSearchWidth, kMaxSearchWidth);
  const std::string start = WithWidth(bad, width);
  std::string low = start;
  std::string found = end;
  // Growing steps come first, because a bisection of the whole range could end up at the far side
  // of another damaged block.
  for (std::size_t bit = 8 * std::min(bad.size(), width); bit-- > 0;) {
    std::optional<std::string> key = AddAtBit(start, bit);
    if (!key || *key >= end) break;
    ETALON_ASSIGN_OR_RETURN(const bool readable, probe(*key));
    (readable ? found : low) = *std::move(key);
    if (readable) break;
  }
  // Keys are not spread evenly, so that can still happen, and a search from the far side checks it.
  for (;; low = start) {
    ETALON_RETURN_IF_ERROR(Bisect(probe, &low, &found));
    ETALON_ASSIGN_OR_RETURN(std::string earlier, ReadableKeyBelow(probe, start, low));
    if (earlier.empty()) return found;
    found = std::move(earlier);
  }
}

}  // namespace etalon::backup
