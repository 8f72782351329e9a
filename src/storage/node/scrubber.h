// Reads a replica's files to find damage, and owns the verdict on them (docs/internals/store.md).
//
// A failed read makes an INTACT replica SUSPECT, and starts a verification: a pass at full speed.
// If that reads the whole store, the replica is INTACT again. If not, or if failures keep
// returning, it is DAMAGED, and verifies again with backoff. The scrub is a slow pass, once in each
// interval. Damage in the log is reported, but is not part of the verdict, because the log heals.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "engine/log/log.h"
#include "engine/store/store_set.h"
#include "env/env.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/alerts.h"
#include "storage/node/base/background_budget.h"
#include "storage/node/base/options.h"
#include "storage/node/base/scrub_record.h"

namespace etalon::storage {

// Core executor only.
class Scrubber {
 public:
  // So many failures within kFailureWindow are DAMAGED, although each of them has passed.
  static constexpr std::size_t kMaxFailures = 3;
  static constexpr Duration kFailureWindow = std::chrono::hours(1);

  // Reads its file synchronously. The arguments must outlive the instance.
  Scrubber(Env& env, const NodeOptions& options, store::StoreSet& stores, log::SegmentedLog& log,
           BackgroundBudget& budget);

  void OnTick();
  // Does nothing if a verification is running.
  void StartVerification();

  // True if it is SUSPECT or DAMAGED. Cheap: for every call.
  bool damaged() const;
  // Sets the fields that are about the verdict, the scrub and verifications.
  void Describe(v1::Integrity* out) const;
  void AddAlerts(AlertFacts* facts) const;

 private:
  using Part = store::Store::Verified;

  struct Verification {
    SteadyTime began;
    SteadyTime ended = {};
    std::uint64_t total_bytes = 0;
    std::uint64_t bytes = 0;
    ScrubPosition position = {};
    bool failed_before = false;  // A part has been read a second time.
    std::string damage = {};
  };

  SteadyTime Now() const { return env_.clock.Now(); }
  bool StoreWasReplaced() const { return record_.generation != stores_.CurrentName(); }
  Status StoreDamage() const;
  std::uint64_t TotalBytes() const;
  // How long the scrub takes for so many bytes.
  Duration ScrubTime(std::uint64_t bytes) const;

  void ObserveStore();
  void OnFailure(const Status& failure);
  void SetState(v1::Integrity::State state);

  void ReadIfDue();
  void OnPart(bool of_verification, const Result<Part>& part);
  void OnScrubbed(const Part& part);
  void OnVerified(const Part& part);
  void EndVerification(const Status& damage);
  void OnPassComplete();
  void ScheduleScrub();

  void SaveWithin(Duration delay);
  void SaveIfDue();

  Env& env_;
  const NodeOptions& options_;
  store::StoreSet& stores_;
  log::SegmentedLog& log_;
  BackgroundBudget& budget_;

  ScrubRecord record_;
  SteadyTime passed_at_;  // The end of the last complete pass. It may precede this process.
  SteadyTime scrub_at_;   // Of the scrub's next part.

  bool unresolved_ = false;  // No verification has succeeded since the latest failure.
  SteadyTime damaged_at_;
  std::deque<SteadyTime> failures_;  // The latest kMaxFailures.
  std::optional<Verification> running_;
  std::optional<Verification> finished_;
  SteadyTime verify_at_;  // Of the next verification, while a failure is unresolved.
  Duration verify_pause_{};

  bool reading_ = false;
  SteadyTime read_at_;  // No part is read before this, after one has failed.
  Duration read_pause_{};

  bool saving_ = false;
  SteadyTime save_at_ = SteadyTime::max();

  TaskScope reads_;  // Those of the current store.
  TaskScope tasks_;
};

}  // namespace etalon::storage
