#include "storage/node/journal/journal_trimmer.h"

#include <algorithm>
#include <string>
#include <utility>

namespace etalon::storage {
namespace {

constexpr std::uint64_t kJournalSteps = 16;
constexpr std::uint64_t kVolumeShares = 5;
constexpr std::uint64_t kMaxUnloggedMillis = 60'000;

std::uint64_t AgeAt(LogTime now, std::uint64_t log_time_millis) {
  return now.value() - std::min(now.value(), log_time_millis);
}

std::uint64_t MillisLeft(std::uint64_t limit_seconds, std::uint64_t age_millis) {
  return limit_seconds * 1000 - std::min(limit_seconds * 1000, age_millis);
}

}  // namespace

std::optional<v1::TrimJournal> PlanTrim(const v1::JournalState& state, const v1::JournalPoint& end,
                                        const JournalLimits& limits, LogTime now) {
  const auto& points = state.points();
  v1::TrimJournal trim;
  const v1::JournalPoint& last = *points.rbegin();
  trim.set_add_point(
      end.bytes() > last.bytes() &&
      (end.bytes() - last.bytes() >= limits.max_bytes / kJournalSteps ||
       AgeAt(now, last.log_time_millis()) >= limits.retention_millis / kJournalSteps ||
       limits.disk_full));
  for (int i = 1; i < points.size(); ++i) {
    const bool old = AgeAt(now, points[i].log_time_millis()) >= limits.retention_millis;
    const bool too_large = end.bytes() - points[i - 1].bytes() > limits.max_bytes;
    if (!old && !too_large && !(limits.disk_full && i == 1)) break;
    trim.set_up_to(points[i].index());
    trim.set_early(!old);
  }
  if (!trim.add_point() && trim.up_to() == 0) return std::nullopt;
  return trim;
}

v1::JournalInfo DescribeJournal(const bucket::StateMachine& state, LogTime now) {
  const bucket::ChangeJournal& journal = state.journal();
  const v1::ChangeFeed& feed = state.topology().changes();
  v1::JournalInfo info;
  info.set_bytes(journal.end().bytes() - journal.start().bytes());
  info.set_span_millis(AgeAt(now, journal.start().log_time_millis()));
  info.set_truncated(journal.state().trimmed_early() &&
                     MillisLeft(feed.retention_seconds(), info.span_millis()) > 0);
  if (state.retired()) {
    const std::uint64_t age = AgeAt(now, journal.end().log_time_millis());
    info.set_await_millis(MillisLeft(feed.retention_seconds(), age));
    info.set_keep_millis(std::min(MillisLeft(feed.retired_seconds(), age), info.await_millis()));
  }
  for (const std::string& name : feed.consumers()) {
    v1::ConsumerInfo& consumer = *info.add_consumers();
    consumer.set_name(name);
    const v1::ConsumerPosition position = journal.PositionOf(name);
    if (position.index() >= journal.end().index()) continue;
    consumer.set_lag_millis(AgeAt(now, position.log_time_millis()));
    if (info.await_millis() > 0) info.add_awaited(name);
  }
  return info;
}

void JournalTrimmer::OnTick() {
  if (in_flight_ || !parts_.replica.IsLeader()) return;
  const bucket::StateMachine& state = parts_.replica.State();
  const bucket::ChangeJournal& journal = state.journal();
  if (!journal.on()) return;
  const SteadyTime now = parts_.context.Now();
  if (now >= next_measurement_) {
    next_measurement_ = now + std::chrono::seconds(1);
    volume_bytes_ = disk_.CapacityBytes();
  }
  const v1::ChangeFeed& feed = state.topology().changes();
  JournalLimits limits{.retention_millis = feed.retention_seconds() * 1000,
                       .max_bytes = feed.max_bytes()};
  if (volume_bytes_ != 0) {
    limits.max_bytes = std::min(limits.max_bytes, volume_bytes_ / kVolumeShares);
  }
  if (now >= next_trim_for_disk_ &&
      parts_.admission.WritesAllowed().reason() == Reason::kDiskFull) {
    next_trim_for_disk_ = now + kFullDiskPause;
    limits.disk_full = true;
  }
  const LogTime time = parts_.proposer.NextLogTime();
  const std::optional<v1::TrimJournal> trim =
      PlanTrim(journal.state(), journal.end(), limits, time);
  // An empty command starts the history of a new term. It also records the log time, of which a new
  // leader would lose what has passed since the last entry.
  const bool ages = journal.end().bytes() > journal.start().bytes() || state.retired();
  const bool unlogged = AgeAt(time, state.log_time().value()) >= kMaxUnloggedMillis;
  if (!trim && Term(state.history().term()) == state.applied_term() && !(ages && unlogged)) return;
  v1::Control control;
  *control.mutable_trim_journal() = trim.value_or(v1::TrimJournal());
  in_flight_ = true;
  parts_.proposer.ProposeControl(std::move(control),
                                 tasks_.Bind([this](const Status&) { in_flight_ = false; }));
}

std::string JournalTrimmer::DescribeTruncation() const {
  if (!parts_.replica.IsLeader() || !parts_.replica.State().journal().on()) return "";
  const v1::JournalInfo info =
      DescribeJournal(parts_.replica.State(), parts_.proposer.NextLogTime());
  if (!info.truncated()) return "";
  return "the change journal holds less than spec.changes.retentionSeconds, because of its size "
         "limit or a full disk. Raise spec.changes.maxBytesPerShard and the volume size, or lower "
         "the retention";
}

}  // namespace etalon::storage
