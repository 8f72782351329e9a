#include "backup/export/route_cache.h"

#include <algorithm>
#include <utility>

#include "backup/retrier.h"

namespace etalon::backup {
namespace {

Status NoLeaderResponds(const std::string& shard) {
  return Unavailable(Reason::kMissingMaster, shard + " has no leader that responds");
}

}  // namespace

Result<std::vector<ComparisonGate::Shard>> RouteCache::Refresh(Routers& routers) {
  ETALON_ASSIGN_OR_RETURN(const v1::RouterInfoResponse info, routers.Connect());
  bucket_count_ = info.bucket_count();
  // A restarted router may not know the level yet, but buckets are never merged.
  while (std::uint64_t{bucket_count_} << level_ < info.modulus()) ++level_;
  std::vector<ComparisonGate::Shard> shards;
  shards_.clear();
  for (const v1::ShardRoute& shard : info.shards()) {
    const auto leader =
        std::ranges::find(shard.replicas(), shard.leader(), &v1::ReplicaHealth::name);
    const bool available = leader != shard.replicas().end() && leader->healthy();
    // No shard counts as empty, because the router may just not have its list yet.
    shards.push_back({shard.uid(), shard.name(), available});
    shards_[shard.uid()] = available ? OkStatus() : NoLeaderResponds(shard.name());
  }
  owners_.clear();
  if (info.available_rw() < info.modulus() || !excluded_.empty() || !unresponsive_.empty()) {
    ETALON_RETURN_IF_ERROR(CopyTable(routers));
  }
  for (const RoutingValue value : std::exchange(unresponsive_, {})) {
    const auto owner = std::ranges::find(shards, owners_[value.value() % owners_.size()],
                                         &ComparisonGate::Shard::uid);
    if (owner != shards.end()) Exclude(owner->uid, NoLeaderResponds(owner->name));
  }
  return shards;
}

Status RouteCache::CopyTable(Routers& routers) {
  constexpr std::uint32_t kPageBuckets = 10'000;
  v1::RouterBucketsRequest request;
  request.set_limit(kPageBuckets);
  for (;;) {
    request.set_offset(static_cast<std::uint32_t>(owners_.size()));
    ETALON_ASSIGN_OR_RETURN(const v1::RouterBucketsResponse page,
                            routers.BucketsInfo(request, kDataTimeout));
    level_ = std::max(level_, static_cast<std::uint8_t>(page.level()));
    for (const v1::RouterBucket& bucket : page.buckets()) owners_.push_back(bucket.shard());
    if (owners_.size() == std::uint64_t{bucket_count_} << page.level()) return OkStatus();
    if (page.buckets().empty()) return Unavailable(Reason::kNone, "the router has restarted");
  }
}

bool RouteCache::Exclude(std::uint64_t shard, const Status& why) {
  return excluded_.emplace(shard, why).second;
}

Status RouteCache::Check(RoutingValue value) const {
  if (const auto all = excluded_.find(0); all != excluded_.end()) return all->second;
  if (owners_.empty()) return OkStatus();
  const std::uint64_t owner = owners_[value.value() % owners_.size()];
  if (const auto found = excluded_.find(owner); found != excluded_.end()) return found->second;
  if (const auto found = shards_.find(owner); found != shards_.end()) return found->second;
  // A router that started after a shard had failed does not know that shard's buckets.
  for (const auto& [uid, status] : shards_) ETALON_RETURN_IF_ERROR(status);
  return Unavailable(Reason::kNoRouteToBucket,
                     "no shard serves it: it is moving, quarantined or lost");
}

BucketId RouteCache::BucketOf(RoutingValue value) const {
  const std::uint64_t modulus = std::uint64_t{bucket_count_} << level_;
  return {level_, static_cast<std::uint32_t>(value.value() % modulus)};
}

}  // namespace etalon::backup
