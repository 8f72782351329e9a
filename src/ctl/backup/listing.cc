#include "ctl/backup/listing.h"

#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "common/text/utf8.h"
#include "common/zoned_time/zoned_time.h"

namespace etalon::ctl {
namespace {

Cell UntrustedCell(const std::string& text) {
  constexpr std::size_t kMaxBytes = 300;
  return {text::Printable(text, kMaxBytes), text};
}

Cell ShardByCell(const v1::ShardBy& shard_by) {
  const std::string type = backup::SpecName(shard_by.type());
  const std::string hash = backup::SpecName(shard_by.hash());
  return {fmt::format("{},{},{}", UntrustedCell(shard_by.field()).text, type, hash),
          {{"field", shard_by.field()}, {"type", type}, {"hash", hash}}};
}

Cell TookCell(const backup::Manifest& manifest) {
  const auto millis = static_cast<std::uint64_t>(manifest.finished_millis) -
                      static_cast<std::uint64_t>(manifest.started_millis);
  if (manifest.finished_millis < manifest.started_millis) return Unknown();
  return {HumanMillis(millis), millis};
}

Cell GapsCell(const backup::Gaps& gaps) {
  if (!gaps.partial()) return None();
  nlohmann::json value = {{"level", gaps.level},
                          {"missing", backup::FormatRanges(gaps.missing)},
                          {"uncomparedShards", gaps.uncompared_shards}};
  if (!gaps.damaged.empty()) {
    value["damaged"] = backup::FormatRanges({gaps.damaged.begin(), gaps.damaged.end()});
  }
  if (!gaps.incomplete.empty()) value["incomplete"] = backup::FormatRanges(gaps.incomplete);
  if (!gaps.outdated.empty()) value["outdated"] = gaps.outdated;
  return {std::to_string(gaps.missing.size()), std::move(value)};
}

Cell VerifiedCell(const backup::BackupState& state) {
  if (state.verified_millis == 0) return None();
  return {absl::FormatTime("%Y%m%d-%H%M%S", absl::FromUnixMillis(state.verified_millis),
                           absl::UTCTimeZone()),
          state.verified_millis};
}

Cell HealthCell(const backup::BackupState& state) {
  if (state.damaged) return "damaged";
  return state.good() ? "good" : "unverified";
}

Cell HoldCell(const backup::BackupState& state) {
  if (state.held) return "held";
  return state.in_use ? Cell("in-use") : None();
}

}  // namespace

nlohmann::json WithGaps(nlohmann::json result, const backup::Gaps& gaps) {
  result["partial"] = gaps.partial();
  if (!gaps.partial()) return result;
  result["missingBuckets"] = gaps.missing.size();
  if (!gaps.damaged.empty()) result["damagedBuckets"] = gaps.damaged.size();
  if (!gaps.incomplete.empty()) result["incompleteBuckets"] = gaps.incomplete.size();
  result["gaps"] = GapsCell(gaps).value;
  return result;
}

nlohmann::json BackupSummary(const backup::Manifest& manifest) {
  return WithGaps({{"id", manifest.id},
                   {"collection", ToHex(manifest.collection.value())},
                   {"records", manifest.records},
                   {"bytes", manifest.bytes},
                   {"storedBytes", manifest.stored_bytes},
                   {"uploadedBytes", manifest.uploaded_bytes},
                   {"startedMillis", manifest.started_millis},
                   {"finishedMillis", manifest.finished_millis},
                   {"base", manifest.cuts.has_value()}},
                  manifest.gaps);
}

Table BackupTable(const std::vector<backup::ListedBackup>& backups) {
  const std::vector<Column> columns = {"ID",
                                       "COLLECTION",
                                       "NAME",
                                       "LABEL",
                                       "RECORDS",
                                       {"SIZE", "bytes"},
                                       {"STORED", "storedBytes"},
                                       {"UPLOADED", "uploadedBytes"},
                                       {"TOOK", "tookMillis"},
                                       {"BUCKETS", "bucketCount"},
                                       {"SHARD-BY", "shardBy"},
                                       "PARTIAL",
                                       {"MISSING", "gaps"},
                                       "FORMAT",
                                       "HEALTH",
                                       {"VERIFIED", "verifiedMillis"},
                                       "HOLD",
                                       "BASE",
                                       "ERROR"};
  Table table(columns);
  for (const backup::ListedBackup& listed : backups) {
    std::vector<Cell> row = {listed.id, ToHex(listed.collection.value())};
    if (listed.manifest.ok()) {
      const backup::Manifest& m = *listed.manifest;
      row.insert(row.end(), {UntrustedCell(m.collection_name), UntrustedCell(m.label), m.records,
                             Bytes(m.bytes), Bytes(m.stored_bytes), Bytes(m.uploaded_bytes),
                             TookCell(m), m.bucket_count, ShardByCell(m.shard_by),
                             YesNo(m.gaps.partial()), GapsCell(m.gaps), backup::FormatOf(m)});
    }
    const std::vector<Cell> last = {
        HealthCell(listed.state), VerifiedCell(listed.state), HoldCell(listed.state),
        listed.manifest.ok() ? YesNo(listed.manifest->cuts.has_value()) : Unknown(),
        listed.manifest.ok() ? None() : UntrustedCell(listed.manifest.status().message())};
    row.resize(columns.size() - last.size(), Unknown());
    row.insert(row.end(), last.begin(), last.end());
    table.Row(std::move(row));
  }
  return table;
}

std::string ArchivesText(const std::vector<backup::ArchiveSummary>& archives) {
  Table windows({"COLLECTION", "NAME", "RECOVERABLE-FROM", "RECOVERABLE-TO", "OLDEST-BASE"});
  Table points({"COLLECTION", "NAME", "POINT", "CREATED", "RESTORABLE"});
  for (const backup::ArchiveSummary& archive : archives) {
    const Cell id = ToHex(archive.collection.value());
    const Cell name = UntrustedCell(archive.collection_name);
    for (const backup::RecoveryWindow& window : archive.windows) {
      windows.Row({id, name, FormatUtcTime(window.first_millis), FormatUtcTime(window.last_millis),
                   window.base});
    }
    if (archive.windows.empty()) windows.Row({id, name, None(), None(), None()});
    for (const backup::ListedPoint& point : archive.points) {
      points.Row({id, name, UntrustedCell(point.name), FormatUtcTime(point.created_millis),
                  YesNo(point.restorable)});
    }
  }
  const bool has_points =
      std::ranges::any_of(archives, [](const auto& archive) { return !archive.points.empty(); });
  return windows.Text() + (has_points ? "\n" + points.Text() : "");
}

nlohmann::json ArchivesJson(const std::vector<backup::ArchiveSummary>& archives) {
  nlohmann::json all = nlohmann::json::array();
  for (const backup::ArchiveSummary& archive : archives) {
    nlohmann::json windows = nlohmann::json::array();
    for (const backup::RecoveryWindow& window : archive.windows) {
      windows.push_back({{"firstMillis", window.first_millis},
                         {"lastMillis", window.last_millis},
                         {"base", window.base}});
    }
    nlohmann::json points = nlohmann::json::array();
    for (const backup::ListedPoint& point : archive.points) {
      points.push_back({{"name", point.name},
                        {"createdMillis", point.created_millis},
                        {"restorable", point.restorable}});
    }
    all.push_back({{"collection", ToHex(archive.collection.value())},
                   {"deployment", ToHex(archive.deployment)},
                   {"name", archive.collection_name},
                   {"windows", std::move(windows)},
                   {"points", std::move(points)},
                   {"sealedMillis", archive.sealed_millis},
                   {"seals", archive.seals},
                   {"segments", archive.segments},
                   {"storedBytes", archive.stored_bytes},
                   {"damagedFiles", archive.damaged_files}});
  }
  return all;
}

}  // namespace etalon::ctl
