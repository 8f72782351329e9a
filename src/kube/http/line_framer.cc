#include "kube/http/line_framer.h"

#include <utility>

namespace etalon::kube {

bool LineFramer::Feed(std::string_view bytes, std::deque<std::string>& lines) {
  while (!bytes.empty()) {
    const std::size_t end = bytes.find('\n');
    const std::string_view part = bytes.substr(0, end);
    if (part.size() > max_line_ - begun_.size()) return false;
    begun_ += part;
    if (end == std::string_view::npos) return true;
    lines.push_back(std::exchange(begun_, {}));
    bytes.remove_prefix(end + 1);
  }
  return true;
}

}  // namespace etalon::kube
