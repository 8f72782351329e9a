#include "operator/plan/spaces.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "proto/format.h"

namespace etalon::controller {
namespace {

Problem TtlIsFixed(const std::string& space, bool has_ttl) {
  return {
      Problem::kNoEffect, "NoEffect",
      fmt::format(
          "space {} was created {} ttl, which cannot change: {} in spec.spaces, or use a new space",
          space, has_ttl ? "with" : "without", has_ttl ? "set it again" : "remove it")};
}

void UpdateSpace(const CollectionSpec& spec, bool may_close, v1::Space* space) {
  const std::string& name = space->name();
  const auto ttl = spec.ttl_millis.find(name);
  if (ttl != spec.ttl_millis.end() && space->has_default_ttl_millis()) {
    space->set_default_ttl_millis(ttl->second);
  }
  if (spec.StateOf(name) != SpaceState::kOpen) {
    if (may_close) space->set_closed(true);
  } else if (space->closed() && std::ranges::count(spec.spaces, name) != 0) {
    space->set_closed(false);
  }
}

}  // namespace

void DescribeSpaces(const CollectionSpec& spec, const View& view, const RestorePlan& restore,
                    v1::Topology* topology) {
  const bool may_close = IsInForce(view, kSpaceStateFormat);
  std::uint32_t highest = 0;
  std::set<std::string> names;
  for (v1::Space& space : *topology->mutable_spaces()) {
    highest = std::max(highest, space.number());
    names.insert(space.name());
    UpdateSpace(spec, may_close, &space);
  }
  for (const v1::DroppedSpace& space : topology->dropped_spaces()) {
    highest = std::max(highest, space.number());
    // Calls name their space, so a shard that still has the old one would confuse the two.
    if (space.state() == v1::DroppedSpace::HIDDEN) names.insert(space.name());
  }
  const bool accepts_ttl = IsInForce(view, kMutateFormat);
  const auto add = [&](const std::string& name, const std::map<std::string, std::uint64_t>& ttls) {
    const auto ttl = ttls.find(name);
    const SpaceState state = spec.StateOf(name);
    if (!names.insert(name).second || (ttl != ttls.end() && !accepts_ttl)) return;
    if (state == SpaceState::kDropped || (state == SpaceState::kClosed && !may_close)) return;
    v1::Space& space = *topology->add_spaces();
    space.set_name(name);
    space.set_number(++highest);
    space.set_closed(state == SpaceState::kClosed);
    if (ttl != ttls.end()) space.set_default_ttl_millis(ttl->second);
  };
  for (const std::string& name : spec.spaces) add(name, spec.ttl_millis);
  for (const std::string& name : restore.spaces) add(name, restore.ttl_millis);
}

std::vector<Problem> FindSpaceProblems(const CollectionSpec& spec, const View& view,
                                       const FormatPlan& format, const RestorePlan& restore) {
  std::vector<Problem> problems;
  if (view.topology() == nullptr) return problems;
  std::map<std::string_view, const v1::Space*> existing;
  for (const v1::Space& space : view.topology()->spaces()) existing[space.name()] = &space;
  for (const std::string& name : spec.spaces) {
    const v1::Space* space = existing[name];
    const SpaceState state = spec.StateOf(name);
    const bool wants_ttl = spec.ttl_millis.contains(name);
    if (space != nullptr) {
      if (state != SpaceState::kDropped && space->has_default_ttl_millis() != wants_ttl) {
        problems.push_back(TtlIsFixed(name, !wants_ttl));
      }
      if (state != SpaceState::kOpen && !space->closed()) {
        ReportFormatWait(fmt::format("space {} is not closed yet: its state", name),
                         kSpaceStateFormat, view, format, &problems);
      }
    } else if (state == SpaceState::kDropped) {
      if (std::ranges::count(restore.spaces, name) == 0) continue;
      problems.push_back({Problem::kStalled, "SpaceInBackup",
                          fmt::format("the backup has the space {}, whose state is Dropped: set "
                                      "it to Open or Closed for the restore",
                                      name)});
    } else if (state == SpaceState::kClosed) {
      ReportFormatWait(fmt::format("space {} is not created yet: its state", name),
                       kSpaceStateFormat, view, format, &problems);
    } else if (wants_ttl) {
      ReportFormatWait(fmt::format("space {} is not created yet: its ttl", name), kMutateFormat,
                       view, format, &problems);
    }
  }
  return problems;
}

}  // namespace etalon::controller
