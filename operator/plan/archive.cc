#include "operator/plan/archive.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "operator/manifest/backup_arguments.h"
#include "operator/plan/etalonctl_version.h"

namespace etalon::controller {
namespace {

constexpr char kArchivingType[] = "Archiving";
// The same report seems slightly newer or older in each round.
constexpr Duration kReportJitter = std::chrono::milliseconds(500);
// Beyond two intervals, a report is awaited for this long.
constexpr Duration kReportGrace = std::chrono::minutes(1);
// Each new message is a write to the API server, and an error can differ in every report.
constexpr Duration kBetweenArchiveMessages = std::chrono::minutes(1);
constexpr std::size_t kMaxArchiveProblemBytes = 1000;
// A run that has ended stays for this long, so that the platform can record its result.
constexpr Duration kKeepEndedBase = std::chrono::seconds(10);

Duration DoubledPause(Duration first, Duration longest, std::uint32_t attempt) {
  return std::min(longest, first * (1 << std::min(attempt, 10U)));
}

void FollowEnd(const CtlRun& run, SteadyTime now, RunEnd* end) {
  if (run.state == CtlRun::kNone) *end = {};
  if (run.state != CtlRun::kEnded) return;
  std::string name = fmt::format("{} {}", run.digest, run.attempt);
  if (end->run != name) *end = {std::move(name), now};
}

const v1::JournalInfo* FreshestArchiveReport(const View& view) {
  const v1::JournalInfo* best = nullptr;
  for (const ShardView& shard : view.shards()) {
    if (shard.leader == nullptr || !shard.leader->journal().has_archive()) continue;
    const v1::JournalInfo& journal = shard.leader->journal();
    if (best == nullptr || journal.archive_age_millis() < best->archive_age_millis()) {
      best = &journal;
    }
  }
  return best;
}

void TakeArchiveReport(const v1::JournalInfo& journal, SteadyTime now, ArchiveState* state) {
  const SteadyTime received = now - std::chrono::milliseconds(journal.archive_age_millis());
  if (state->reported_at && received < *state->reported_at + kReportJitter) return;
  const v1::ArchiveReport& report = journal.archive();
  state->reported_at = received;
  state->problem = report.problem().substr(0, kMaxArchiveProblemBytes);
  // An archiver that starts during an outage of the store knows neither of these.
  if (report.archived_millis() != 0) state->archived_millis = report.archived_millis();
  if (report.window() == 0) return;
  state->window = report.window();
  state->needs_base = report.needs_base();
}

// Plans for a complete collection whose spec is continuous.
class ArchivePlanner {
 public:
  ArchivePlanner(const CollectionSpec& spec, const Observed& seen, SteadyTime now)
      : spec_(spec),
        backup_(*spec.backup),
        seen_(seen),
        now_(now),
        interval_(std::chrono::seconds(backup_.continuous->interval_seconds)),
        state_(seen.last.archive.value_or(ArchiveState{.since = now})) {}

  ArchivePlan Run(const View& view) && {
    state_.interval_seconds = backup_.continuous->interval_seconds;
    if (const auto* journal = FreshestArchiveReport(view)) {
      TakeArchiveReport(*journal, now_, &state_);
    }
    state_.behind = !HasFreshReport() || !state_.problem.empty();
    FollowEnd(seen_.archiver, now_, &state_.archiver_end);
    FollowEnd(seen_.base_run, now_, &state_.base_end);
    const std::string version = EtalonctlVersionOf(spec_);
    if (!EtalonctlCanArchive(version)) {
      Set(ConditionStatus::kFalse, "Unsupported",
          ArchiveNeedsNewerEtalonctl("spec.backup.continuous", version));
    } else if (!view.topology()->has_changes()) {
      Set(ConditionStatus::kFalse, "ChangesOff",
          "the change feed is not on yet, because it needs data format 7: see FormatUpToDate");
    } else {
      RunArchiver();
      RunBase();
      Describe();
    }
    plan_.state = std::move(state_);
    return std::move(plan_);
  }

 private:
  Duration Patience() const { return 2 * interval_ + kReportGrace; }
  bool HasFreshReport() const {
    return state_.reported_at && now_ - *state_.reported_at <= Patience();
  }
  bool HasCredentials() const {
    return seen_.security == nullptr || !seen_.security->users_pending;
  }

  // Covers everything in the spec that a run depends on. The platform watches its own settings.
  std::string DigestOf(const std::vector<std::string>& arguments, std::uint64_t window) const {
    const BackupLocation& at = backup_.location;
    const bool secured = seen_.security != nullptr && seen_.security->mounted;
    const std::string text =
        fmt::format("{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}", fmt::join(arguments, "\n"),
                    at.url, at.claim_name, at.credentials_secret, at.service_account,
                    at.encryption_secret, at.encryption_entry, spec_.version,
                    seen_.programs ? seen_.programs->storage : "", secured, window);
    return fmt::format("{:08x}", Crc32c(text));
  }

  bool IsDue(SteadyTime time) {
    if (time > now_) plan_.steps.WakeAt(time);
    return time <= now_;
  }

  // An idle operator would notice it only much later.
  void AwaitReport() {
    plan_.steps.WakeAt(now_ + std::max<Duration>(interval_ / 4, std::chrono::seconds(1)));
  }

  void RunArchiver() {
    const CtlRun& run = seen_.archiver;
    if (run.state == CtlRun::kUnknown || !HasCredentials()) return;
    StartArchiver start{backup_, DigestOf(ArchiveArguments(backup_, {}), 0)};
    if (run.state != CtlRun::kNone && run.digest == start.digest) {
      const Duration pause =
          DoubledPause(std::chrono::milliseconds(250), std::chrono::seconds(10), run.attempt);
      if (run.state == CtlRun::kRunning || !IsDue(state_.archiver_end.first_seen + pause)) return;
      start.attempt = run.attempt + 1;
    }
    plan_.steps.Do(std::move(start));
  }

  void RunBase() {
    const CtlRun& run = seen_.base_run;
    if (run.state == CtlRun::kUnknown || !HasFreshReport() || state_.window == 0) return;
    // A backup that works is never interrupted, and the next one waits for it.
    const bool works = run.state == CtlRun::kRunning && run.message.empty();
    if (works) return;
    if (!state_.needs_base) {
      state_.base_failure.clear();
      const bool recorded =
          run.state != CtlRun::kEnded || IsDue(state_.base_end.first_seen + kKeepEndedBase);
      if (run.exists() && recorded) plan_.steps.Do(StopBase{});
      return;
    }
    if (backup_.suspend || !HasCredentials()) return;
    StartBase start{backup_, DigestOf(BaseArguments(backup_, {}), state_.window)};
    if (run.state != CtlRun::kNone && run.digest == start.digest) {
      if (run.state == CtlRun::kRunning || !ShouldRepeatBase()) return;
      start.attempt = run.attempt + 1;
    }
    plan_.steps.Do(std::move(start));
  }

  bool ShouldRepeatBase() {
    const CtlRun& run = seen_.base_run;
    const SteadyTime ended = state_.base_end.first_seen;
    if (run.exit_code != 0) {
      state_.base_failure = run.message.empty() ? "it ended unexpectedly" : run.message;
    } else if (*state_.reported_at > ended + Patience()) {
      state_.base_failure = "it succeeded, but the archiver finds no base in the location";
    } else {
      state_.base_failure.clear();
      AwaitReport();
      return false;
    }
    return IsDue(ended +
                 DoubledPause(std::chrono::seconds(5), std::chrono::minutes(15), run.attempt));
  }

  // Why a run does not start, or why it has ended. Empty if nothing is known against it.
  std::string TroubleOf(const CtlRun& run, const Action& start) const {
    const auto failure = seen_.failures.find(Key(start));
    if (failure != seen_.failures.end()) return failure->second.sentence;
    if (run.state == CtlRun::kNone && !HasCredentials())
      return "it waits for the users' Secrets: see the Secure condition";
    return run.message;
  }

  std::string BaseProgress() const {
    if (backup_.suspend && seen_.base_run.state != CtlRun::kRunning)
      return "set spec.backup.suspend to false, or create a backup yourself";
    if (!state_.base_failure.empty())
      return "the backup is retried after it failed: " + state_.base_failure;
    const std::string trouble = TroubleOf(seen_.base_run, StartBase{});
    return trouble.empty() ? "the operator is creating one" : "it cannot start: " + trouble;
  }

  void Describe() {
    if (!HasFreshReport()) return DescribeSilence();
    if (!state_.problem.empty()) {
      const std::string base =
          state_.needs_base ? "; a base is missing too: " + BaseProgress() : "";
      Set(ConditionStatus::kFalse, "Behind",
          fmt::format("the archiver reports: {}; correct that before the journals expire{}",
                      state_.problem, base));
    } else if (state_.needs_base) {
      Set(ConditionStatus::kFalse, "NoBase",
          "new changes cannot be restored until a backup serves as their base; " + BaseProgress());
    } else {
      Set(ConditionStatus::kTrue, "Archiving",
          "changes are archived every " + Counted(state_.interval_seconds, "second"));
    }
  }

  void DescribeSilence() {
    const std::string trouble = TroubleOf(seen_.archiver, StartArchiver{});
    if (!trouble.empty()) {
      Set(ConditionStatus::kFalse, "NoReport", "the archiver does not run: " + trouble);
    } else if (now_ - state_.since > Patience()) {
      Set(ConditionStatus::kFalse, "NoReport",
          "no leader has a recent report from the archiver: check its log, and that it can reach "
          "the storages and the location");
    } else {
      Set(ConditionStatus::kUnknown, "Starting", "waiting for a report from the archiver");
      AwaitReport();
    }
  }

  void Set(ConditionStatus status, std::string reason, std::string message) {
    const Condition* last = seen_.last.Find(kArchivingType);
    const bool same_cause = last != nullptr && last->reason == reason;
    if (same_cause && reason == "Behind" && now_ - state_.described_at < kBetweenArchiveMessages) {
      message = last->message;
    }
    if (!same_cause || last->message != message) state_.described_at = now_;
    plan_.condition = {kArchivingType, status, std::move(reason), std::move(message), SteadyTime()};
  }

  const CollectionSpec& spec_;
  const BackupSpec& backup_;
  const Observed& seen_;
  const SteadyTime now_;
  const Duration interval_;
  ArchiveState state_;
  ArchivePlan plan_;
};

}  // namespace

ArchivePlan PlanArchive(const CollectionSpec& spec, const Observed& seen, const View& view,
                        SteadyTime now) {
  ArchivePlan plan;
  const Condition* last = seen.last.Find(kArchivingType);
  if (!spec.backup || !spec.backup->continuous) {
    if (seen.archiver.exists()) plan.steps.Do(StopArchiver{});
    if (seen.base_run.exists()) plan.steps.Do(StopBase{});
  } else if (view.topology() != nullptr && view.topology()->complete()) {
    return ArchivePlanner(spec, seen, now).Run(view);
  } else if (!seen.topologies.known() && last != nullptr) {
    plan.condition = *last;
    plan.state = seen.last.archive;
  } else {
    plan.condition = {kArchivingType, ConditionStatus::kUnknown, "Waiting",
                      "the archiver starts when the collection has been created or restored",
                      SteadyTime()};
  }
  return plan;
}

nlohmann::json ArchiveJson(const ArchiveState& state) {
  nlohmann::json out = nlohmann::json::object();
  if (state.window != 0) {
    out["window"] = ToHex(state.window);
    out["hasBase"] = !state.needs_base;
  }
  if (state.behind && state.archived_millis != 0) {
    const absl::Time time = absl::FromUnixMillis(static_cast<std::int64_t>(state.archived_millis));
    out["archivedUntil"] = absl::FormatTime("%Y-%m-%dT%H:%M:00Z", time, absl::UTCTimeZone());
  }
  return out;
}

}  // namespace etalon::controller
