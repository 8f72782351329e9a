#include "ctl/backup/past_state.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <vector>

#include "backup/archive/windows.h"
#include "common/text/utf8.h"
#include "common/zoned_time/zoned_time.h"

namespace etalon::ctl {
namespace {

constexpr std::size_t kMaxQuotedBytes = 100;

// Returns a sentence about the newest windows, or "" if there is none.
Result<std::string> DescribeWindows(backup::ObjectStore& store, backup::Runtime& runtime,
                                    const std::string& source) {
  constexpr std::size_t kMaxWindows = 4;
  ETALON_ASSIGN_OR_RETURN(const auto backups, backup::ListBackups(store, source));
  ETALON_ASSIGN_OR_RETURN(
      const auto archives,
      backup::SummarizeArchives(store, runtime, backups, backup::SegmentCheck::kSizes));
  std::vector<std::string> spans;
  for (const backup::ArchiveSummary& archive : archives) {
    for (const backup::RecoveryWindow& window : archive.windows) {
      spans.push_back(fmt::format("from {} to {}", FormatUtcTime(window.first_millis),
                                  FormatUtcTime(window.last_millis)));
    }
  }
  if (spans.empty()) return std::string();
  std::ranges::sort(spans);
  if (spans.size() > kMaxWindows) spans.erase(spans.begin(), spans.end() - kMaxWindows);
  return fmt::format(". Times can be restored {}", fmt::join(spans, ", and "));
}

}  // namespace

Result<backup::Selector> SelectState(backup::Selector selector, const StateFlags& flags,
                                     backup::ObjectStore& store, backup::Runtime& runtime) {
  using Kind = backup::RecoveryTarget::Kind;
  if (!flags.point.empty()) selector.target = {.kind = Kind::kPoint, .point = flags.point};
  if (flags.time.empty()) return selector;
  if (absl::AsciiStrToLower(absl::StripAsciiWhitespace(flags.time)) == "latest") {
    selector.target = {.kind = Kind::kLatest};
    return selector;
  }
  const Result<std::int64_t> millis = ParseZonedTime(flags.time);
  if (!millis.ok()) {
    const Result<std::string> windows = DescribeWindows(store, runtime, selector.source);
    return InvalidArgument(fmt::format("--time '{}': {}{}",
                                       text::Printable(flags.time, kMaxQuotedBytes),
                                       millis.status().message(), windows.ok() ? *windows : ""));
  }
  selector.target = {.kind = Kind::kTime, .unix_millis = *millis};
  return selector;
}

void DescribeState(const backup::ReplayPlan* replay, std::string* text, nlohmann::json* result) {
  if (replay == nullptr) return;
  const std::string state = text::Printable(replay->description, 2 * kMaxQuotedBytes);
  (*result)["state"] = state;
  (*result)["reachedMillis"] = replay->reached_millis;
  (*result)["behind"] = replay->behind;
  *text += "\nArchived changes were applied up to " + state + ".";
  for (const auto& [shard, millis] : replay->reached_millis) {
    const bool behind = std::ranges::find(replay->behind, shard) != replay->behind.end();
    *text += fmt::format("\n  {} {}reached {}", text::Printable(shard, kMaxQuotedBytes),
                         behind ? "was behind, and " : "",
                         millis == 0 ? "an unknown time" : FormatUtcTime(millis));
  }
}

}  // namespace etalon::ctl
