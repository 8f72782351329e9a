// Scans of one bucket (docs/develop/scans.md). By default all pages come from one store snapshot,
// which the serving replica holds under a lease. If the bucket moves, the lease runs out or the
// scan is evicted, the client must restart it.
//
// A page takes three steps, so that the second can run in the read pool: Plan, Read::Run and
// Complete. Plan may evict scans, and Run changes nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/random.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/records.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/reads/scan_pages.h"

namespace etalon::storage {

class Scans {
 public:
  static constexpr Duration kLease = std::chrono::seconds(30);  // renewed by every page
  static constexpr std::uint32_t kDefaultLimit = 1000;
  // Of one page with ScanArgs.end_place. Each is checked on the event loop.
  static constexpr std::uint32_t kMaxPageBuckets = 1024;
  // Above any of these limits, the scans that were used least recently are evicted.
  static constexpr std::size_t kMaxOpen = 1024;
  static constexpr std::uint64_t kMaxKeyBytes = 8u << 20;  // Of their sharding keys and bounds.
  // A snapshot keeps the store's unflushed writes in memory, and snapshots share them if they are
  // taken close together. A generation lasts for `checkpoint_bytes` of writes. The snapshots' own
  // versions of the index of those writes may take twice `checkpoint_bytes`.
  static constexpr std::size_t kMaxGenerations = 4;

  // The filter of a bucket for the call. Null if no space has a TTL.
  using FilterOf = std::function<bucket::ExpiryFilter(RoutingValue)>;

  // What all pages of a scan have in common.
  struct Scan {
    std::unique_ptr<store::Snapshot> snapshot;
    std::uint64_t generation = 0;
    bucket::RecordScope scope;
    RoutingValue value;
    BucketId bucket;              // At the shard's level.
    std::uint8_t part_level = 0;  // Of the bucket or the part of it that `whole_bucket` means.
    bool whole_bucket = false;
    bool of_map_run = false;
    std::optional<std::string> sharding_key;
    store::KeyRange range;  // Store keys for a whole bucket, else what follows the record prefix.
    SpaceId space;          // 0: all

    std::uint64_t KeyBytes() const;
  };

  // The read of one page. It owns all that it uses.
  struct Read {
    enum class Paging : std::uint8_t { kSnapshot, kStateless, kResumable };

    std::shared_ptr<const Scan> scan;
    std::shared_ptr<const ScanSchema> schema;
    Paging paging = Paging::kSnapshot;
    std::uint64_t id = 0;  // Of an open scan.
    std::string from;      // Empty for the first page.
    std::uint32_t limit = 0;
    std::optional<v1::ScanOrigin> origin;  // As of the snapshot, for a resumable scan.
    std::optional<ScanSpan> span;          // Likewise.

    // INVALID_ARGUMENT for a cursor of another scan, AMBIGUOUS_KEY (records.h), an error of
    // ScanPageReader, or a store error.
    Result<ScanPageReader::Page> Run(store::ReadMode mode) const;

   private:
    Result<ScanPageReader::Page> ReadRecords(store::ReadMode mode) const;
  };

  Scans(Random random, std::uint64_t checkpoint_bytes)
      : random_(random), checkpoint_bytes_(checkpoint_bytes) {}

  // Whether the arguments continue a scan that only the replica with its snapshot can serve.
  static bool NeedsSnapshot(const v1::ScanArgs& args);

  // The caller has checked that the bucket may be read here and now, at the call's level.
  // ABORTED/SCAN_RESTARTED: the cursor is of a scan that ended here or ran on another replica.
  // INVALID_ARGUMENT: malformed cursor or arguments. NOT_FOUND/UNKNOWN_SPACE.
  Result<Read> Plan(const v1::Call& call, const v1::ScanArgs& args,
                    const bucket::StateMachine& state, const store::Store& store,
                    const FilterOf& filter_of = nullptr);
  // Adds the cursor to a page, and opens, renews or ends its scan. A page may be empty before the
  // end. The same cursor returns the same page again, except that of the last one.
  v1::ScanResult Complete(const Read& read, ScanPageReader::Page page,
                          const bucket::StateMachine& state, SteadyTime now);

  // The row of `bucket` is not readable here any more: its scans go on on their snapshots for the
  // page under way only.
  void OnBucketGone(std::uint32_t bucket);
  // Rows stand at another level now: references are counted per bucket, so running scans end.
  void OnRebase();
  void Expire(SteadyTime now);

  std::uint64_t refs() const { return open_.size(); }
  std::uint32_t RefsOf(std::uint32_t bucket) const;

 private:
  struct Lease {
    std::uint64_t id = 0;
    std::shared_ptr<const Scan> scan;
    SteadyTime expires;
  };
  using Leases = std::list<Lease>;

  Result<Scan> Describe(const v1::Call& call, const v1::ScanArgs& args, std::uint8_t part_level,
                        const bucket::StateMachine& state, const store::Store& store) const;
  std::uint64_t Open(const std::shared_ptr<const Scan>& scan, const bucket::StateMachine& state,
                     SteadyTime now);
  Leases::iterator Close(Leases::iterator lease);
  template <class Predicate>
  void CloseIf(Predicate predicate);

  Random random_;
  const std::uint64_t checkpoint_bytes_;
  std::shared_ptr<const ScanSchema> schema_;  // Of the last page.
  Leases leases_;                             // In the order of eviction.
  std::map<std::uint64_t, Leases::iterator> open_;
  std::map<std::uint64_t, std::size_t> generations_;  // The number of open scans in each.
  std::uint64_t key_bytes_ = 0;
};

}  // namespace etalon::storage
