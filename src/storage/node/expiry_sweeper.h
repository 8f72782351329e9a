// Removes expired records, on a leader (docs/internals/expiry.md). It alternates between a search
// in the read pool and rounds of RemoveExpired entries. Only disk space depends on it, and no
// result. A second instance purges dropped spaces (docs/internals/dropping-spaces.md).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/rows.h"
#include "engine/store/keys.h"
#include "env/task_scope.h"
#include "etalon/v1/log.pb.h"
#include "storage/node/base/background_budget.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/base/stats.h"
#include "storage/node/calls/write_pacer.h"
#include "storage/node/reads/expiry_search.h"

namespace etalon::storage {

// Core executor only.
class ExpirySweeper {
 public:
  enum class Goal : std::uint8_t { kExpiredRecords, kDroppedSpaces };
  // Returns ExpiryFilter::settled of the bucket.
  using SettledTime = UniqueFunction<UnixTime(RoutingValue)>;

  static constexpr std::size_t kEntryKeys = 256;
  static constexpr std::size_t kEntryBytes = std::size_t{256} << 10;
  // The longest pause between two searches, and the one after a failure.
  static constexpr Duration kMaxPause = std::chrono::seconds(2);

  // The references must outlive the instance.
  ExpirySweeper(Goal goal, const ReplicaParts& parts, SettledTime settled_time, Stats& stats,
                BackgroundBudget& budget)
      : goal_(goal),
        context_(parts.context),
        replica_(parts.replica),
        admission_(parts.admission),
        proposer_(parts.proposer),
        settled_time_(std::move(settled_time)),
        stats_(stats),
        budget_(budget) {}

  // The pause after a search that took this long. See ExpirySearch::Findings::yield.
  static Duration PauseAfter(Duration elapsed, double yield);

  // Starts the next search or round, if one is due.
  void OnTick();
  // As in bucket::Observer.
  void OnExpiringRecord(std::uint32_t base_bucket, UnixTime expiry);
  void OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row);
  void OnLeadershipLost() { sweep_.reset(); }

  // For kDroppedSpaces: v1::InfoResponse::purged_digest.
  std::optional<std::uint64_t> purged_digest() const;

 private:
  // Lasts for one leadership and one set of spaces and corrections. Every record that can
  // expire in a sweepable bucket is covered by `earliest`, `unread`, `expired` or an entry in
  // flight.
  struct Sweep {
    std::uint64_t topology_version = 0;  // `spaces` is known to hold for it.
    SpaceSet spaces;
    std::shared_ptr<const bucket::ExpiryCorrections> corrections;
    std::vector<UnixTime> earliest;  // By base bucket. Zero means unknown.
    std::uint32_t cursor = 0;
    std::deque<store::KeyRange> unread;
    std::deque<ExpirySearch::Record> expired;
    std::size_t in_flight = 0;  // A search, or entries.
    std::size_t written = 0;    // Expiring records since the last round began or search ended.
    std::optional<std::uint64_t> purged_digest;
    TaskScope tasks;
  };

  // Starts a new sweep if the applied state needs one. Returns false if it needs none.
  bool UpdateSweep();
  // Sets the digest if the last search of every bucket has found nothing.
  void FinishPurge();
  void Lower(std::uint32_t base_bucket, UnixTime expiry);
  bool HasSweepablePart(std::uint32_t base_bucket) const;
  void TakeDueBuckets();
  void Search(bool disk_full);
  void OnFindings(ExpirySearch::Findings findings);
  void ProposeRound();
  // Takes the records of one entry from `expired`. It has no keys if none may be removed now.
  v1::RemoveExpired TakeEntry();
  void OnFailure(const Status& status);
  // Ends one part of what is in flight, and schedules the next step after the last.
  void Continue();

  const Goal goal_;
  ReplicaContext& context_;
  const ReplicaView& replica_;
  const WriteAdmission& admission_;
  Proposer& proposer_;
  SettledTime settled_time_;
  Stats& stats_;
  BackgroundBudget& budget_;
  std::unique_ptr<Sweep> sweep_;
  WritePacer pacer_;
  SteadyTime next_search_;
  SteadyTime next_lap_;
};

}  // namespace etalon::storage
