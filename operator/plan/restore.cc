#include "operator/plan/restore.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "operator/plan/etalonctl_version.h"
#include "operator/plan/restore_damage.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

constexpr char kRestoredType[] = "Restored";
// The exit code of etalonctl that asks for a retry, and the highest one that it uses.
constexpr int kRetryExitCode = 4;
constexpr int kHighestExitCode = 5;
// After so many failures without progress, even a transient cause needs the user's attention.
constexpr std::uint32_t kRestoreStalledAfter = 5;

// What the shards report about their restores.
struct RestoreSurvey {
  bool begun = false;       // Some shard was bootstrapped for a restore.
  std::string plain_shard;  // A first shard that was not.
  std::string leaderless;   // A shard without a leader.
  std::size_t shards = 0;
  std::size_t done = 0;  // Shards whose leader has loaded everything.
  std::set<std::string> backups;
  std::uint64_t loaded_bytes = 0;
  std::uint64_t total_bytes = 0;
  bool with_functions = false;
  std::vector<std::string> spaces;
  std::map<std::string, std::uint64_t> ttl_millis;
  std::uint64_t expired = 0;
  DamagedRanges damaged;
};

// What any replica has applied is committed, so the most advanced one stands in for a leader.
const v1::InfoResponse* RestoreWitness(const ShardView& shard) {
  if (shard.leader != nullptr) return shard.leader;
  const v1::InfoResponse* best = nullptr;
  for (const ReplicaView& replica : shard.replicas) {
    if (!replica.formed()) continue;
    if (best == nullptr || best->applied_index() < replica.info->applied_index()) {
      best = replica.info;
    }
  }
  return best;
}

void AddRestoreProgress(const v1::InfoResponse& info, RestoreSurvey* survey) {
  const v1::RestoreState& state = info.restore();
  if (!state.backup().empty()) survey->backups.insert(state.backup());
  survey->loaded_bytes += state.loaded().bytes();
  survey->expired += state.loaded().expired();
  survey->total_bytes += state.total().bytes();
  for (const v1::BucketRange& range : state.damaged())
    survey->damaged.emplace(range.first(), range.last());
  survey->with_functions = survey->with_functions || state.with_functions();
  if (survey->spaces.empty()) {
    survey->spaces.assign(info.restore_spaces().begin(), info.restore_spaces().end());
    for (const v1::Space& space : info.restore_ttl_spaces()) {
      survey->ttl_millis[space.name()] = space.default_ttl_millis();
    }
  }
}

RestoreSurvey SurveyRestore(const View& view) {
  RestoreSurvey out;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr && shard.adopted == nullptr) continue;
    ++out.shards;
    if (shard.leader == nullptr) out.leaderless = shard.name;
    const v1::InfoResponse* info = RestoreWitness(shard);
    if (info != nullptr && info->has_restore()) {
      out.begun = true;
      AddRestoreProgress(*info, &out);
      if (info == shard.leader && info->restore().phase() == v1::RestoreState::DONE) ++out.done;
    } else if (shard.form != nullptr && shard.form->restore()) {
      out.begun = true;
    } else if (shard.declared != nullptr && (shard.form != nullptr || shard.leader != nullptr) &&
               (!view.topology()->complete() || !shard.declared->initial().empty())) {
      out.plain_shard = shard.name;
    }
  }
  return out;
}

// Covers everything that a run depends on, so that a correction takes effect at once.
std::string RestoreDigest(const CollectionSpec& spec, const RestoreSpec& restore,
                          const BackupLocation& at) {
  std::string text =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}", at.url, at.claim_name, at.endpoint,
                  at.region, at.credentials_secret, at.ambient_credentials, at.service_account,
                  restore.backup, restore.source, spec.version, spec.security.has_value());
  // Fields that are not set add nothing, so an upgrade of the operator replaces no run.
  if (!at.provider.empty() || !at.encryption_secret.empty())
    text += fmt::format("\n{}\n{}\n{}", at.provider, at.encryption_secret, at.encryption_entry);
  if (restore.skip_damaged) text += "\nskipDamaged";
  if (restore.has_target()) text += fmt::format("\n{}\n{}", restore.time, restore.point);
  if (const auto& work = restore.work_location)
    text += fmt::format("\n{}\n{}", work->url, work->claim_name);
  return fmt::format("{:08x}", Crc32c(restore.allow_partial ? text + "\nallowPartial" : text));
}

// A permanent failure is retried too, because a repaired file or Secret changes no spec.
Duration RestorePause(bool permanent, std::uint32_t failures) {
  const Duration first = std::chrono::seconds(permanent ? 4 : 1);
  const Duration longest = std::chrono::minutes(permanent ? 5 : 1);
  return std::min<Duration>(longest, first * (1 << std::min(failures - 1, 10U)));
}

class RestorePlanner {
 public:
  RestorePlanner(const CollectionSpec& spec, const Observed& seen, const View& view,
                 const FormatPlan& format, SteadyTime now)
      : spec_(spec),
        seen_(seen),
        view_(view),
        format_(format),
        now_(now),
        survey_(SurveyRestore(view)) {}

  RestorePlan Run() && {
    if (seen_.topologies.known() && seen_.forms.known() && seen_.storages.known()) {
      Decide();
      ReportDamage();
    } else if (const Condition* last = seen_.last.Find(kRestoredType)) {
      plan_.condition = *last;
      plan_.report = seen_.last.restore;
    }
    return std::move(plan_);
  }

 private:
  void Decide() {
    const v1::Topology* topology = view_.topology() != nullptr ? view_.topology() : view_.adopted();
    const bool wanted = seen_.recorded_restore || (topology == nullptr && spec_.restore_from);
    plan_.restored = survey_.begun || (wanted && survey_.plain_shard.empty());
    plan_.unfinished = plan_.restored && (topology == nullptr || !topology->complete());
    plan_.unrecorded = plan_.restored && !seen_.recorded_restore;
    // The record is missing after an adoption, and the backup's functions depend on it.
    if (plan_.unrecorded && topology != nullptr) plan_.actions.emplace_back(RecordRestore{});
    if (seen_.restore_run.exists() &&
        (!plan_.unfinished || !spec_.restore_from || !spec_.restore_from->location)) {
      plan_.actions.emplace_back(StopRestore{});
    }
    if (plan_.unfinished) {
      Continue();
    } else if (plan_.restored) {
      ReportFinished();
    } else if (spec_.restore_from) {
      plan_.problem = {Problem::kNoEffect, "NoEffect",
                       "spec.restoreFrom has no effect, because the collection already exists: "
                       "remove it, or restore into a new collection"};
    }
  }

  void ReportDamage() {
    if (!plan_.condition) return;
    std::string& message = plan_.condition->message;
    message += DamageList(survey_.damaged);
    if (const Condition* last = seen_.last.Find(kRestoredType))
      message = WithLongerDamageList(message, last->message);
  }

  void ReportFinished() {
    const Condition* last = seen_.last.Find(kRestoredType);
    if (last != nullptr && last->status == ConditionStatus::kTrue && survey_.backups.empty()) {
      plan_.condition = *last;
      return;
    }
    plan_.condition = {kRestoredType, ConditionStatus::kTrue, "Restored",
                       "the collection was restored from " + BackupName(), SteadyTime()};
    if (survey_.expired == 0) return;
    // Shards that are down or have been removed are not counted.
    plan_.condition->message +=
        fmt::format("; at least {} of its records had already expired", survey_.expired);
  }

  void Continue() {
    plan_.holds_completion = true;
    plan_.spaces = survey_.spaces;
    plan_.ttl_millis = survey_.ttl_millis;
    plan_.with_functions = survey_.with_functions;
    RestoreReport& report = plan_.report.emplace();
    if (!survey_.backups.empty()) report.backup = *survey_.backups.begin();
    report.loaded_bytes = survey_.loaded_bytes;
    report.total_bytes = survey_.total_bytes;
    if (!CheckFormat() || !CheckConsistency()) return;
    if (survey_.shards > 0 && survey_.done == survey_.shards) {
      plan_.holds_completion = false;
      Await("Finishing", BackupName() + " is loaded",
            plan_.with_functions ? "next: put its stored functions in force (see FunctionsReady) "
                                   "and start the routers"
                                 : "next: start the routers");
    } else if (survey_.backups.empty() && !ShardsAreLed()) {
      Set("Bootstrapping", "the restore starts once every shard has a leader");
    } else if (spec_.restore_from && spec_.restore_from->location) {
      Supervise(*spec_.restore_from, *spec_.restore_from->location, &report);
    } else {
      AwaitUser();
    }
    if (spec_.paused) Set("Paused", "the restore does not finish until spec.paused is false");
  }

  bool CheckFormat() {
    if (survey_.begun || format_.selectable >= kRestoreFormat) return true;
    plan_.holds_bootstrap = true;
    Stall("FormatTooLow", fmt::format("a restore needs data format {}, but {} allows at most {}",
                                      kRestoreFormat, format_.limited_by, format_.selectable));
    return false;
  }

  // Two runs that start at the same moment can choose different backups.
  bool CheckConsistency() {
    if (survey_.backups.size() <= 1 && survey_.plain_shard.empty()) return true;
    const std::string why = survey_.plain_shard.empty()
                                ? fmt::format("the shards have loaded different backups ({})",
                                              fmt::join(survey_.backups, ", "))
                                : survey_.plain_shard + " was not bootstrapped for the restore";
    Stall("Inconsistent", why + ": delete the collection and its volumes, and create it again");
    return false;
  }

  void AwaitUser() {
    const char* next = spec_.restore_from
                           ? "run `etalonctl restore`, or set spec.restoreFrom.location"
                           : "spec.restoreFrom was removed too early: add it back, or run "
                             "`etalonctl restore`";
    if (survey_.backups.empty()) {
      Await("WaitingForUser", "waiting for a backup to be restored", next);
    } else {
      Await("Loading", Progress(), fmt::format("if that does not advance, {}", next));
    }
  }

  void Supervise(const RestoreSpec& restore, const BackupLocation& location,
                 RestoreReport* report) {
    const std::string unsupported = WhyEtalonctlCannot(EtalonctlVersionOf(spec_), restore);
    if (!unsupported.empty()) return Stall("Failed", "spec.restoreFrom." + unsupported);
    const CtlRun& run = seen_.restore_run;
    StartRestore start{restore, RestoreDigest(spec_, restore, location), 0};
    if (run.state == CtlRun::kUnknown) {
      Await("Starting", "the state of `etalonctl restore` cannot be read", "");
      return;
    }
    if (run.state == CtlRun::kNone || run.digest != start.digest) {
      Await("Starting", "starting `etalonctl restore`", "");
      Start(std::move(start));
      return;
    }
    FollowFailures(report);
    if (!report->failure.empty()) {
      ReportFailure(*report);
    } else if (run.state == CtlRun::kRunning && !run.message.empty()) {
      Await("Starting", "`etalonctl restore` has not started yet: " + run.message, "");
    } else if (survey_.backups.empty()) {
      Await("Starting",
            restore.has_target() ? "`etalonctl restore` is rebuilding the state from the archive"
                                 : "`etalonctl restore` is looking for the backup",
            "");
    } else {
      Await("Loading", Progress(), "the routers start once every shard is loaded");
    }
    if (run.state == CtlRun::kEnded) Retry(std::move(start), *report);
  }

  // A failure stays in the report during the next run, so that the conditions do not flap.
  void FollowFailures(RestoreReport* report) const {
    const CtlRun& run = seen_.restore_run;
    const std::optional<RestoreReport>& last = seen_.last.restore;
    report->first_failed_attempt = run.attempt;
    if (last && !last->failure.empty() && last->first_failed_attempt <= run.attempt &&
        report->loaded_bytes <= last->loaded_bytes && report->total_bytes <= last->total_bytes) {
      report->failure = last->failure;
      report->permanent = last->permanent;
      report->first_failed_attempt = last->first_failed_attempt;
    }
    if (run.state != CtlRun::kEnded) return;
    report->permanent =
        run.exit_code > 0 && run.exit_code <= kHighestExitCode && run.exit_code != kRetryExitCode;
    if (run.exit_code == 0) {
      report->failure.clear();
    } else {
      report->failure =
          run.message.empty() ? "`etalonctl restore` ended unexpectedly" : run.message;
    }
  }

  std::uint32_t FailuresWithoutProgress(const RestoreReport& report) const {
    const CtlRun& run = seen_.restore_run;
    return run.attempt - report.first_failed_attempt + (run.state == CtlRun::kEnded ? 1 : 0);
  }

  void ReportFailure(const RestoreReport& report) {
    const std::string what = "the restore failed: " + report.failure;
    const char* next = report.permanent ? "correct the cause; the restore then resumes by itself"
                                        : "it will resume where it stopped";
    Await(report.permanent ? "Failed" : "Retrying", what, next);
    if (report.permanent || FailuresWithoutProgress(report) >= kRestoreStalledAfter) {
      plan_.problem = {Problem::kStalled, "RestoreFailed", what};
    }
  }

  // The pause is measured by the age of its wait, so a platform needs to report no times.
  void Retry(StartRestore start, const RestoreReport& report) {
    start.attempt = seen_.restore_run.attempt + 1;
    const std::string key = fmt::format("backup retry {} {}", start.digest, start.attempt);
    if (plan_.wait) plan_.wait->key = key;
    const auto before = std::ranges::find(seen_.last.waits, key, &Wait::key);
    const SteadyTime due = (before == seen_.last.waits.end() ? now_ : before->since) +
                           RestorePause(report.permanent, FailuresWithoutProgress(report));
    if (due <= now_) {
      Start(std::move(start));
    } else {
      plan_.wake_at = due;
    }
  }

  // Other steps of the planner report these waits.
  void Start(StartRestore start) {
    const bool credentials = seen_.security == nullptr || !seen_.security->users_pending;
    if (ShardsAreLed() && credentials) plan_.actions.emplace_back(std::move(start));
  }

  bool ShardsAreLed() const { return view_.topology() != nullptr && survey_.leaderless.empty(); }

  std::string BackupName() const {
    return survey_.backups.empty() ? "a backup" : "backup " + *survey_.backups.begin();
  }

  std::string Progress() const {
    return fmt::format("loading {}: {} of {} MiB, {} of {} shards done", BackupName(),
                       survey_.loaded_bytes >> 20, survey_.total_bytes >> 20, survey_.done,
                       survey_.shards);
  }

  void Set(std::string reason, std::string message) {
    plan_.condition = {kRestoredType, ConditionStatus::kFalse, std::move(reason),
                       std::move(message), SteadyTime()};
  }
  void Await(std::string reason, const std::string& what, const std::string& next) {
    // The key sorts before most others, so Ready shows this wait.
    plan_.wait = Wait{"backup", what, "", next, now_};
    Set(std::move(reason), next.empty() ? what : what + "; " + next);
  }
  void Stall(const std::string& reason, const std::string& message) {
    plan_.problem = {Problem::kStalled, "RestoreFailed", message};
    Set(reason, message);
  }

  const CollectionSpec& spec_;
  const Observed& seen_;
  const View& view_;
  const FormatPlan& format_;
  const SteadyTime now_;
  const RestoreSurvey survey_;
  RestorePlan plan_;
};

}  // namespace

RestorePlan PlanRestore(const CollectionSpec& spec, const Observed& seen, const View& view,
                        const FormatPlan& format, SteadyTime now) {
  return RestorePlanner(spec, seen, view, format, now).Run();
}

}  // namespace etalon::controller
