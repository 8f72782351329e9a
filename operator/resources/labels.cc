#include "operator/resources/labels.h"

#include <fmt/format.h>

#include "operator/plan/names.h"

namespace etalon::controller {

std::string StorageServiceName(const std::string& collection) { return collection + "-storages"; }
std::string RouterServiceName(const std::string& collection) { return collection; }
std::string HeadlessRouterServiceName(const std::string& collection) {
  return collection + "-router-headless";
}
std::string RoutersName(const std::string& collection) { return collection + "-router"; }
std::string ShardSetName(const std::string& collection, const std::string& shard) {
  return collection + "-" + shard;
}
std::string ClaimName(const std::string& replica) { return "data-" + replica; }
std::string NewestName(const std::string& collection) { return collection + "-topology"; }
std::string RecordName(const std::string& collection, std::string_view what,
                       std::uint64_t version) {
  return fmt::format("{}-{}-{:010}", collection, what, version);
}

std::optional<ReplicaPlace> ParseReplicaName(std::string_view name) {
  const std::size_t shard = name.rfind("-shard-");
  const std::size_t last = name.rfind('-');
  if (shard == std::string_view::npos) return std::nullopt;
  ReplicaPlace place{std::string(name.substr(0, shard)),
                     std::string(name.substr(shard + 1, last - shard - 1))};
  const auto ordinal = ReplicaOrdinal(place.collection, place.shard, name);
  if (!ordinal || !ShardNumber(place.shard)) return std::nullopt;
  place.ordinal = *ordinal;
  return place;
}

std::optional<ReplicaPlace> ParseClaimName(std::string_view name) {
  const std::string prefix = ClaimName("");
  if (!name.starts_with(prefix)) return std::nullopt;
  return ParseReplicaName(name.substr(prefix.size()));
}

}  // namespace etalon::controller
