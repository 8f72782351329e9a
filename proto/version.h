// The version of this build, as programs report it.
#pragma once

#include <string>
#include <string_view>

namespace etalon {

// What `program --version` prints: "etalon-storage 0.2.0 (data formats 1 to 3)".
std::string VersionLine(std::string_view program);

}  // namespace etalon
