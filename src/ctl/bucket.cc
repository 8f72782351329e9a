#include "ctl/bucket.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>

#include "placement/modulus.h"

namespace etalon::ctl {
namespace {

template <class Number>
bool ParseNumber(std::string_view text, Number* out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *out);
  return error == std::errc() && end == text.data() + text.size();
}

std::string WithLevel(BucketId bucket) { return fmt::format("{}/{}", bucket.number, bucket.level); }

}  // namespace

Result<BucketId> ParseBucket(const std::string& text, const Levels& levels) {
  BucketId bucket{levels.highest, 0};
  const std::size_t slash = std::min(text.find('/'), text.size());
  const bool has_level = slash < text.size();
  if (!ParseNumber(std::string_view(text).substr(0, slash), &bucket.number) ||
      (has_level && !ParseNumber(std::string_view(text).substr(slash + 1), &bucket.level))) {
    return InvalidArgument("'" + text +
                           "' is not a bucket; use NUMBER or NUMBER/LEVEL, such as 17 or 17/1");
  }
  if (bucket.level > levels.highest) {
    return InvalidArgument(
        fmt::format("bucket {} does not exist: the highest level is {}", text, levels.highest),
        Reason::kBucketOutOfRange);
  }
  ETALON_RETURN_IF_ERROR(placement::CheckBucket(bucket, levels.bucket_count));
  return bucket;
}

std::string BucketName(BucketId bucket, const Levels& levels) {
  return levels.highest == 0 ? std::to_string(bucket.number) : WithLevel(bucket);
}

Status CheckWhole(BucketId bucket, const std::string& shard, std::uint32_t level,
                  const Levels& levels) {
  if (level == bucket.level) return OkStatus();
  const auto its = static_cast<std::uint8_t>(level);
  if (its < bucket.level) {
    const auto modulus = placement::Modulus(levels.bucket_count, its);
    const BucketId larger{its, static_cast<std::uint32_t>(bucket.number % modulus)};
    return InvalidArgument(fmt::format("on {} bucket {} is part of {}; use that bucket", shard,
                                       WithLevel(bucket), WithLevel(larger)),
                           Reason::kBucketOutOfRange);
  }
  std::string parts;
  for (const std::uint32_t part : placement::ExpandBucket(bucket, its, levels.bucket_count))
    parts += (parts.empty() ? "" : ", ") + WithLevel({its, part});
  return InvalidArgument(fmt::format("on {} bucket {} is split into {}; use one of them", shard,
                                     WithLevel(bucket), parts),
                         Reason::kBucketOutOfRange);
}

}  // namespace etalon::ctl
