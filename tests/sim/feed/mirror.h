// A copy of a collection's records, made by a scan and kept current by the change feed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "sim/collection.h"

namespace etalon::sim {

using ScannedRecords = std::vector<v1::Record>;

// Scans all buckets in mode rw, and retries each page until it succeeds.
void ScanCollection(Collection& collection, std::function<void(const ScannedRecords&)> done);

// These assume String keys and the hash Crc32.
std::uint64_t RoutingValueOfKey(const std::string& sharding_key);
const std::string& BytesOfKey(const api::v1::ShardingKey& key);
bool SelectsKey(const api::v1::WatchRequest& selection, std::uint32_t bucket_count,
                const std::string& sharding_key);
bool SelectsSpace(const api::v1::WatchRequest& selection, const std::string& space);

class Mirror {
 public:
  // It keeps the records that a watch with this request selects.
  Mirror(const api::v1::WatchRequest& selection, std::uint32_t bucket_count,
         const ScannedRecords& records);

  void Apply(const api::v1::WatchResponse& response);
  // Describes a record in which the two differ. Empty if there is none.
  std::string Compare(const Mirror& scanned) const;

 private:
  using Key = std::tuple<std::string, std::string, std::string>;  // Owner, space and key.
  using Value = std::pair<std::string, std::uint64_t>;            // With its expiry.

  void Apply(const std::string& owner, const api::v1::RecordChange& change);

  std::map<Key, Value> records_;
};

}  // namespace etalon::sim
