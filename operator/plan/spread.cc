#include "operator/plan/spread.h"

#include <fmt/format.h>

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "operator/plan/problems.h"

namespace etalon::controller {
namespace {

constexpr const char* kReplicasSpread = "ReplicasSpread";
// With fewer nodes or zones, some one of them has a majority of any shard.
constexpr std::size_t kLeastDomains = 3;

// The node or zone that has a majority of the shard's replicas. Empty if there is none.
std::string DomainOfMajority(const ShardView& shard, std::string Host::*domain) {
  std::map<std::string, std::size_t> counts;
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.seen == nullptr) continue;
    const std::string& name = replica.seen->process.host.*domain;
    if (!name.empty() && 2 * ++counts[name] > shard.replicas.size()) return name;
  }
  return "";
}

}  // namespace

std::optional<Condition> RateSpread(const Observed& seen, const View& view) {
  if (!seen.usable_nodes) {
    const Condition* last = seen.last.Find(kReplicasSpread);
    return last == nullptr ? std::nullopt : std::optional(*last);
  }
  std::size_t nodes = 0;
  for (const auto& [zone, count] : *seen.usable_nodes) nodes += count;
  const std::size_t zones = seen.usable_nodes->size() - seen.usable_nodes->count("");
  std::vector<Problem> findings;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.replicas.size() < 3) continue;
    const auto add = [&](const char* reason, const char* kind, const std::string& name) {
      findings.push_back(
          {Problem::kNotice, reason,
           fmt::format("{} has most of its replicas in {} {}", shard.name, kind, name)});
    };
    const std::string node = DomainOfMajority(shard, &Host::name);
    const std::string zone = DomainOfMajority(shard, &Host::zone);
    if (nodes >= kLeastDomains && !node.empty()) {
      add("MajorityOnOneNode", "node", node);
    } else if (zones >= kLeastDomains && !zone.empty()) {
      add("MajorityInOneZone", "zone", zone);
    }
  }
  if (findings.empty()) return Condition{kReplicasSpread, ConditionStatus::kTrue, "Spread", "", {}};
  return Condition{
      kReplicasSpread,
      ConditionStatus::kFalse,
      findings.front().reason,
      Summary(findings, [](const Problem&) { return true; }) +
          ": replace the volume of one of those replicas, so that it is scheduled again",
      {}};
}

}  // namespace etalon::controller
