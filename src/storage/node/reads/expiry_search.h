// One bounded search for expired records or those of dropped spaces, as a job of the read pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/record_expiry.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "proto/spaces.h"

namespace etalon::storage {

class ExpirySearch {
 public:
  // It stops at any of these limits.
  static constexpr std::size_t kMaxFound = 8192;
  static constexpr std::size_t kMaxSteps = 32768;
  static constexpr std::uint64_t kMaxBytes = std::uint64_t{8} << 20;

  struct Record {
    std::string key;  // The store key.
    RoutingValue value;
    UnixTime expiry;
  };
  struct Findings {
    std::deque<Record> expired;
    std::map<std::uint32_t, UnixTime> earliest;  // Of the other records, by base bucket.
    std::deque<store::KeyRange> unread;
    double yield = 0;  // The expired share of the records or bytes read, whichever is larger.
    std::uint64_t bytes = 0;  // Of the records read.
  };

  // All records of those `spaces` that have no TTL in `filter` count as expired since time zero.
  // Their buckets are also reported as due, so that another search confirms the removal.
  ExpirySearch(SpaceSet spaces, bucket::ExpiryFilter filter, std::uint32_t bucket_count)
      : spaces_(std::move(spaces)), filter_(std::move(filter)), bucket_count_(bucket_count) {}

  // Finds the records that have expired by the filter's settled time. Call it once.
  Result<Findings> Run(const store::Snapshot& snapshot, std::deque<store::KeyRange> ranges);

 private:
  bool Full() const;
  // Examines the iterator's record, and advances to the next one that may be in the spaces.
  Status Step(store::Iterator& it);
  void Examine(std::string_view key, const store::DataKeyParts& parts, std::string_view stored);

  const SpaceSet spaces_;
  const bucket::ExpiryFilter filter_;
  const std::uint32_t bucket_count_;
  Findings findings_;
  std::size_t steps_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t expired_bytes_ = 0;
};

}  // namespace etalon::storage
