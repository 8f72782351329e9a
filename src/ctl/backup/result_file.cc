#include "ctl/backup/result_file.h"

#include <cerrno>
#include <fstream>
#include <nlohmann/json.hpp>

#include "common/text/utf8.h"
#include "env/posix/errno_status.h"

namespace etalon::ctl {

std::string ResultFileText(nlohmann::json result) {
  constexpr std::size_t kLimit = 2048;
  for (const char* unbounded : {"gaps", "reachedMillis", "behind"}) result.erase(unbounded);
  const char* key = result.contains("error") ? "error" : "warning";
  const std::string message = result.value(key, "");
  // Escaping makes the text longer by a factor that depends on its content.
  for (std::size_t kept = kLimit;; kept = kept * 3 / 4) {
    if (!message.empty()) result[key] = text::Printable(message, kept);
    std::string line = result.dump() + "\n";
    if (line.size() < kLimit || kept == 0) return line;
  }
}

Status WriteResultFile(const std::string& path, const std::string& text) {
  std::ofstream out(path, std::ios::binary | std::ios::trunc);
  if (out << text << std::flush) return OkStatus();
  const int error = errno;
  return InvalidArgument(ErrnoStatus(error, "cannot write the result file " + path).message());
}

}  // namespace etalon::ctl
