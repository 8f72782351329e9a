#include "backup/archive/find_state.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/archive/time_cut.h"
#include "backup/archive/timeline.h"
#include "backup/format/replay_plan.h"
#include "backup/repository/states.h"
#include "common/zoned_time/zoned_time.h"
#include "engine/bucket/time_ranges.h"

namespace etalon::backup {
namespace {

// A state, before its base is chosen.
struct PastState {
  Cut cut;
  // The seals that enclose the cut. The first one has the functions and the dropped spaces.
  Timeline::Span span;
  std::uint32_t dropped_spaces = 0;  // At least so many were dropped.
  std::string description;
  std::int64_t millis = 0;
  std::map<ShardUid, std::int64_t> stopped_millis = {};  // The shards that have not reached it.
  std::set<ShardUid> behind = {};
  const ListedBackup* backup = nullptr;  // If set, it is the state by itself.
};

std::string DescribeNearestTimes(const Timeline& timeline, std::int64_t millis) {
  std::string earlier;
  std::string later;
  for (const RecoveryWindow& window : timeline.Windows()) {
    if (window.first_millis <= millis)
      earlier = FormatUtcTime(std::min(window.last_millis, millis));
    if (window.first_millis > millis && later.empty()) later = FormatUtcTime(window.first_millis);
  }
  std::string text = "No time can be restored, because no backup was made while the archiver ran";
  if (!earlier.empty() && !later.empty()) {
    text = "The nearest valid times are " + earlier + " and " + later;
  } else if (!earlier.empty() || !later.empty()) {
    text = "The nearest valid time is " + earlier + later;
  }
  const std::vector<std::string>& problems = timeline.summary.problems;
  return problems.empty() ? text : text + ". The archive is damaged: " + problems.front();
}

Status OutsideWindows(const Timeline& timeline, const std::string& subject, std::int64_t millis) {
  return FailedPrecondition(Reason::kNone, subject + " is outside the recoverable windows. " +
                                               DescribeNearestTimes(timeline, millis));
}

Result<PastState> StateOfSeal(ObjectStore& store, const Timeline& timeline, std::size_t at) {
  const Timeline::Step& step = timeline.seals[at];
  ETALON_ASSIGN_OR_RETURN(const v1::Seal seal, ReadSeal(store, timeline.layout, step.listed));
  PastState state{Cut::Of(seal.to()),
                  {at, at},
                  seal.to().dropped_spaces(),
                  FormatUtcTime(step.sealed_millis),
                  step.sealed_millis};
  for (const v1::SealedShard& mark : seal.shards()) {
    const auto asked = static_cast<std::int64_t>(mark.asked_millis());
    state.stopped_millis[ShardUid(mark.shard())] = asked;
    if (at > 0 && asked < timeline.seals[at - 1].sealed_millis) state.behind.emplace(mark.shard());
  }
  return state;
}

Result<PastState> StateAtTime(ObjectStore& store, Runtime& runtime, const Timeline& timeline,
                              std::int64_t millis) {
  const std::vector<Timeline::Step>& seals = timeline.seals;
  const std::string time = FormatUtcTime(millis);
  std::size_t after = seals.size();
  while (after > 0 && seals[after - 1].sealed_millis > millis) --after;
  if (after == 0) return OutsideWindows(timeline, time, millis);
  Timeline::Span span{after - 1, after};
  if (seals[span.first].sealed_millis == millis) return StateOfSeal(store, timeline, span.first);
  while (span.last < seals.size() && seals[span.last].complete_millis < millis) ++span.last;
  if (span.last == seals.size() || seals[span.last].run != seals[span.first].run) {
    return OutsideWindows(timeline, time, millis);
  }
  PastState state{.cut = {}, .span = span, .description = time, .millis = millis};
  std::optional<TimeCut> cut;
  std::vector<SegmentFile> segments;
  ETALON_RETURN_IF_ERROR(ForEachSeal(store, timeline, span, [&](std::size_t at, v1::Seal& seal) {
    if (!cut) {
      cut.emplace(seal, millis);
      state.dropped_spaces = seal.to().dropped_spaces();
      return OkStatus();
    }
    cut->AddSeal(seal);
    std::ranges::move(SegmentsOf(timeline.layout, seals[at].listed.name, seal),
                      std::back_inserter(segments));
    return OkStatus();
  }));
  const Status read = ReadSegments(
      store, runtime, segments,
      [&cut](ShardUid shard, v1::JournalEntry& entry) { return cut->AddEntry(shard, entry); });
  if (read.reason() == Reason::kClockSkew) {
    return FailedPrecondition(Reason::kClockSkew,
                              time + " cannot be restored exactly, because " + read.message() +
                                  ". The nearest valid times are " +
                                  FormatUtcTime(seals[span.first].sealed_millis) + " and " +
                                  FormatUtcTime(seals[span.last].sealed_millis));
  }
  ETALON_RETURN_IF_ERROR(read);
  state.cut = cut->Finish(&state.stopped_millis);
  return state;
}

Result<PastState> StateAtPoint(const Timeline& timeline, const std::string& name) {
  const auto point = std::ranges::find(timeline.points, name, &Timeline::Point::name);
  if (point == timeline.points.end()) {
    const std::vector<std::string>& problems = timeline.summary.problems;
    return NotFound("the archive has no point " + name + "; see `etalonctl backup list`" +
                    (problems.empty() ? "" : ". It is damaged: " + problems.front()));
  }
  const auto millis = static_cast<std::int64_t>(point->content.created_millis());
  const std::string description = "the point " + name;
  if (!point->span) return OutsideWindows(timeline, description, millis);
  Timeline::Span span = *point->span;
  // The seal before was written before the point, and so has no later functions.
  span.first = std::max(span.first, timeline.seals[span.first].run + 1) - 1;
  return PastState{Cut::Of(point->content.cut()), span, point->content.cut().dropped_spaces(),
                   description, millis};
}

// The newest run may have no base yet, as after the loss of a shard.
Result<PastState> LatestState(ObjectStore& store, Runtime& runtime, const Timeline& timeline,
                              const std::vector<ListedBackup>& backups) {
  const auto base =
      std::find_if(timeline.bases.rbegin(), timeline.bases.rend(),
                   [](const Timeline::Base& each) { return !each.backup.state.damaged; });
  if (base == timeline.bases.rend()) return OutsideWindows(timeline, "the latest state", 0);
  const std::vector<Timeline::Step>& seals = timeline.seals;
  std::size_t last = base->span.last;
  while (last + 1 < seals.size() && seals[last + 1].run == seals[last].run) ++last;
  const std::string time = FormatUtcTime(seals[last].sealed_millis);
  ETALON_ASSIGN_OR_RETURN(PastState state, StateOfSeal(store, timeline, last));
  const auto newer = std::find_if(backups.rbegin(), backups.rend(), [&](const ListedBackup& other) {
    const Manifest& manifest = *other.manifest;
    // A date can be wrong, so the cuts must agree with it.
    return !manifest.gaps.partial() && !other.state.damaged &&
           manifest.started_millis > state.millis &&
           (!manifest.cuts || Cut::Of(manifest.cuts->changes_from).Includes(state.cut));
  });
  if (newer != backups.rend()) {
    const std::string why = "the archive's last recoverable time is " + time + ", but the backup " +
                            newer->id + " is newer";
    if (!newer->manifest->cuts)
      return FailedPrecondition(Reason::kNone, why + ". Name that backup, or that time");
    runtime.OnWarning(FailedPrecondition(Reason::kNone, why + ", so it is the latest state"));
    state.backup = &*newer;
    return state;
  }
  if (timeline.last_damaged_number > seals[last].listed.name.number) {
    return DataLoss("the latest state cannot be restored: " + timeline.summary.problems.back() +
                    ". The last valid time is " + time);
  }
  if (last + 1 < seals.size()) {
    runtime.OnWarning(FailedPrecondition(
        Reason::kNone, "the changes after " + time +
                           " cannot be restored, because they follow a gap and have no base"));
  }
  return state;
}

// Gives the base's manifest the plan, and all that has changed apart from the records.
class ReplayPlanner {
 public:
  ReplayPlanner(const PastState& state, Manifest* manifest) : state_(state), manifest_(*manifest) {
    for (const v1::Space& space : manifest_.spaces) spaces_[space.number()] = space;
    plan_.last_indexes = state.cut.indexes;
    plan_.description = state.description;
  }

  // Takes the seals in order. The base needs none of those before `needed`.
  void Add(const ArchiveLayout& layout, const SealName& name, v1::Seal& seal, std::size_t at,
           bool needed) {
    if (needed) {
      std::ranges::move(SegmentsOf(layout, name, seal), std::back_inserter(plan_.segments));
      manifest_.latest_expiry_micros =
          std::max(manifest_.latest_expiry_micros, seal.latest_expiry_micros());
      bucket::MergeFence(seal.fence(), &manifest_.fence);
      if (at <= state_.span.first && seal.has_functions()) manifest_.functions = seal.functions();
    }
    if (at < state_.span.first) return;
    topology_ = std::move(*seal.mutable_topology());
    for (const v1::Space& space : topology_.spaces()) {
      if (at == state_.span.first || !spaces_.contains(space.number()))
        spaces_[space.number()] = space;
    }
    for (const v1::ShardInfo& shard : topology_.shards()) AddShard(shard);
  }

  Status Finish() {
    const std::uint32_t dropped =
        std::max(state_.dropped_spaces, manifest_.cuts->consistent_from.dropped_spaces());
    for (int i = 0; i < topology_.dropped_spaces_size() && std::cmp_less(i, dropped); ++i) {
      plan_.dropped_spaces.emplace(
          static_cast<std::uint16_t>(topology_.dropped_spaces(i).number()));
      spaces_.erase(topology_.dropped_spaces(i).number());
    }
    manifest_.spaces.clear();
    std::set<std::string> names;
    for (auto& [number, space] : spaces_) {
      if (!names.insert(space.name()).second) {
        return FailedPrecondition(Reason::kUnknownSpace,
                                  "the space " + space.name() +
                                      " was dropped and declared again near " + state_.description +
                                      ", while the archiver did not run. Choose another time");
      }
      space.clear_closed();
      manifest_.spaces.push_back(space);
    }
    manifest_.functions.clear_version();
    manifest_.replay = std::make_shared<const ReplayPlan>(std::move(plan_));
    return OkStatus();
  }

 private:
  void AddShard(const v1::ShardInfo& info) {
    const ShardUid shard(info.uid());
    if (!state_.cut.indexes.contains(shard)) {
      // It was added after the cut, or else removed before it.
      if (topology_.version() > state_.cut.topology_version) plan_.last_indexes[shard] = 0;
      return;
    }
    const auto stopped = state_.stopped_millis.find(shard);
    plan_.reached_millis[info.name()] =
        stopped == state_.stopped_millis.end() ? state_.millis : stopped->second;
    if (state_.behind.contains(shard)) plan_.behind.push_back(info.name());
  }

  const PastState& state_;
  Manifest& manifest_;
  ReplayPlan plan_;
  std::map<std::uint32_t, v1::Space> spaces_;
  v1::Topology topology_;  // Of the last seal.
};

Result<PastState> StateOf(ObjectStore& store, Runtime& runtime, const Timeline& timeline,
                          const std::vector<ListedBackup>& backups, const RecoveryTarget& target) {
  if (target.kind == RecoveryTarget::Kind::kPoint) return StateAtPoint(timeline, target.point);
  if (target.kind == RecoveryTarget::Kind::kTime)
    return StateAtTime(store, runtime, timeline, target.unix_millis);
  return LatestState(store, runtime, timeline, backups);
}

}  // namespace

Result<ListedBackup> FindState(ObjectStore& store, Runtime& runtime, const Selector& selector) {
  if (!selector.target) return FindBackup(store, runtime, selector);
  ETALON_ASSIGN_OR_RETURN(const ListedBackup newest, FindBackup(store, runtime, selector));
  ETALON_ASSIGN_OR_RETURN(std::vector<ListedBackup> backups,
                          ListCollection(store, newest.collection));
  std::erase_if(backups, [&selector](const ListedBackup& backup) {
    return !backup.manifest.ok() || (!selector.backup.empty() && backup.id != selector.backup);
  });
  if (backups.empty())
    return newest.manifest.ok() ? ExplainNoBackup(store, selector) : newest.manifest.status();
  ETALON_RETURN_IF_ERROR(ReadStates(store, runtime.UnixMillis(), &backups));
  ETALON_ASSIGN_OR_RETURN(const Timeline timeline, ReadTimeline(store, runtime, newest.collection,
                                                                backups.back().manifest->deployment,
                                                                backups, SegmentCheck::kSizes));
  if (timeline.seals.empty() && timeline.summary.damaged_files == 0) {
    return NotFound(store.Describe() +
                    " has no archive of changes for this collection, so only its backups "
                    "can be restored. An archive needs spec.backup.continuous");
  }
  ETALON_ASSIGN_OR_RETURN(const PastState state,
                          StateOf(store, runtime, timeline, backups, *selector.target));
  if (state.backup != nullptr) {
    ListedBackup alone = *state.backup;
    // Its cuts confirm only that it includes the seal, whatever its date says.
    const std::int64_t reached = timeline.seals[state.span.last].complete_millis;
    alone.manifest->replay = std::make_shared<const ReplayPlan>(ReplayPlan{
        .description = "the backup " + alone.id, .reached_millis = {{"all shards", reached}}});
    return alone;
  }
  const Timeline::Base* base = timeline.BaseFor(state.span.last, state.cut);
  if (base == nullptr) return OutsideWindows(timeline, state.description, state.millis);
  ListedBackup found = base->backup;
  ReplayPlanner planner(state, &*found.manifest);
  const Timeline::Span span{std::min(base->span.first, state.span.first), state.span.last};
  ETALON_RETURN_IF_ERROR(ForEachSeal(store, timeline, span, [&](std::size_t at, v1::Seal& seal) {
    planner.Add(timeline.layout, timeline.seals[at].listed.name, seal, at, at >= base->span.first);
    return runtime.Interrupted();
  }));
  ETALON_RETURN_IF_ERROR(planner.Finish());
  return found;
}

}  // namespace etalon::backup
