// Reads one page of a scan from a store snapshot. Scans (scans.h) owns cursors and leases.
//
// A page has at most `limit` records and kScanPageBytes; a larger record is a page of its own.
// A read fails with bucket::ExpiryUnsettled(), or with STALE_TOPOLOGY at a record of an unknown
// space.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/state_machine.h"
#include "engine/bucket/store_view.h"
#include "engine/store/keys.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/topology.pb.h"
#include "proto/spaces.h"
#include "storage/node/reads/page_budget.h"

namespace etalon::storage {

// How often a page skips records of other spaces. Then it ends at the next routing value, or after
// twice as many skips, so that it does not block the loop. It may be empty.
inline constexpr std::uint32_t kMaxScanSkips = 2048;

// A copy of what a page needs of the topology.
struct ScanSchema {
  explicit ScanSchema(const bucket::StateMachine& state);

  std::uint64_t version;
  std::uint32_t format;
  std::uint32_t bucket_count;
  v1::ShardBy shard_by;
  std::map<SpaceId, std::string> space_names;
  std::shared_ptr<const bucket::TtlSpaces> ttl_spaces;
  SpaceSet hidden_spaces;  // The closed and the dropped ones.
  // v1::ScanOrigin::hidden_spaces by the space that a scan names, unless it is 0.
  std::map<std::string, std::uint64_t> hidden_digests;
};

// The bounds of a page with ScanArgs.end_place. Both are the prefixes of places.
struct ScanSpan {
  std::string page_end;  // The shard serves all buckets from the call's up to here.
  std::string scan_end;  // Not before `page_end`.
};

class ScanPageReader {
 public:
  struct Page {
    v1::ScanResult result;  // Only the records are set.
    std::string next;       // The `from` of the next page; empty after the last one.
  };

  // `schema` outlives the reader. It may know more spaces than `expiry`, which gives the times.
  ScanPageReader(const ScanSchema& schema, bucket::StoreView view, std::uint32_t limit,
                 const bucket::ExpiryFilter& expiry)
      : schema_(schema),
        view_(view),
        limit_(limit),
        expiry_{schema.ttl_spaces, expiry.settled, expiry.current, expiry.corrections} {}

  // The records with store keys in [from, end), in that order. `space` 0 means all spaces.
  Result<Page> ReadRange(std::string_view from, std::string_view end, SpaceId space) const;

  // The records under several record prefixes, merged by space and key, and then by prefix.
  // `suffixes` bounds what follows the prefix. `from` is empty for the first page, and remains
  // valid if the list of prefixes changes between pages. INVALID_ARGUMENT if no page of this scan
  // returned `from`.
  Result<Page> ReadMerged(const std::vector<std::string>& prefixes, const store::KeyRange& suffixes,
                          std::string_view from) const;

  // Like ReadRange, but misses no record if the pages come from different snapshots. `from` is the
  // start of a routing value or the `next` of such a page, and `end` is the end of a routing value.
  Result<Page> ReadByValue(std::string_view from, std::string_view end, SpaceId space) const;

  // A page of a resumable scan (ScanArgs.position) with ScanResult.next. Without a `span` it reads
  // only `bucket`. INVALID_ARGUMENT if the position is not in that bucket, or not in the span.
  Result<v1::ScanResult> ReadResumable(BucketId bucket, std::string_view position, SpaceId space,
                                       const std::optional<ScanSpan>& span) const;

 private:
  // Skips a record that is expired or hidden. False if the page is full.
  Result<bool> Add(const store::DataKeyParts& parts, std::string_view stored, Page* page,
                   PageBudget* budget) const;
  // A page within the records of one routing value: first the keyless ones, then the keyed ones.
  Result<Page> ReadWithinValue(RoutingValue value, std::string_view from, SpaceId space) const;

  const ScanSchema& schema_;
  const bucket::StoreView view_;
  const std::uint32_t limit_;
  const bucket::ExpiryFilter expiry_;
};

}  // namespace etalon::storage
