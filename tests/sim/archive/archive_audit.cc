#include "sim/archive/archive_audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "backup/archive/find_state.h"
#include "backup/archive/seal_chain.h"
#include "backup/format/archive_files.h"
#include "backup/format/replay_plan.h"
#include "backup/rebuild/restore_state.h"
#include "common/zoned_time/zoned_time.h"
#include "engine/store/keys.h"

namespace etalon::sim {
namespace {

backup::RecoveryTarget TargetAt(std::int64_t millis) {
  return {.kind = backup::RecoveryTarget::Kind::kTime, .unix_millis = millis};
}

Status Verdict(const std::string& fault) { return fault.empty() ? OkStatus() : Internal(fault); }

backup::Records RecordsOfLeaders(Cluster& cluster) {
  backup::Records records;
  const store::KeyRange all = store::DataRange();
  for (const int shard : cluster.shards()) {
    const storage::Shard& replica = *cluster.storage(cluster.LeaderOf(shard).value())->shard();
    const auto it = replica.store().NewSnapshot()->NewIterator(all.begin, all.end);
    for (; it->Valid(); it->Next()) records.emplace(it->key(), it->value());
  }
  return records;
}

}  // namespace

ArchiveAudit::ArchiveAudit(Cluster& cluster, ArchivePrograms& programs, const PastStates& states,
                           Excuses excuses, SteadyTime end)
    : cluster_(cluster),
      record_(programs.record()),
      objects_(programs.server().objects),
      states_(states),
      excuses_(excuses),
      end_(end) {
  for (const auto& [path, bytes] : objects_) {
    if (!path.ends_with(".seal")) continue;
    const v1::Seal seal = backup::DecodeSeal(path, bytes).value();
    complete_millis_[static_cast<std::int64_t>(seal.sealed_millis())] =
        backup::CompleteMillis(seal);
  }
}

// A seal's own time selects that seal, in which a shard may have been behind.
RestoredState ArchiveAudit::ExpectationAt(std::int64_t millis) const {
  const auto seal = complete_millis_.find(millis);
  const std::int64_t complete = seal == complete_millis_.end() ? millis : seal->second;
  return {FormatUtcTime(millis),
          {},
          WorldTimeOf(complete) - excuses_.skew,
          WorldTimeOf(millis) + excuses_.skew};
}

Status ArchiveAudit::Run() {
  for (const RestoredState& state : record_.exports) {
    ETALON_RETURN_IF_ERROR(Verdict(states_.Check(state)));
  }
  ETALON_RETURN_IF_ERROR(ListWindows());
  ETALON_RETURN_IF_ERROR(CheckWindows());
  ETALON_RETURN_IF_ERROR(Compare(Find({}), {"the latest state", {}, end_, SteadyTime::max()}));
  ETALON_RETURN_IF_ERROR(CheckTimes(16));
  for (const ArchivePrograms::Span& base : record_.bases) {
    const Duration into = random_.Between(Duration::zero(), base.returned - base.began);
    ETALON_RETURN_IF_ERROR(CheckTime(UnixMillisOf(base.began + into)));
  }
  ETALON_RETURN_IF_ERROR(CheckPoints());
  if (random_.Chance(1, 2)) ETALON_RETURN_IF_ERROR(CheckWholeRestore());
  return CheckDamage();
}

std::string ArchiveAudit::Summary() const {
  return fmt::format(", {} bases, {} windows, {} points, {} deleted, {} restored, {} rejected",
                     record_.bases.size(), record_.windows.size(), record_.points.size(),
                     record_.deleted, restored_ + record_.exports.size(), rejected_);
}

Status ArchiveAudit::ListWindows() {
  ETALON_ASSIGN_OR_RETURN(const auto backups, backup::ListBackups(store_));
  ETALON_ASSIGN_OR_RETURN(
      auto summaries,
      backup::SummarizeArchives(store_, runtime_, backups, backup::SegmentCheck::kContents));
  if (summaries.size() != 1) return Internal("the location does not list one archive");
  summary_ = std::move(summaries.front());
  return OkStatus();
}

Status ArchiveAudit::CheckWindows() const {
  if (!summary_.problems.empty())
    return Internal("a file is damaged: " + summary_.problems.front());
  if (summary_.windows.empty() || summary_.windows.back().last_millis < UnixMillisOf(end_)) {
    return Internal("no window reaches the last write");
  }
  if (excuses_.window_ends) return OkStatus();
  if (summary_.windows.size() > 1) return Internal("a window has ended without a reset");
  // IDs begin with the time, and no two backups start within one second.
  return Verdict(summary_.windows.front().base > record_.bases[record_.oldest_kept].name
                     ? "a base has lost its changes before its time"
                     : "");
}

std::int64_t ArchiveAudit::TimeInAWindow() {
  const backup::RecoveryWindow& window = summary_.windows[random_.Below(summary_.windows.size())];
  const std::int64_t last = std::min(window.last_millis, UnixMillisOf(end_));
  const auto span =
      static_cast<std::uint64_t>(std::max<std::int64_t>(last - window.first_millis, 0));
  return window.first_millis + static_cast<std::int64_t>(random_.Below(span + 1));
}

Status ArchiveAudit::CheckTimes(int count) {
  for (const backup::RecoveryWindow& window : summary_.windows) {
    ETALON_RETURN_IF_ERROR(CheckTime(window.first_millis));
    ETALON_RETURN_IF_ERROR(CheckTime(window.last_millis));
  }
  for (int i = 0; i < count; ++i) {
    const SteadyTime any = SteadyTime() + random_.Between(Duration::zero(), end_ - SteadyTime());
    const bool listed = i % 4 != 0 && !summary_.windows.empty();
    ETALON_RETURN_IF_ERROR(CheckTime(listed ? TimeInAWindow() : UnixMillisOf(any)));
  }
  if (summary_.damaged_files > 0) return OkStatus();
  const Status future = Find(TargetAt(runtime_.UnixMillis())).status();
  const std::string nearest = FormatUtcTime(summary_.windows.back().last_millis);
  return Verdict(future.message().find(nearest) == std::string::npos
                     ? "a time after the last seal is not referred to " + nearest + ": " +
                           future.ToString()
                     : "");
}

Status ArchiveAudit::CheckTime(std::int64_t millis) {
  const Result<backup::Manifest> found = Find(TargetAt(millis));
  const bool listed = std::ranges::any_of(summary_.windows, [&](const auto& window) {
    return window.first_millis <= millis && millis <= window.last_millis;
  });
  const Code code = found.status().code();
  const bool damaged = code == Code::kDataLoss && summary_.damaged_files > 0;
  if ((code == Code::kFailedPrecondition && (!listed || excuses_.far_off_clocks)) ||
      (damaged && !listed)) {
    ++rejected_;
    return OkStatus();
  }
  return Compare(found, ExpectationAt(millis));
}

// A point expires with the changes that precede the oldest base that is kept.
Status ArchiveAudit::CheckPoints() {
  for (const ArchivePrograms::Span& point : record_.points) {
    const auto found = Find({.kind = backup::RecoveryTarget::Kind::kPoint, .point = point.name});
    const bool may_expire =
        record_.oldest_kept > 0 && point.began <= record_.bases[record_.oldest_kept].returned;
    if (!found.ok() && may_expire) continue;
    ETALON_RETURN_IF_ERROR(Compare(found, {point.name, {}, point.began, point.returned}));
  }
  return OkStatus();
}

// The new collection has a world of its own, and another number of shards.
Status ArchiveAudit::CheckWholeRestore() {
  const std::int64_t millis = TimeInAWindow();
  if (!Find(TargetAt(millis)).ok()) return CheckTime(millis);
  SimWorld world(random_.Next());
  const int shards = random_.Chance(1, 2) ? 2 : 5;
  Cluster target(world, {.shards = shards,
                         .replicas = 1,
                         .bucket_count = cluster_.bucket_count(),
                         .shards_with_buckets = shards,
                         .restore = true});
  *target.mutable_topology().mutable_spaces() = cluster_.topology().spaces();
  if (!target.Start(std::chrono::seconds(30)) || !target.FormShards(std::chrono::seconds(30))) {
    return Internal("the new collection does not form");
  }
  target.StartRouters();
  BackupProgram program(target);
  program.SetClockError(std::chrono::milliseconds(runtime_.UnixMillis() - program.UnixMillis()));
  const backup::RestoreOptions options{.selector = {.target = TargetAt(millis)}};
  const Status status = backup::RestoreToTarget(program, store_, store_, program, options).status();
  if (!status.ok()) return Internal("a restore fails: " + status.ToString());
  RestoredState state = ExpectationAt(millis);
  state.target = "the restore to " + state.target;
  state.records = RecordsOfLeaders(target);
  return Verdict(states_.Check(state));
}

// A segment is lost after a restore has chosen it. The windows that remain must still be right.
Status ArchiveAudit::CheckDamage() {
  const Result<backup::Manifest> found = Find(TargetAt(TimeInAWindow()));
  if (!found.ok() || found->replay->segments.empty()) return OkStatus();
  const auto& segments = found->replay->segments;
  const std::string path = segments[random_.Below(segments.size())].path;
  if (random_.Chance(1, 2)) {
    objects_.erase(path);
  } else {
    std::ranges::reverse(objects_.at(path));
  }
  if (ReadState(store_, runtime_, *found).status().code() != Code::kDataLoss) {
    return Internal("a restore does not fail without the segment " + path);
  }
  ETALON_RETURN_IF_ERROR(ListWindows());
  if (summary_.damaged_files == 0) return Internal("a verification overlooks " + path);
  return CheckTimes(6);
}

Result<backup::Manifest> ArchiveAudit::Find(const backup::RecoveryTarget& target) {
  ETALON_ASSIGN_OR_RETURN(backup::ListedBackup found,
                          backup::FindState(store_, runtime_, {.target = target}));
  return std::move(found.manifest);
}

Status ArchiveAudit::Compare(const Result<backup::Manifest>& found, RestoredState state) {
  Result<backup::Records> records =
      found.ok() ? ReadState(store_, runtime_, *found) : found.status();
  if (!records.ok()) {
    return Internal(state.target + " cannot be restored: " + records.status().ToString());
  }
  ++restored_;
  state.records = *std::move(records);
  return Verdict(states_.Check(state));
}

}  // namespace etalon::sim
