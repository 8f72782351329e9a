// Reads the arguments of a put without copying them. A leader reads each put twice, and the
// generated parser would take a large share of its time.
#pragma once

#include <optional>
#include <string_view>

namespace etalon::bucket {

struct PutView {
  std::string_view space;
  std::string_view key;
  std::string_view value;
};

// Returns views into a serialized v1::PutArgs. Null means that the encoding is invalid or unusual,
// or the space's name is not ASCII. The generated parser must then decide.
std::optional<PutView> ViewPut(std::string_view args);

}  // namespace etalon::bucket
