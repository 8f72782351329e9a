#include "ctl/recovery/repair_output.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "ctl/output.h"

namespace etalon::ctl {
namespace {

Table UnresolvedTable(const Target& target, const repair::Report& report) {
  Table table({"BUCKET", "LEVEL", "SHARD", "STATUS", "REASON"});
  for (const repair::Unresolved& copy : report.unresolved) {
    table.Row({copy.bucket.number, std::uint32_t{copy.bucket.level},
               target.NameOf(copy.shard.value()), v1::BucketStatus_Name(copy.status).substr(7),
               copy.reason});
  }
  return table;
}

// Formats ascending numbers like "0-4, 7".
std::string NumberRanges(const std::vector<std::uint32_t>& numbers) {
  std::string out;
  for (std::size_t first = 0, last = 0; first < numbers.size(); first = ++last) {
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1) ++last;
    out += fmt::format("{}{}", out.empty() ? "" : ", ", numbers[first]);
    if (last != first) out += fmt::format("-{}", numbers[last]);
  }
  return out;
}

}  // namespace

std::string RepairText(const Target& target, const repair::Report& report) {
  std::string out =
      fmt::format("Deleted {}, activated {} and created {} empty.",
                  Count(report.deleted, "stale bucket"), report.activated, report.created);
  if (!report.unresolved.empty()) {
    out += "\n" + UnresolvedTable(target, report).Text() +
           "Resolve these copies with 'etalonctl release N|all SHARD --to active|garbage'.";
  }
  if (!report.ownerless.empty()) {
    out += fmt::format(
        "\nUnavailable buckets{}, which no shard has: {}\n"
        "To load them from a backup, run 'etalonctl refill LOCATION'.\n"
        "To create them empty, run 'etalonctl repair --create-empty --yes-lose-data'. Retention "
        "may then delete the last backup that has them, unless you run 'etalonctl backup hold'.",
        report.level == 0 ? std::string() : fmt::format(" at level {}", report.level),
        NumberRanges(report.ownerless));
  }
  return out;
}

nlohmann::json RepairJson(const Target& target, const repair::Report& report) {
  return {{"deleted", report.deleted}, {"activated", report.activated},
          {"created", report.created}, {"unresolved", UnresolvedTable(target, report).Json()},
          {"level", report.level},     {"ownerless", report.ownerless}};
}

}  // namespace etalon::ctl
