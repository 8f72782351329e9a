#include "common/termination.h"

#include <fmt/format.h>

#include "common/exit_codes.h"

namespace etalon {
namespace {

// Version 0.1.0 has no REASON field. This is how its line begins for a foreign directory.
constexpr std::string_view kReleasedForeignLine = "etalon-storage: this data directory belongs to ";

std::string TerminationPrefix(Reason reason) {
  if (reason == Reason::kNone) return "etalon-storage: ";
  return fmt::format("etalon-storage: {}: ", ReasonName(reason));
}

}  // namespace

std::string TerminationLine(const Status& status) {
  std::string line = TerminationPrefix(status.reason()) + status.message();
  if (status.reason() == Reason::kCorrupt)
    line += "; the data directory must be replaced, but keep it unless another replica is intact";
  return line;
}

bool EndedWithForeignDisk(int exit_code, std::string_view output) {
  if (exit_code != kExitRefused) return false;
  while (output.ends_with('\n')) output.remove_suffix(1);
  const std::string_view line = output.substr(output.rfind('\n') + 1);  // npos + 1 is 0
  return line.starts_with(TerminationPrefix(Reason::kForeignDisk)) ||
         line.starts_with(kReleasedForeignLine);
}

}  // namespace etalon
