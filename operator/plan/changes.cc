#include "operator/plan/changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "proto/archiver.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

constexpr std::uint64_t kMinuteSeconds = 60;
constexpr std::uint64_t kHourSeconds = 3600;

// Each change of a reported time is a write to the API server.
std::uint64_t PrecisionSeconds(std::uint64_t seconds) {
  if (seconds <= 10 * kMinuteSeconds) return kMinuteSeconds;
  return seconds <= 2 * kHourSeconds ? 10 * kMinuteSeconds : kHourSeconds;
}

std::uint64_t CoarseFloor(std::uint64_t millis) {
  const std::uint64_t seconds = millis / 1000;
  return seconds - seconds % PrecisionSeconds(seconds);
}

std::uint64_t CoarseCeiling(std::uint64_t millis) {
  const std::uint64_t seconds = std::max<std::uint64_t>(1, (millis + 999) / 1000);
  const std::uint64_t step = PrecisionSeconds(seconds);
  return (seconds + step - 1) / step * step;
}

v1::ChangeFeed WithSpec(v1::ChangeFeed feed, const CollectionSpec& collection) {
  const ChangesSpec& spec = *collection.changes;
  feed.set_retention_seconds(spec.retention_seconds);
  feed.set_max_bytes(spec.max_bytes);
  feed.mutable_consumers()->Assign(spec.consumers.begin(), spec.consumers.end());
  if (collection.backup && collection.backup->continuous) feed.add_consumers(kArchiverConsumer);
  feed.set_retired_seconds(spec.retired_seconds);
  return feed;
}

bool NeedsShard(const v1::JournalInfo& journal) {
  return journal.keep_millis() > 0 || !journal.awaited().empty();
}

KeptShardReport ReportKept(const std::string& name, const v1::JournalInfo& journal) {
  const std::uint64_t await_millis = journal.awaited().empty() ? 0 : journal.await_millis();
  return {name,
          {journal.awaited().begin(), journal.awaited().end()},
          CoarseCeiling(std::max(journal.keep_millis(), await_millis))};
}

std::string DescribeKept(const KeptShardReport& shard) {
  const std::uint64_t seconds = shard.remaining_seconds;
  return fmt::format(
      "{} has retired, and waits at most {} for {} to read its changes", shard.name,
      seconds % kHourSeconds == 0 ? Counted(seconds / kHourSeconds, "hour")
                                  : Counted(seconds / kMinuteSeconds, "minute"),
      shard.awaited.empty() ? "watchers" : fmt::format("{}", fmt::join(shard.awaited, ", ")));
}

}  // namespace

void DescribeChanges(const CollectionSpec& spec, bool may_start, v1::Topology* topology) {
  if (!spec.changes) {
    topology->clear_changes();
  } else if (may_start || topology->has_changes()) {
    *topology->mutable_changes() = WithSpec(topology->changes(), spec);
  }
}

bool IsKeptForReaders(const CollectionSpec& spec, const View& view,
                      const v1::InfoResponse& leader) {
  if (!spec.changes || !view.topology()->has_changes()) return false;
  // The report must cover a consumer that was just added to the spec.
  const v1::ChangeFeed& stored = view.topology()->changes();
  const bool current = leader.topology_version() == view.topology_version() &&
                       WithSpec(stored, spec).SerializeAsString() == stored.SerializeAsString();
  return !current || !leader.has_journal() || NeedsShard(leader.journal());
}

std::optional<ChangesReport> ReportChanges(const CollectionSpec& spec, const View& view,
                                           const FormatPlan& format,
                                           std::vector<Problem>* problems) {
  if (view.topology() == nullptr) return std::nullopt;
  if (!view.topology()->has_changes()) {
    if (spec.changes) {
      ReportFormatWait("the change feed is not on yet: spec.changes", kJournalFormat, view, format,
                       problems);
    }
    return std::nullopt;
  }
  ChangesReport report;
  for (const std::string& name : view.topology()->changes().consumers()) report.lag_seconds[name];
  // Its lag rises and falls with every interval, and each change would be a write.
  report.lag_seconds.erase(kArchiverConsumer);
  bool known = true;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || !shard.formed) continue;
    if (shard.leader == nullptr || !shard.leader->has_journal()) {
      known = false;
      continue;
    }
    const v1::JournalInfo& journal = shard.leader->journal();
    for (const v1::ConsumerInfo& consumer : journal.consumers()) {
      const auto lag = report.lag_seconds.find(consumer.name());
      if (lag == report.lag_seconds.end()) continue;
      lag->second = std::max(lag->second.value_or(0), CoarseFloor(consumer.lag_millis()));
    }
    if (shard.role != Role::kRetired) {
      const std::uint64_t span = CoarseFloor(journal.span_millis());
      report.span_seconds = std::min(report.span_seconds.value_or(span), span);
    } else if (NeedsShard(journal)) {
      report.kept.push_back(ReportKept(shard.name, journal));
      problems->push_back({Problem::kNotice, "ShardKept", DescribeKept(report.kept.back())});
    }
  }
  if (known) return report;
  report.span_seconds.reset();
  for (auto& [name, lag] : report.lag_seconds) lag.reset();
  return report;
}

nlohmann::json ChangesJson(const ChangesReport& report) {
  nlohmann::json out = {{"consumers", nlohmann::json::array()},
                        {"retiredShards", nlohmann::json::array()}};
  if (report.span_seconds) out["spanSeconds"] = *report.span_seconds;
  for (const auto& [name, lag] : report.lag_seconds) {
    nlohmann::json consumer = {{"name", name}};
    if (lag) consumer["lagSeconds"] = *lag;
    out["consumers"].push_back(std::move(consumer));
  }
  for (const KeptShardReport& shard : report.kept) {
    out["retiredShards"].push_back({{"name", shard.name},
                                    {"awaited", shard.awaited},
                                    {"remainingSeconds", shard.remaining_seconds}});
  }
  return out;
}

}  // namespace etalon::controller
