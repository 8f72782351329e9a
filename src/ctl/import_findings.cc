#include "ctl/import_findings.h"

#include <fmt/format.h>

#include "common/text/utf8.h"
#include "ctl/files/expiry.h"
#include "ctl/output.h"

namespace etalon::ctl {

void ImportFindings::Add(const Record& record, std::uint64_t line, std::uint64_t now_millis) {
  if (repeated_.Add(record) && first_repeat_.empty()) {
    first_repeat_ = fmt::format("'{}' in line {}", text::Printable(record.key), line);
  }
  if (!record.expires_at_millis) return;
  ++with_expiry_;
  if (*record.expires_at_millis != kNeverExpires && *record.expires_at_millis <= now_millis)
    ++expired_;
}

std::vector<std::string> ImportFindings::Warnings() const {
  std::vector<std::string> warnings;
  if (repeated_.count() != 0) {
    warnings.push_back(
        fmt::format("{}{} repeated an earlier key, such as {}; the {} line of a key wins",
                    repeated_.exact() ? "" : "about ", Count(repeated_.count(), "record"),
                    first_repeat_, options_.first_wins ? "first" : "last"));
  }
  if (expired_ != 0) {
    warnings.push_back(Count(expired_, "record") + " had already expired, and will be absent");
  }
  if (options_.with_ttl && with_expiry_ != 0) {
    warnings.push_back("--ttl does not apply to " + Count(with_expiry_, "record") +
                       " whose expiry the file gives; --drop-expiry ignores that of envelopes");
  }
  return warnings;
}

void ImportFindings::AddCounts(nlohmann::json* result) const {
  if (repeated_.count() != 0) (*result)["repeated"] = repeated_.count();
  if (expired_ != 0) (*result)["expired"] = expired_;
}

}  // namespace etalon::ctl
