#include "operator/plan/spaces.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "operator/plan/facts.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

// Returns a shard that is not known to accept spaces with a TTL, or null.
const ShardView* ShardBelowTtlFormat(const View& view) {
  const auto accepts = [](const ReplicaView& replica) {
    return replica.formed() && replica.info->state_version() >= kMutateFormat;
  };
  for (const ShardView& shard : view.shards()) {
    if (shard.declared != nullptr && std::ranges::none_of(shard.replicas, accepts)) return &shard;
  }
  return nullptr;
}

Problem TtlIsFixed(const std::string& space, bool has_ttl) {
  return {
      Problem::kNoEffect, "NoEffect",
      fmt::format(
          "space {} was created {} ttl, which cannot change: {} in spec.spaces, or use a new space",
          space, has_ttl ? "with" : "without", has_ttl ? "set it again" : "remove it")};
}

}  // namespace

void DescribeSpaces(const CollectionSpec& spec, const View& view, const RestorePlan& restore,
                    v1::Topology* topology) {
  std::uint32_t highest = 0;
  std::set<std::string> names;
  for (v1::Space& space : *topology->mutable_spaces()) {
    highest = std::max(highest, space.number());
    names.insert(space.name());
    const auto ttl = spec.ttl_millis.find(space.name());
    if (ttl != spec.ttl_millis.end() && space.has_default_ttl_millis()) {
      space.set_default_ttl_millis(ttl->second);
    }
  }
  const bool accepts_ttl = view.topology() != nullptr && ShardBelowTtlFormat(view) == nullptr;
  const auto add = [&](const std::string& name, const std::map<std::string, std::uint64_t>& ttls) {
    const auto ttl = ttls.find(name);
    if (!names.insert(name).second || (ttl != ttls.end() && !accepts_ttl)) return;
    v1::Space& space = *topology->add_spaces();
    space.set_name(name);
    space.set_number(++highest);
    if (ttl != ttls.end()) space.set_default_ttl_millis(ttl->second);
  };
  for (const std::string& name : spec.spaces) add(name, spec.ttl_millis);
  for (const std::string& name : restore.spaces) add(name, restore.ttl_millis);
}

std::vector<Problem> FindTtlProblems(const CollectionSpec& spec, const View& view,
                                     const FormatPlan& format) {
  std::vector<Problem> problems;
  if (view.topology() == nullptr) return problems;
  std::map<std::string_view, bool> has_ttl;
  for (const v1::Space& space : view.topology()->spaces()) {
    has_ttl[space.name()] = space.has_default_ttl_millis();
  }
  const ShardView* behind = ShardBelowTtlFormat(view);
  for (const std::string& name : spec.spaces) {
    const bool wanted = spec.ttl_millis.contains(name);
    if (const auto found = has_ttl.find(name); found != has_ttl.end()) {
      if (found->second != wanted) problems.push_back(TtlIsFixed(name, found->second));
      continue;
    }
    if (!wanted || behind == nullptr) continue;
    const std::string what = fmt::format(
        "space {} is not created yet: its ttl needs data format {}", name, kMutateFormat);
    if (format.selectable < kMutateFormat) {
      problems.push_back({Problem::kNoEffect, "NoEffect",
                          fmt::format("{}, but {} allows at most {}", what, format.limited_by,
                                      format.selectable)});
    } else if (complete(view)) {
      problems.push_back(
          {Problem::kPending, "SpacePending",
           fmt::format("{}, which {} has not reported (see FormatUpToDate)", what, behind->name)});
    }
  }
  return problems;
}

}  // namespace etalon::controller
