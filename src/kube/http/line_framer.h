#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

namespace etalon::kube {

// Bytes in, as they come from the network; whole lines out, without their ends.
class LineFramer {
 public:
  explicit LineFramer(std::size_t max_line) : max_line_(max_line) {}

  // Appends the lines that are complete now. False when a line is longer than allowed: what was
  // before it has been appended, and the framer is of no use any more.
  [[nodiscard]] bool Feed(std::string_view bytes, std::deque<std::string>& lines);

 private:
  const std::size_t max_line_;
  std::string begun_;  // a line whose end has not come yet
};

}  // namespace etalon::kube
