#include "storage/node/scrubber.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace etalon::storage {
namespace {

constexpr std::uint64_t kScrubPartBytes = std::uint64_t{4} << 20;
constexpr std::uint64_t kVerificationPartBytes = std::uint64_t{16} << 20;
// A restart repeats the current table, so one table must not take days.
constexpr double kMinScrubBytesPerSecond = 256 << 10;
// The share of the interval over which a large store is read.
constexpr double kScrubShareOfInterval = 0.9;

constexpr Duration kRereadAfter = std::chrono::seconds(1);
constexpr Duration kLongestReadPause = std::chrono::minutes(1);
constexpr Duration kFirstVerifyPause = std::chrono::seconds(2);
constexpr Duration kLongestVerifyPause = std::chrono::minutes(10);
// A damaged replica may be the only one, so its verifications leave the disk to calls.
constexpr int kRestPerVerification = 10;

constexpr Duration kSaveProgressWithin = std::chrono::minutes(1);
// The saved age is all that a restart can rely on if the wall clock has gone back.
constexpr Duration kSaveAgeWithin = std::chrono::hours(1);

std::uint64_t WholeMillis(Duration duration) {
  return static_cast<std::uint64_t>(duration / std::chrono::milliseconds(1));
}

// Returns false at the end of the pass.
bool AdvancePast(const store::Store::Verified& part, ScrubPosition& position) {
  position.cursor = part.cursor;
  return !part.cursor.empty() || !std::exchange(position.in_log, true);
}

}  // namespace

Scrubber::Scrubber(Env& env, const NodeOptions& options, store::StoreSet& stores,
                   log::SegmentedLog& log, BackgroundBudget& budget)
    : env_(env),
      options_(options),
      stores_(stores),
      log_(log),
      budget_(budget),
      record_(ReadScrubRecord(env.disk, env.clock.WallNow()).value_or(ScrubRecord())),
      passed_at_(Now() - record_.age),
      unresolved_(record_.state != v1::Integrity::INTACT),
      damaged_at_(Now()),
      verify_at_(Now()),
      read_at_(Now()) {
  ScheduleScrub();
  if (options_.scrub_interval > Duration::zero()) SaveWithin(kSaveProgressWithin);
}

Status Scrubber::StoreDamage() const {
  const store::Store* store = stores_.Current();
  return store == nullptr ? OkStatus() : store->Damage();
}

bool Scrubber::damaged() const {
  return (record_.state != v1::Integrity::INTACT && !StoreWasReplaced()) || !StoreDamage().ok();
}

std::uint64_t Scrubber::TotalBytes() const {
  const store::Store* store = stores_.Current();
  return log_.SizeBytes() + (store == nullptr ? 0 : store->ApproximateBytes("", ""));
}

Duration Scrubber::ScrubTime(std::uint64_t bytes) const {
  using Seconds = std::chrono::duration<double>;
  const double pass_seconds = kScrubShareOfInterval * Seconds(options_.scrub_interval).count();
  const double rate =
      std::max(kMinScrubBytesPerSecond, static_cast<double>(TotalBytes()) / pass_seconds);
  return std::chrono::duration_cast<Duration>(Seconds(static_cast<double>(bytes) / rate));
}

void Scrubber::OnTick() {
  ObserveStore();
  if (unresolved_ && Now() >= verify_at_) StartVerification();
  ReadIfDue();
  SaveIfDue();
}

// ---- the verdict -------------------------------------------------------------------------------

void Scrubber::ObserveStore() {
  if (StoreWasReplaced()) {
    record_.generation = stores_.CurrentName();
    record_.position = {};
    unresolved_ = false;
    failures_.clear();
    finished_.reset();
    // Its caller is still waiting for a result.
    if (running_) running_ = Verification{.began = Now(), .total_bytes = TotalBytes()};
    reads_.CancelAll();
    reading_ = false;
    ScheduleScrub();
  }
  if (const Status damage = StoreDamage(); !damage.ok()) OnFailure(damage);
  while (!failures_.empty() && Now() - failures_.front() >= kFailureWindow) failures_.pop_front();
  if (!unresolved_ && failures_.size() < kMaxFailures) SetState(v1::Integrity::INTACT);
}

void Scrubber::OnFailure(const Status& failure) {
  if (std::exchange(unresolved_, true)) return;
  if (failures_.size() == kMaxFailures) failures_.pop_front();
  failures_.push_back(Now());
  record_.cause = failure.message();
  // A running verification may have passed the place already.
  if (running_) running_->position = {};
  if (record_.state == v1::Integrity::INTACT) {
    damaged_at_ = Now();
    verify_at_ = Now();
    verify_pause_ = {};
  }
  SetState(failures_.size() < kMaxFailures ? v1::Integrity::SUSPECT : v1::Integrity::DAMAGED);
}

void Scrubber::SetState(v1::Integrity::State state) {
  if (std::exchange(record_.state, state) == state) return;
  if (state == v1::Integrity::INTACT) {
    record_.cause.clear();
    env_.log.Info("store_intact");
  } else {
    env_.log.Warning(state == v1::Integrity::SUSPECT ? "store_suspect" : "store_damaged",
                     {{"why", record_.cause}});
  }
  SaveWithin(Duration::zero());
}

// ---- passes ------------------------------------------------------------------------------------

void Scrubber::StartVerification() {
  ObserveStore();
  if (running_) return;
  running_ = Verification{.began = Now(), .total_bytes = TotalBytes()};
  ReadIfDue();
}

void Scrubber::ReadIfDue() {
  store::Store* store = stores_.Current();
  if (reading_ || Now() < read_at_) return;
  if (!running_ && (unresolved_ || store == nullptr || Now() < scrub_at_)) return;
  reading_ = true;
  const ScrubPosition from = running_ ? running_->position : record_.position;
  const std::uint64_t bytes = running_ ? kVerificationPartBytes : kScrubPartBytes;
  auto done = reads_.Bind([this, verifying = running_.has_value(), from](const Result<Part>& part) {
    reading_ = false;
    // The result is dropped if its pass has started again meanwhile.
    const bool current = from == (verifying ? running_->position : record_.position);
    if (current && !StoreWasReplaced()) OnPart(verifying, part);
    if (!StoreWasReplaced()) ReadIfDue();
  });
  if (from.in_log) {
    using LogPart = Result<log::SegmentedLog::VerifiedPart>;
    log_.Verify(from.cursor, bytes, [done = std::move(done)](const LogPart& part) mutable {
      part.ok() ? done(Part{part->cursor, part->bytes, part->damage}) : done(part.status());
    });
  } else if (store != nullptr) {
    store->Verify(from.cursor, bytes, std::move(done));
  } else {
    done(Part());
  }
}

void Scrubber::OnPart(bool of_verification, const Result<Part>& part) {
  if (!part.ok()) {
    env_.log.Warning("scrub_delayed", {{"why", part.status().ToString()}});
    read_pause_ = std::clamp(2 * read_pause_, kRereadAfter, kLongestReadPause);
    read_at_ = Now() + read_pause_;
    return;
  }
  read_pause_ = {};
  using enum BackgroundBudget::Work;
  budget_.Spend(part->bytes, of_verification ? kRepair : kOther);
  of_verification ? OnVerified(*part) : OnScrubbed(*part);
}

void Scrubber::OnScrubbed(const Part& part) {
  if (!part.damage.ok() && !record_.position.in_log) return OnFailure(part.damage);
  if (!AdvancePast(part, record_.position)) return OnPassComplete();
  scrub_at_ = Now() + ScrubTime(part.bytes);
  SaveWithin(kSaveProgressWithin);
}

void Scrubber::OnVerified(const Part& part) {
  Verification& pass = *running_;
  pass.bytes += part.bytes;
  if (!part.damage.ok() && !pass.position.in_log) {
    const ScrubPosition failed = pass.position;
    OnFailure(part.damage);
    if (std::exchange(pass.failed_before, true)) return EndVerification(part.damage);
    // One failure may be a passing one, and is no reason to replace a volume.
    pass.position = failed;
    read_at_ = Now() + kRereadAfter;
    return;
  }
  if (pass.damage.empty()) pass.damage = part.damage.message();
  if (AdvancePast(part, pass.position)) return;
  store::Store* store = stores_.Current();
  // A failure since the last tick is newer than this pass, and the next tick takes it up.
  if (!unresolved_ || store == nullptr) return EndVerification(OkStatus());
  store->ForgetDamage();
  EndVerification(store->Damage());
}

void Scrubber::EndVerification(const Status& damage) {
  finished_ = std::exchange(running_, std::nullopt);
  finished_->ended = Now();
  verify_pause_ = std::clamp(2 * verify_pause_, kFirstVerifyPause, kLongestVerifyPause);
  const Duration took = Now() - finished_->began - kRereadAfter;
  verify_at_ = Now() + std::max(verify_pause_, kRestPerVerification * took);
  unresolved_ = !damage.ok();
  if (unresolved_) {
    record_.cause = finished_->damage = damage.message();
    return SetState(v1::Integrity::DAMAGED);
  }
  OnPassComplete();
  ObserveStore();
}

void Scrubber::OnPassComplete() {
  passed_at_ = Now();
  record_.position = {};
  ScheduleScrub();
  SaveWithin(Duration::zero());
}

// A pass begins so that it ends one interval after the previous one.
void Scrubber::ScheduleScrub() {
  if (options_.scrub_interval == Duration::zero()) {
    scrub_at_ = SteadyTime::max();
  } else if (record_.position != ScrubPosition()) {
    scrub_at_ = Now();
  } else {
    scrub_at_ = passed_at_ + options_.scrub_interval - ScrubTime(TotalBytes());
  }
}

// ---- the file ----------------------------------------------------------------------------------

void Scrubber::SaveWithin(Duration delay) { save_at_ = std::min(save_at_, Now() + delay); }

void Scrubber::SaveIfDue() {
  if (saving_ || Now() < save_at_ || stores_.Current() == nullptr) return;
  saving_ = true;
  save_at_ =
      options_.scrub_interval > Duration::zero() ? Now() + kSaveAgeWithin : SteadyTime::max();
  record_.age = Now() - passed_at_;
  env_.disk.bulk().Submit(WriteScrubRecord(record_, env_.clock.WallNow()),
                          tasks_.Bind([this](const Status& status) {
                            saving_ = false;
                            if (!status.ok()) SaveWithin(kSaveProgressWithin);
                          }));
}

// ---- observation -------------------------------------------------------------------------------

void Scrubber::Describe(v1::Integrity* out) const {
  out->set_scrub_age_millis(WholeMillis(Now() - passed_at_));
  out->set_scrub_interval_millis(WholeMillis(options_.scrub_interval));
  if (record_.state != v1::Integrity::INTACT && !StoreWasReplaced()) {
    out->set_state(record_.state);
    out->set_cause(record_.cause);
    out->set_damage_age_millis(WholeMillis(Now() - damaged_at_));
  } else if (const Status damage = StoreDamage(); !damage.ok()) {
    out->set_state(v1::Integrity::SUSPECT);
    out->set_cause(damage.message());
  }
  const auto describe = [this](const Verification& pass, v1::Verification* shown) {
    shown->set_began_millis_ago(WholeMillis(Now() - pass.began));
    shown->set_bytes(pass.bytes);
    shown->set_total_bytes(pass.total_bytes);
    shown->set_damage(pass.damage);
  };
  if (running_) describe(*running_, out->mutable_running());
  if (!finished_ || StoreWasReplaced()) return;
  describe(*finished_, out->mutable_finished());
  out->mutable_finished()->set_ended_millis_ago(WholeMillis(Now() - finished_->ended));
}

void Scrubber::AddAlerts(AlertFacts* facts) const {
  v1::Integrity verdict;
  Describe(&verdict);
  const Duration age = Now() - passed_at_;
  if (verdict.state() == v1::Integrity::SUSPECT) {
    facts->Report(AlertCode::kStoreFailure,
                  fmt::format("{} is verifying its files to see whether this failure lasts: {}",
                              options_.replica, verdict.cause()));
  } else if (verdict.state() == v1::Integrity::DAMAGED) {
    facts->Report(
        AlertCode::kStoreFailure,
        fmt::format("{} is damaged{}: {}. The operator repairs or replaces it when that is safe; "
                    "if it cannot, its condition Damaged says what to do",
                    options_.replica, unresolved_ ? "" : ", because its reads keep failing",
                    verdict.cause()));
  } else if (options_.scrub_interval > Duration::zero() && age > 2 * options_.scrub_interval) {
    facts->Report(AlertCode::kScrubOverdue,
                  fmt::format("{} has not read all of its files for {} h. Run etalonctl status "
                              "--verify",
                              options_.replica, age / std::chrono::hours(1)));
  }
}

}  // namespace etalon::storage
