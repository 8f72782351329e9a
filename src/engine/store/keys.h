// How keys of the store are laid out (docs/internals/formats.md, "Store keys").
//
//   0x00 name                                                     metadata of the replica
//   0x01 place be16(space) key                                    a keyless record
//   0x01 place be16(0) be32(size) sharding-key be16(space) key    a keyed record (format 2)
//
//   place = be32(v mod n) be32(reversed(low 32 bits of (v div n)))
//
// v is the routing value, n the collection's bucketCount (fixed for ever). A bucket of level k is v
// mod (n * 2^k), that is v mod n and the k lowest bits of v div n. With the bits of v div n
// reversed those k bits come first, so every bucket of every level is one contiguous range, and the
// two halves of a bucket are the two halves of its range.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "common/status.h"

namespace etalon::store {

inline constexpr char kMetaPrefix = '\x00';
inline constexpr char kDataPrefix = '\x01';

// Spaces that no user table gets.
inline constexpr SpaceId kNoSpace{0};
inline constexpr SpaceId kRequestSpace{
    0xFFFF};  // first results of writes with a request ID, by that ID

// [begin, end)
struct KeyRange {
  std::string begin;
  std::string end;

  bool Contains(std::string_view key) const { return begin <= key && key < end; }
  bool operator==(const KeyRange&) const = default;
};

struct DataKeyParts {
  // Congruent to the routing value that the key was made of, modulo bucket_count * 2^32: the same
  // bucket at every level. Equal to it if it was below that.
  RoutingValue value;
  SpaceId space;
  std::string_view key;                          // a view into what was parsed
  std::optional<std::string_view> sharding_key;  // Not set for a keyless record.
  std::string_view prefix;                       // See RecordPrefix.
};

std::string MetaKey(std::string_view name);

// The eight bytes of a data key that the routing value decides, as a big-endian number.
std::uint64_t PlaceOf(RoutingValue value, std::uint32_t bucket_count);
// What all data keys at that place begin with.
std::string PlacePrefix(std::uint64_t place);

// bucket_count must not be 0, here and below.
std::string DataKey(RoutingValue value, std::uint32_t bucket_count, SpaceId space,
                    std::string_view key,
                    std::optional<std::string_view> sharding_key = std::nullopt);

// What precedes space and key in the data keys of one sharding key, or of the keyless records of
// one routing value. The latter is a prefix of all data keys of that routing value.
std::string RecordPrefix(RoutingValue value, std::uint32_t bucket_count,
                         std::optional<std::string_view> sharding_key);
std::string RecordKey(std::string prefix, SpaceId space, std::string_view key);
// The end of the data keys with this record prefix. For the prefix of a routing value it is the
// prefix of the next one in store order, or the end of all data.
std::string DataPrefixEnd(std::string_view prefix);

// The keyed records of one routing value. Its keyless records follow them.
KeyRange KeyedRange(RoutingValue value, std::uint32_t bucket_count);

// The bucket of level 0 that a valid data key is in.
std::uint32_t BaseBucketOf(std::string_view data_key);

// Both take a valid data key.
bool HasShardingKey(std::string_view data_key);
// The key of the keyless record with the routing value, space and key of a keyed record.
std::string WithoutShardingKey(std::string_view data_key);

// The routing value of a data key or of a record prefix, as in DataKeyParts. DATA_LOSS as below.
Result<RoutingValue> RoutingValueOf(std::string_view data_key, std::uint32_t bucket_count);

// DATA_LOSS when it is no data key of a collection with that bucket_count.
Result<DataKeyParts> ParseDataKey(std::string_view data_key, std::uint32_t bucket_count);

// False if it is no data key.
bool IsInSpaces(std::string_view data_key, std::uint32_t bucket_count,
                const std::set<SpaceId>& spaces);

// All data.
KeyRange DataRange();

// All data of one bucket. The level is at most 32 and the number below bucket_count * 2^level.
KeyRange BucketRange(BucketId bucket, std::uint32_t bucket_count);

// The bucket of that level (at most 32) that a data key is in; DATA_LOSS as ParseDataKey.
Result<BucketId> BucketOfDataKey(std::string_view data_key, std::uint32_t bucket_count,
                                 std::uint8_t level);

}  // namespace etalon::store
