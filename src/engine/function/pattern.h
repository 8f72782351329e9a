// Lua's patterns (reference manual, section 6.4.1), matched within a budget. Lua's own matcher
// cannot be interrupted, and a short pattern can keep it busy for years.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/function/budget.h"

namespace etalon::function {

// A pattern has no alternatives and no repeated groups, so it compiles to a flat list of items.
// Each item remembers the range it matched, and that is all the state backtracking needs.
class Pattern {
 public:
  static constexpr std::size_t kMaxItems = 1024;
  static constexpr std::size_t kMaxCaptures = 32;

  struct Capture {
    std::size_t begin = 0;
    std::size_t end = 0;
    bool is_position = false;  // Written as "()".
  };

  // Raises a Lua error if `text` is malformed. It must outlive the pattern. A leading '^' is an
  // ordinary character here: anchoring is up to the caller.
  Pattern(Budget& budget, std::string_view text);

  // The end of the match that begins exactly at `start`, which is at most subject.size().
  std::optional<std::size_t> MatchAt(std::string_view subject, std::size_t start);

  std::size_t capture_count() const { return groups_.size(); }
  // Of the last match, counted from 0.
  Capture capture(std::size_t number) const;

 private:
  using ByteSet = std::bitset<256>;
  enum class Kind : std::uint8_t {
    kOne,
    kOptional,  // ?
    kAny,       // *
    kSome,      // +
    kFewest,    // -
    kBoundary,  // A parenthesis.
    kBalanced,  // %b
    kFrontier,  // %f
    kRepeat,    // %1 to %9
    kEnd,       // $
  };
  struct Item {
    Kind kind = Kind::kOne;
    char open = 0;           // Of kBalanced.
    char close = 0;          // Of kBalanced.
    std::uint8_t group = 0;  // Of kRepeat.
    ByteSet set = {};
    std::size_t begin = 0;
    std::size_t end = 0;

    bool Has(char c) const { return set[static_cast<unsigned char>(c)]; }
  };
  // The indexes of a capture's parentheses in items_. They are equal for a position capture.
  struct Group {
    std::size_t first = 0;
    std::optional<std::size_t> last;
  };

  // Each of these consumes what it parses from rest_.
  Item ParseItem();
  Item ParseParenthesis();
  Item ParseRepetition();
  ByteSet ParseSet();
  bool Consume(std::string_view prefix);
  [[noreturn]] void Reject(std::string_view cause) const;

  // Sets item.end to the item's preferred match at item.begin, if it has one.
  bool Enter(Item& item, std::string_view subject);
  bool EnterBalanced(Item& item, std::string_view subject);
  // Moves item.end to the item's next alternative, if it has one.
  static bool Retry(Item& item, std::string_view subject);

  Budget& budget_;
  std::string_view rest_;
  std::vector<Item> items_;
  std::vector<Group> groups_;
};

}  // namespace etalon::function
