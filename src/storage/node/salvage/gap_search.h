// Finds a way across keys at which no member can continue, although some member can read each of
// them. One member may be unable to step from its last good record into its bad block, while the
// other's bad block ends just after that record. Reads that end in between succeed. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace etalon::storage {

// A short key strictly between the two, near their middle. Nullopt if there is none.
std::optional<std::string> KeyBetween(std::string_view low, std::string_view high);

class GapSearch {
 public:
  // No member could read from `cursor` to `failed_end`, which is empty if the read had no end.
  // Returns the end to try next, or nullopt if the search is over.
  std::optional<std::string> NextEnd(const std::string& cursor, const std::string& failed_end);

 private:
  std::string limit_ = "\xff";  // The lowest end that has failed.
  int probes_ = 0;
};

}  // namespace etalon::storage
