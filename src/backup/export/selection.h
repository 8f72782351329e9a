// Which records an export takes, from a collection or from a backup.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/format/places.h"
#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

// Keys and buckets add up, and without either all buckets are selected. The space narrows that.
struct SelectionOptions {
  std::string space = {};                       // Empty means all.
  std::vector<std::string> sharding_keys = {};  // An Int64 key is in decimal.
  std::vector<std::string> buckets = {};        // Lists such as "0-3,7" at level 0, or "0-3,7/1".
};

// The default is all records.
class Selection {
 public:
  // INVALID_ARGUMENT for a key or a bucket that such a collection cannot have.
  static Result<Selection> Parse(const SelectionOptions& options, const v1::ShardBy& shard_by,
                                 std::uint32_t bucket_count);

  const std::string& space() const { return space_; }
  // What must be read, in ascending ranges that do not touch. The last may exceed the collection.
  std::vector<PlaceRange> ranges() const { return places_.ranges(); }
  const PlaceSet& places() const { return places_; }

  // A sharding key selects what a scan with it returns: its own records and the keyless ones of its
  // routing value, but not those of another key with the same hash.
  bool Contains(const v1::Record& record) const;

 private:
  Status AddKey(const std::string& text, const v1::ShardBy& shard_by);
  Status AddBuckets(std::string_view list);

  std::string space_;
  std::uint32_t bucket_count_ = 1;
  PlaceSet places_ = PlaceSet::All();
  PlaceSet buckets_ = PlaceSet::All();
  std::map<RoutingValue, std::set<std::string>> keys_;  // As records store them.
};

}  // namespace etalon::backup
