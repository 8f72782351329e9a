#include "backup/format/compatibility.h"

#include <algorithm>
#include <string>

#include "proto/format.h"

namespace etalon::backup {
namespace {

std::string DescribeShardBy(const v1::ShardBy& shard_by) {
  return "{type: " + SpecName(shard_by.type()) + ", hash: " + SpecName(shard_by.hash()) + "}";
}

}  // namespace

Status CheckDataFormat(const Manifest& backup) {
  if (backup.data_format <= kMaxFormat) return OkStatus();
  return FailedPrecondition(Reason::kNewerFormat,
                            "the backup " + backup.id + " has records in data format " +
                                std::to_string(backup.data_format) + ". Use a newer version");
}

Status CheckSameRouting(const Manifest& backup, const v1::Topology& target) {
  const auto mismatch = [&backup](const std::string& field, const std::string& wanted,
                                  const std::string& found) {
    if (wanted == found) return OkStatus();
    return FailedPrecondition(Reason::kInvalidCfg, "the backup " + backup.id + " has " + field +
                                                       " " + wanted + ", but this collection has " +
                                                       found);
  };
  ETALON_RETURN_IF_ERROR(
      mismatch("shardBy", DescribeShardBy(backup.shard_by), DescribeShardBy(target.shard_by())));
  return mismatch("bucketCount", std::to_string(backup.bucket_count),
                  std::to_string(target.bucket_count()));
}

std::vector<v1::Space> SpacesToLoad(const Manifest& backup, const v1::Topology& target) {
  std::vector<v1::Space> spaces = backup.spaces;
  // The numbers of another collection say nothing, and those of a copy may have diverged.
  const bool own = backup.collection == CollectionId(target.collection());
  for (const v1::DroppedSpace& dropped : target.dropped_spaces()) {
    std::erase_if(spaces, [&](const v1::Space& space) {
      return space.name() == dropped.name() && (!own || space.number() == dropped.number());
    });
  }
  return spaces;
}

Status CheckSameTtl(const Manifest& backup, const v1::Topology& target) {
  for (const v1::Space& space : SpacesToLoad(backup, target)) {
    const bool has_ttl = space.has_default_ttl_millis();
    const auto ours = std::ranges::find(target.spaces(), space.name(), &v1::Space::name);
    if (ours == target.spaces().end() || ours->has_default_ttl_millis() == has_ttl) continue;
    return FailedPrecondition(Reason::kInvalidCfg,
                              "the space " + space.name() + " has " + (has_ttl ? "a" : "no") +
                                  " `ttl` in the backup " + backup.id + ", but " +
                                  (has_ttl ? "none" : "one") + " in this collection");
  }
  return OkStatus();
}

}  // namespace etalon::backup
