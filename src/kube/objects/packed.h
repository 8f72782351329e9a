// A text that is kept for long and seldom read: specs, statuses and records of all collections are
// in memory, and are mostly the same names again and again.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace etalon::kube {

class Packed {
 public:
  Packed() = default;
  explicit Packed(std::string_view text);

  std::string Text() const;
  // Equal texts are packed alike.
  bool operator==(const Packed&) const = default;

 private:
  std::string bytes_;     // the text itself if that is no longer, else compressed by zlib
  std::size_t size_ = 0;  // of the text
};

}  // namespace etalon::kube
