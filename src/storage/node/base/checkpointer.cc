#include "storage/node/base/checkpointer.h"

#include <algorithm>
#include <utility>

#include "common/random.h"

namespace etalon::storage {

Checkpointer::Checkpointer(const Clock& clock, Logger& log, Limits limits,
                           UniqueFunction<void(const Status&)> fatal)
    : clock_(clock), log_(log), limits_(limits), fatal_(std::move(fatal)), began_at_(clock.Now()) {}

Duration Checkpointer::StaggeredInterval(Duration interval, MemberId member) {
  return Random(member.value()).Between(interval * 2 / 3, interval);
}

void Checkpointer::SetStore(store::Store& store, LogIndex index) {
  store_ = &store;
  index_ = index;
  in_progress_ = false;
}

void Checkpointer::BeginIfDue(LogIndex applied) {
  if (in_progress_) return;
  const Duration elapsed = clock_.Now() - began_at_;
  const bool due =
      applied > index_ && (applied_bytes_ >= limits_.applied_bytes || elapsed >= limits_.interval);
  if (due || (elapsed >= kHealEvery && !store_->Health().ok())) Begin(applied, nullptr);
}

void Checkpointer::Begin(LogIndex applied, store::Store::Done done) {
  in_progress_ = true;
  applied_bytes_ = 0;
  began_at_ = clock_.Now();
  store_->Checkpoint(
      tasks_.Bind([this, store = store_, applied, done = std::move(done)](Status status) mutable {
        OnFinished(store, applied, status);
        if (done) done(std::move(status));
      }));
}

void Checkpointer::OnFinished(const store::Store* store, LogIndex applied, const Status& status) {
  const std::string previous_error = std::exchange(last_error_, status.message());
  if (store == store_) {
    in_progress_ = false;
    if (status.ok()) index_ = std::max(index_, applied);
  }
  if (status.ok()) {
    if (!previous_error.empty()) log_.Info("checkpoint_succeeds_again");
  } else if (status.code() == Code::kDataLoss && status.reason() != Reason::kCorrupt) {
    fatal_(status.Annotate("checkpoint"));
  } else if (previous_error != status.message()) {
    log_.Warning("checkpoint_failed", {{"why", status.ToString()}});
  }
}

}  // namespace etalon::storage
