// Reads whole buckets for backups: each from one store snapshot, a page at a time, in the read
// pool. A read goes on even if its bucket moves away, so a large bucket always finishes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/record_expiry.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/read_pool.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "proto/spaces.h"
#include "storage/node/base/background_budget.h"

namespace etalon::storage {

// Core executor only.
class BucketReads {
 public:
  using Done = UniqueFunction<void(Result<v1::ReadBucketResponse>)>;

  // Each read keeps a snapshot, which holds memory and disk space.
  static constexpr std::size_t kMaxReads = 8;
  // A snapshot keeps the writes that were in memory when it was taken. Snapshots between the same
  // two checkpoints share them, so reads may date from at most this many checkpoints.
  static constexpr std::size_t kMaxCheckpoints = 2;
  // A read ends when no page has been requested for this long.
  static constexpr Duration kLease = std::chrono::minutes(2);
  // At a limit, a new read replaces one that has been idle for this long. The reads of a killed
  // backup therefore delay the next one only briefly.
  static constexpr Duration kReplaceAfter = std::chrono::seconds(10);
  static constexpr std::uint32_t kMaxPageBytes = 1u << 20;

  // What a read shows.
  struct View {
    std::unique_ptr<store::Snapshot> snapshot;
    LogIndex checkpoint;  // The store's last one.
    store::KeyRange range;
    v1::ReadBucketResponse origin;     // Every page repeats these fields.
    bucket::ExpiryFilter expiry = {};  // Only its spaces and corrections are used.
    std::uint32_t bucket_count = 0;
    SpaceSet dropped_spaces = {};  // Their records are omitted.
  };

  // The arguments must outlive the instance.
  BucketReads(const Clock& clock, Executor& core, ReadPool& readers, BackgroundBudget& budget)
      : clock_(clock), core_(core), readers_(readers), budget_(budget) {}
  ~BucketReads();
  BucketReads(const BucketReads&) = delete;
  BucketReads& operator=(const BucketReads&) = delete;

  // Starts a read and returns its first page. OVERLOADED at a limit.
  void Start(const v1::ReadBucketRequest& request, View view, Done done);
  // Returns a later page. SCAN_RESTARTED if the read has ended, or if this is not its next page.
  void Continue(const v1::ReadBucketRequest& request, Done done);

 private:
  struct Read;

  bool HasRoom(LogIndex checkpoint) const;
  Status MakeRoom(LogIndex checkpoint);
  void OnPage(std::uint64_t id, bool yields, Result<v1::ReadBucketResponse> page, Done done);
  void End(std::uint64_t id);

  const Clock& clock_;
  Executor& core_;
  ReadPool& readers_;
  BackgroundBudget& budget_;
  std::map<std::uint64_t, std::shared_ptr<Read>> reads_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
