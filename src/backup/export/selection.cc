#include "backup/export/selection.h"

#include <charconv>
#include <cstddef>
#include <system_error>
#include <utility>

#include "backup/format/gaps.h"
#include "engine/bucket/sharding_keys.h"
#include "placement/modulus.h"
#include "proto/functions.h"

namespace etalon::backup {
namespace {

template <class Number>
bool ParseSelectedNumber(std::string_view text, Number* number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number);
  return error == std::errc() && end == text.data() + text.size();
}

// Removes a level from the end of `item`, if it has one. Returns false if that is not a number.
bool ConsumeLevelSuffix(std::string_view* item, std::uint8_t* level) {
  // DescribeGaps writes the second form.
  for (const std::string_view mark : {"/", " at level "}) {
    const std::size_t at = item->find(mark);
    if (at == std::string_view::npos) continue;
    const std::string_view number = item->substr(at + mark.size());
    *item = item->substr(0, at);
    return ParseSelectedNumber(number, level);
  }
  return true;
}

}  // namespace

Result<Selection> Selection::Parse(const SelectionOptions& options, const v1::ShardBy& shard_by,
                                   std::uint32_t bucket_count) {
  Selection selection;
  selection.space_ = options.space;
  selection.bucket_count_ = bucket_count;
  if (options.sharding_keys.empty() && options.buckets.empty()) return selection;
  selection.places_ = PlaceSet();
  selection.buckets_ = PlaceSet();
  for (const std::string& key : options.sharding_keys) {
    ETALON_RETURN_IF_ERROR(selection.AddKey(key, shard_by));
  }
  for (const std::string& list : options.buckets) {
    ETALON_RETURN_IF_ERROR(selection.AddBuckets(list));
  }
  return selection;
}

Status Selection::AddKey(const std::string& text, const v1::ShardBy& shard_by) {
  std::string bytes = text;
  if (shard_by.type() == v1::KEY_TYPE_INT64) {
    std::int64_t number = 0;
    if (!ParseSelectedNumber(text, &number)) {
      return InvalidArgument(
          "the sharding key must be an integer, because shardBy.type is Int64, but it is '" + text +
          "'");
    }
    bytes = IntKeyBytes(number);
  }
  ETALON_ASSIGN_OR_RETURN(const RoutingValue value, bucket::HashShardingKey(shard_by, bytes));
  keys_[value].insert(std::move(bytes));
  places_.Add(PlacesOf(value, bucket_count_));
  return OkStatus();
}

// It goes backwards, because a level also applies to the items before it.
Status Selection::AddBuckets(std::string_view list) {
  for (std::uint8_t level = 0;;) {
    const std::size_t comma = list.rfind(',');
    std::string_view item = comma == std::string_view::npos ? list : list.substr(comma + 1);
    while (item.starts_with(' ')) item.remove_prefix(1);
    const std::string quoted = "'" + std::string(item) + "'";
    if (!ConsumeLevelSuffix(&item, &level) || !placement::CheckLevel(bucket_count_, level).ok()) {
      return InvalidArgument("the bucket " + quoted +
                             " has a level that this collection cannot have");
    }
    const std::uint32_t modulus = bucket_count_ << level;
    const auto numbers = ParseRanges(item, modulus);
    if (!numbers || numbers->empty()) {
      return InvalidArgument(quoted + " is not a bucket or a range within 0-" +
                             std::to_string(modulus - 1) + " at level " + std::to_string(level) +
                             "; use a list such as 0-3,7, or 0-3,7/1 for level 1");
    }
    for (const std::uint32_t number : *numbers) {
      const PlaceRange range = PlacesOf(BucketId{level, number}, bucket_count_);
      places_.Add(range);
      buckets_.Add(range);
    }
    if (comma == std::string_view::npos) return OkStatus();
    list = list.substr(0, comma);
  }
}

bool Selection::Contains(const v1::Record& record) const {
  if (!space_.empty() && record.space() != space_) return false;
  const RoutingValue value(record.routing_value());
  if (buckets_.Covers(PlacesOf(value, bucket_count_))) return true;
  const auto keys = keys_.find(value);
  if (keys == keys_.end()) return false;
  if (record.has_int_key()) return keys->second.contains(IntKeyBytes(record.int_key()));
  return !record.has_string_key() || keys->second.contains(record.string_key());
}

}  // namespace etalon::backup
