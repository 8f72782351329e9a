#include "sim/archive/archive_programs.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "backup/archive/archiver.h"
#include "backup/archive/change_retention.h"
#include "backup/archive/find_state.h"
#include "backup/archive/points.h"
#include "backup/create/create.h"
#include "backup/export/backup_reader.h"
#include "backup/format/archive_files.h"
#include "backup/format/replay_plan.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

SteadyTime WorldTimeOf(std::int64_t unix_millis) {
  return SteadyTime() + milliseconds(unix_millis - UnixMillisOf(SteadyTime()));
}

std::int64_t UnixMillisOf(SteadyTime time) {
  return (SimClock::kWallStart + time.time_since_epoch()).time_since_epoch() / milliseconds(1);
}

Result<backup::Records> ReadState(backup::ObjectStore& store, backup::Runtime& runtime,
                                  const backup::Manifest& manifest) {
  backup::Records records;
  const auto add = [&records](const std::string& payload) {
    const auto parsed = bucket::ParseChunkRecords(payload);
    if (!parsed) return Internal("a page cannot be parsed");
    for (const bucket::ChunkRecord& record : *parsed) {
      if (!records.empty() && record.key <= records.rbegin()->first) {
        return Internal("the keys do not ascend");
      }
      records.emplace(record.key, record.value);
    }
    return OkStatus();
  };
  backup::BackupReader reader(store, runtime, manifest);
  ETALON_RETURN_IF_ERROR(
      reader.Read(backup::PlaceSet::All(), /*skip_damaged=*/false, add).status());
  return records;
}

ArchivePrograms::Process::Process(ArchivePrograms& owner, Main main)
    : fiber(owner.world_, [this, &owner, main] { (owner.*main)(*this); }),
      program(owner.cluster_, &fiber),
      store(owner.world_, owner.server_, fiber) {}

void ArchivePrograms::StartArchiver() { archivers_.emplace_back(*this, &ArchivePrograms::Archive); }

void ArchivePrograms::KillArchiver() {
  archivers_.erase(random_.Chance(1, 2) ? archivers_.begin() : std::prev(archivers_.end()));
}

void ArchivePrograms::StartUsers() {
  users_.emplace_back(*this, &ArchivePrograms::BackUpOnSchedule);
  users_.emplace_back(*this, &ArchivePrograms::CreatePoints);
  users_.emplace_back(*this, &ArchivePrograms::Export);
}

void ArchivePrograms::StartBackup() { users_.emplace_back(*this, &ArchivePrograms::BackUp); }

void ArchivePrograms::KillAll() {
  KillUsers();
  archivers_.clear();
}

void ArchivePrograms::Archive(Process& process) {
  process.program.SetHook([this](const NodeName& /*replica*/, const v1::AdminRequest& request) {
    if (request.read_journal().kind() != v1::JournalRequest::CONFIRM) return OkStatus();
    const v1::JournalCursor& cursor = request.read_journal().cursor();
    confirmed_[cursor.shard()] =
        std::max(confirmed_[cursor.shard()], cursor.history().last_index());
    checked_seal_.clear();
    return OkStatus();
  });
  const auto note = [this, &process](const v1::ArchiveReport& report) {
    if (process.fiber.killed()) return;
    record_.report = report;
    if (!report.problem().empty()) record_.last_problem = report.problem();
    if (report.window() != 0) record_.windows.insert(report.window());
  };
  const bool tiny = random_.Chance(1, 3);
  const auto open = [&process] { return &process.store; };
  const Status ended = backup::RunArchiver(process.program, open, process.program,
                                           {.interval = options_.interval,
                                            .on_report = note,
                                            .segment_bytes = tiny ? 1000U : 20'000U,
                                            .segments_per_seal = tiny ? 16 : 256});
  if (!process.fiber.killed()) failure_ = "an archiver ends: " + ended.ToString();
}

bool ArchivePrograms::Pause(Process& process, Duration longest) {
  process.program.Sleep(random_.Between(longest / 4, longest));
  return !process.fiber.killed();
}

// The pauses let it span several seals.
bool ArchivePrograms::CreateBase(Process& process) {
  process.program.SetHook([&](const NodeName& /*replica*/, const v1::AdminRequest& request) {
    if (request.has_read_bucket() && random_.Chance(1, 4)) Pause(process, milliseconds(600));
    return OkStatus();
  });
  const SteadyTime began = world_.now();
  const auto manifest = backup::CreateBackup(process.program, process.store, process.program,
                                             {.patience = seconds(5),
                                              .require_base = true,
                                              .page_bytes = 400,
                                              .file_bytes = 1000,
                                              .min_runs = random_.Chance(1, 2) ? 64U : 1U});
  if (!manifest.ok()) return false;
  const SteadyTime finished = world_.now();
  if (options_.keep_seconds != 0) DeleteChanges(process, *manifest);
  record_.bases.push_back({manifest->id, began, finished});
  return true;
}

// Even a deletion that fails may have removed something.
void ArchivePrograms::DeleteChanges(Process& process, const backup::Manifest& newest) {
  const auto deleted =
      backup::DeleteOldChanges(process.store, process.program, newest, options_.keep_seconds);
  record_.deleted += deleted.ok() ? *deleted : 0;
  const SteadyTime limit = world_.now() - seconds(options_.keep_seconds);
  std::size_t& kept = record_.oldest_kept;
  while (kept < record_.bases.size() && record_.bases[kept].began <= limit) ++kept;
}

void ArchivePrograms::BackUp(Process& process) {
  while (!CreateBase(process) && Pause(process, seconds(1))) {
  }
}

void ArchivePrograms::BackUpOnSchedule(Process& process) {
  while (Pause(process, seconds(4))) CreateBase(process);
}

void ArchivePrograms::CreatePoints(Process& process) {
  while (Pause(process, seconds(2))) {
    const SteadyTime began = world_.now();
    const std::string name = fmt::format("p-{}", UnixMillisOf(began));
    if (backup::CreatePoint(process.program, process.store, process.program, name,
                            4 * options_.interval + seconds(5))
            .ok()) {
      record_.points.push_back({name, began, world_.now()});
    }
  }
}

// It may fail, as the store does, but it must never return a wrong state.
void ArchivePrograms::Export(Process& process) {
  while (Pause(process, seconds(5))) {
    const auto found =
        backup::FindState(process.store, process.program, {.target = backup::RecoveryTarget()});
    if (!found.ok()) continue;
    const SteadyTime chosen = world_.now();
    const auto records = ReadState(process.store, process.program, found->manifest.value());
    if (!records.ok()) continue;
    SteadyTime reached = chosen;
    for (const auto& [shard, millis] : found->manifest->replay->reached_millis) {
      reached = std::min(reached, WorldTimeOf(std::max(millis, UnixMillisOf(SteadyTime()))));
    }
    record_.exports.push_back(
        {fmt::format("the latest state of {}", UnixMillisOf(chosen)), *records, reached, chosen});
  }
}

std::string ArchivePrograms::CheckConfirmations() {
  const std::string seals =
      backup::ArchiveLayout(kCollection, cluster_.topology().deployment()).Seals();
  const auto after = server_.objects.lower_bound(seals + "0");  // "0" follows "/".
  if (after == server_.objects.begin()) return "";
  const auto& [path, bytes] = *std::prev(after);
  if (!path.starts_with(seals) || path == checked_seal_) return "";
  checked_seal_ = path;
  const v1::Seal head = backup::DecodeSeal(path, bytes).value();
  for (const v1::JournalCursor& cursor : head.to().cursors()) {
    if (cursor.history().last_index() < confirmed_[cursor.shard()]) {
      return "a confirmed cursor is beyond the newest seal, " + path;
    }
  }
  return "";
}

}  // namespace etalon::sim
