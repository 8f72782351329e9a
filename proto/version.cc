#include "proto/version.h"

#include "proto/format.h"

namespace etalon {

std::string VersionLine(std::string_view program) {
  return std::string(program) + " " ETALON_VERSION " (data formats " +
         std::to_string(kFirstFormat) + " to " + std::to_string(kMaxFormat) + ")";
}

}  // namespace etalon
