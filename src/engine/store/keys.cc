#include "engine/store/keys.h"

#include "common/bytes.h"
#include "common/check.h"
#include "common/division.h"

namespace etalon::store {
namespace {

constexpr int kHighBits = 32;         // of v div bucket_count that a key holds
constexpr std::size_t kPlaceEnd = 9;  // The first byte and the place.
constexpr std::size_t kSpaceBytes = 2;

std::uint32_t Reverse(std::uint32_t x) {
  x = (x & 0x55555555u) << 1 | (x >> 1 & 0x55555555u);
  x = (x & 0x33333333u) << 2 | (x >> 2 & 0x33333333u);
  x = (x & 0x0f0f0f0fu) << 4 | (x >> 4 & 0x0f0f0f0fu);
  x = (x & 0x00ff00ffu) << 8 | (x >> 8 & 0x00ff00ffu);
  return x << 16 | x >> 16;
}

template <class Number>
char* WriteBigEndian(Number number, char* out) {
  for (std::size_t i = sizeof(Number); i > 0; --i) {
    *out++ = static_cast<char>(number >> (8 * (i - 1)));
  }
  return out;
}

// A record prefix followed by `more` bytes that the caller fills. Every call builds a key, so it is
// sized once and written in place.
std::string MakePrefix(std::uint64_t place, std::optional<std::string_view> sharding_key,
                       std::size_t more) {
  const std::size_t keyed_bytes =
      sharding_key ? kSpaceBytes + sizeof(std::uint32_t) + sharding_key->size() : 0;
  std::string out(kPlaceEnd + keyed_bytes + more, kDataPrefix);
  char* at = WriteBigEndian(place, out.data() + 1);
  if (sharding_key) {
    at = WriteBigEndian<std::uint16_t>(kNoSpace.value(), at);
    at = WriteBigEndian(static_cast<std::uint32_t>(sharding_key->size()), at);
    sharding_key->copy(at, sharding_key->size());
  }
  return out;
}

// v mod bucket_count and v div bucket_count (its low 32 bits, in their usual order) of a data key.
struct Position {
  std::uint32_t low;
  std::uint32_t high;
};

Result<Position> ParsePosition(std::string_view* in, std::uint32_t bucket_count) {
  ETALON_CHECK(bucket_count > 0, "a collection has buckets");
  Position position;
  if (in->empty() || in->front() != kDataPrefix) return DataLoss("a store key is not a data key");
  in->remove_prefix(1);
  if (!GetBe32(in, &position.low) || !GetBe32(in, &position.high)) {
    return DataLoss("a data key of the store is too short");
  }
  if (position.low >= bucket_count) {
    return DataLoss("a data key of the store names bucket " + std::to_string(position.low) +
                    " of " + std::to_string(bucket_count));
  }
  position.high = Reverse(position.high);
  return position;
}

}  // namespace

std::string MetaKey(std::string_view name) {
  std::string out(1, kMetaPrefix);
  out.append(name);
  return out;
}

std::uint64_t PlaceOf(RoutingValue value, std::uint32_t bucket_count) {
  ETALON_CHECK(bucket_count > 0, "a collection has buckets");
  const auto [high, low] = Divide(value.value(), bucket_count);
  return low << kHighBits | Reverse(static_cast<std::uint32_t>(high));
}

std::string PlacePrefix(std::uint64_t place) {
  std::string out(1, kDataPrefix);
  PutBe64(&out, place);
  return out;
}

std::string DataKey(RoutingValue value, std::uint32_t bucket_count, SpaceId space,
                    std::string_view key, std::optional<std::string_view> sharding_key) {
  const std::size_t rest = kSpaceBytes + key.size();
  std::string out = MakePrefix(PlaceOf(value, bucket_count), sharding_key, rest);
  char* const at = WriteBigEndian<std::uint16_t>(space.value(), out.data() + out.size() - rest);
  key.copy(at, key.size());
  return out;
}

std::string RecordPrefix(RoutingValue value, std::uint32_t bucket_count,
                         std::optional<std::string_view> sharding_key) {
  return MakePrefix(PlaceOf(value, bucket_count), sharding_key, 0);
}

std::string RecordKey(std::string prefix, SpaceId space, std::string_view key) {
  PutBe16(&prefix, space.value());
  prefix.append(key);
  return prefix;
}

std::string DataPrefixEnd(std::string_view prefix) {
  std::string end = PrefixEnd(prefix);
  // PrefixEnd drops trailing 0xff bytes, but a place always has eight bytes.
  if (end.front() == kDataPrefix && end.size() < kPlaceEnd) end.resize(kPlaceEnd);
  return end;
}

KeyRange KeyedRange(RoutingValue value, std::uint32_t bucket_count) {
  return {DataKey(value, bucket_count, kNoSpace, ""), DataKey(value, bucket_count, SpaceId(1), "")};
}

std::uint32_t BaseBucketOf(std::string_view data_key) {
  data_key.remove_prefix(1);
  std::uint32_t bucket = 0;
  GetBe32(&data_key, &bucket);
  return bucket;
}

bool HasShardingKey(std::string_view data_key) {
  return data_key[kPlaceEnd] == '\0' && data_key[kPlaceEnd + 1] == '\0';
}

std::string WithoutShardingKey(std::string_view data_key) {
  std::string_view rest = data_key.substr(kPlaceEnd + kSpaceBytes);
  std::uint32_t size = 0;
  ETALON_CHECK(GetBe32(&rest, &size) && size < rest.size(), "the data key has a sharding key");
  std::string out(data_key.substr(0, kPlaceEnd));
  out.append(rest.substr(size));
  return out;
}

Result<RoutingValue> RoutingValueOf(std::string_view data_key, std::uint32_t bucket_count) {
  ETALON_ASSIGN_OR_RETURN(const Position position, ParsePosition(&data_key, bucket_count));
  return RoutingValue(std::uint64_t{position.high} * bucket_count + position.low);
}

Result<DataKeyParts> ParseDataKey(std::string_view data_key, std::uint32_t bucket_count) {
  DataKeyParts parts;
  ETALON_ASSIGN_OR_RETURN(parts.value, RoutingValueOf(data_key, bucket_count));
  std::string_view rest = data_key.substr(kPlaceEnd);
  std::uint16_t space = 0;
  if (!GetBe16(&rest, &space)) return DataLoss("a data key of the store is too short");
  if (space == kNoSpace.value()) {
    std::uint32_t size = 0;
    if (!GetBe32(&rest, &size) || rest.size() < size + kSpaceBytes) {
      return DataLoss("a data key of the store is too short");
    }
    parts.sharding_key = rest.substr(0, size);
    rest.remove_prefix(size);
    GetBe16(&rest, &space);
    if (space == kNoSpace.value() || space == kRequestSpace.value()) {
      return DataLoss("a data key of the store has a sharding key and a reserved space");
    }
  }
  parts.space = SpaceId(space);
  parts.key = rest;
  parts.prefix = data_key.substr(0, data_key.size() - rest.size() - kSpaceBytes);
  return parts;
}

bool IsInSpaces(std::string_view data_key, std::uint32_t bucket_count,
                const std::set<SpaceId>& spaces) {
  if (spaces.empty()) return false;
  const Result<DataKeyParts> parts = ParseDataKey(data_key, bucket_count);
  return parts.ok() && spaces.contains(parts->space);
}

KeyRange DataRange() { return {std::string(1, kDataPrefix), std::string(1, kDataPrefix + 1)}; }

KeyRange BucketRange(BucketId bucket, std::uint32_t bucket_count) {
  ETALON_CHECK(bucket_count > 0 && bucket.level <= kHighBits &&
                   bucket.number < std::uint64_t{bucket_count} << bucket.level,
               "a bucket number is below bucket_count * 2^level");
  const std::uint32_t high = bucket.number / bucket_count;
  const std::uint64_t begin =
      std::uint64_t{bucket.number % bucket_count} << kHighBits | Reverse(high);
  const std::uint64_t end = begin + (std::uint64_t{1} << (kHighBits - bucket.level));
  return {PlacePrefix(begin), end == 0 ? DataRange().end : PlacePrefix(end)};
}

Result<BucketId> BucketOfDataKey(std::string_view data_key, std::uint32_t bucket_count,
                                 std::uint8_t level) {
  ETALON_CHECK(level <= kHighBits, "levels end at 32");
  ETALON_ASSIGN_OR_RETURN(const Position position, ParsePosition(&data_key, bucket_count));
  const std::uint64_t mask = (std::uint64_t{1} << level) - 1;
  const std::uint64_t number = (position.high & mask) * bucket_count + position.low;
  ETALON_CHECK(number <= UINT32_MAX, "a bucket number has 32 bits");
  return BucketId{level, static_cast<std::uint32_t>(number)};
}

}  // namespace etalon::store
