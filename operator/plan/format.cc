#include "operator/plan/format.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/plan/facts.h"
#include "operator/plan/versions.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

// The highest format that a group of programs supports, and the program that limits it.
struct Support {
  std::uint32_t format = 0;  // 0: unknown
  std::string limited_by;

  void Add(std::uint32_t highest, std::string name) {
    if (format != 0 && format <= highest) return;
    format = highest;
    limited_by = std::move(name);
  }
  bool Excludes(std::uint32_t wanted) const { return format != 0 && format < wanted; }
  std::uint32_t Limit(std::uint32_t wanted) const { return Excludes(wanted) ? format : wanted; }
};

// A retired shard takes part, because it may stay for hours and must accept new topologies.
bool TakesPart(const ShardView& shard) {
  return shard.role == Role::kNew || shard.declared != nullptr;
}

ProgramVersions SelectedVersions(const CollectionSpec& spec, const Observed& seen) {
  if (seen.programs) return *seen.programs;
  const auto tag = [&](const std::string& image) {
    return image.empty() ? spec.version : ImageTag(image);
  };
  return {tag(spec.storage_image), tag(spec.router_image)};
}

// Of the programs that the platform would start, judged by their versions.
Support SelectedSupport(const CollectionSpec& spec, const Observed& seen) {
  Support out;
  const auto add = [&](const std::string& version, std::string name) {
    if (const auto format = FormatOfVersion(version)) out.Add(*format, std::move(name));
  };
  if (seen.programs) {
    add(seen.programs->storage, "etalon-storage " + seen.programs->storage + " in --bin-dir");
    add(seen.programs->router, "etalon-router " + seen.programs->router + " in --bin-dir");
  } else {
    add(spec.version, "spec.version " + spec.version);
    add(ImageTag(spec.storage_image), "spec.storage.image " + spec.storage_image);
    add(ImageTag(spec.router_image), "spec.router.image " + spec.router_image);
  }
  return out;
}

// Of the programs that run, as they report it.
Support RunningSupport(const Observed& seen, const View& view) {
  Support out;
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (TakesPart(shard) && replica.info != nullptr)
        out.Add(StatedFormat(replica.info->max_format()), "storage " + replica.name);
    }
  }
  if (!seen.routers.known()) return out;
  for (const auto& [name, router] : seen.routers.value()) {
    if (router.info.known())
      out.Add(StatedFormat(router.info.value().max_format()), "router " + name);
  }
  return out;
}

// The highest format that a shard is known to have; 0 if nothing is known. It may have a higher one
// if its leader does not respond.
std::uint32_t KnownFormat(const ShardView& shard) {
  std::uint32_t format = shard.form == nullptr ? 0 : StatedFormat(shard.form->format());
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.formed()) format = std::max(format, StatedFormat(replica.info->state_version()));
  }
  return format;
}

std::string WhyShardWaits(const ShardView& shard) {
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.info == nullptr) return fmt::format("storage {} does not respond", replica.name);
  }
  if (shard.formed && shard.leader == nullptr) return shard.name + " has no leader";
  return "";
}

std::string WhyRoutersWait(const CollectionSpec& spec, const Observed& seen) {
  if (!seen.stopping_routers.empty())
    return fmt::format("router {} is still terminating", seen.stopping_routers.front());
  std::uint32_t responding = 0;
  for (const auto& [name, router] : seen.routers.value()) {
    if (router.process.state == ProcessState::kAbsent) continue;
    if (!router.info.known()) return fmt::format("router {} does not respond", name);
    if (router.process.outdated) return fmt::format("router {} is about to be restarted", name);
    ++responding;
  }
  if (responding < spec.routers)
    return fmt::format("{} of {} routers are running", responding, spec.routers);
  return seen.fleet_changes ? "the routers are being replaced" : "";
}

// A stranded router may still serve its connections if only the kubelet has failed. That matters
// only for a router of the first format, which does not pass sharding keys on.
std::string WhyStrandedRoutersMatter(const Observed& seen, const ShardView& shard) {
  if (seen.stranded_routers.empty() || KnownFormat(shard) != kFirstFormat) return "";
  const auto& [router, node] = *seen.stranded_routers.begin();
  return fmt::format(
      "router {0} cannot terminate, because its node {1} is down: start the node, or make sure "
      "that it is off and run `kubectl delete node {1}`",
      router, node);
}

// Empty if every program responds and none is about to be replaced by another version.
std::string WhyCollectionWaits(const CollectionSpec& spec, const Observed& seen, const View& view) {
  if (!seen.storages.known() || !seen.routers.known()) return "the processes cannot be listed";
  if (view.topology() == nullptr || !view.topology()->complete())
    return "the collection is being bootstrapped";
  for (const ShardView& shard : view.shards()) {
    if (!TakesPart(shard)) continue;
    if (std::string why = WhyShardWaits(shard); !why.empty()) return why;
    if (std::string why = WhyStrandedRoutersMatter(seen, shard); !why.empty()) return why;
    for (const ReplicaView& replica : shard.replicas) {
      const Process& process = replica.seen->process;
      if (process.outdated || process.perhaps_outdated)
        return fmt::format("storage {} may be about to restart", replica.name);
    }
  }
  if (!seen.pending_template.empty()) return seen.pending_template + " does not match the spec yet";
  return WhyRoutersWait(spec, seen);
}

class FormatPlanner {
 public:
  FormatPlanner(const CollectionSpec& spec, const Observed& seen, const View& view)
      : spec_(spec),
        seen_(seen),
        view_(view),
        selected_(SelectedSupport(spec, seen)),
        running_(RunningSupport(seen, view)),
        allowed_(spec.max_format == 0 ? kMaxFormat : std::min(spec.max_format, kMaxFormat)),
        reachable_(running_.Limit(selected_.Limit(allowed_))) {
    for (const ShardView& shard : view.shards()) highest_ = std::max(highest_, KnownFormat(shard));
    committed_ = std::max(highest_, seen.recorded_format);
  }

  FormatPlan Run() && {
    plan_.supported = running_.format != 0 ? running_.format : seen_.last.supported_format;
    plan_.selectable = selected_.Limit(allowed_);
    plan_.limited_by = selected_.Excludes(allowed_) ? selected_.limited_by : "spec.maxFormat";
    plan_.in_force = committed_;
    for (const ShardView& shard : view_.shards()) {
      if (IsBehind(shard) && shard.leader != nullptr)
        plan_.in_force = std::min(plan_.in_force, KnownFormat(shard));
    }
    plan_.for_new_shards = committed_ != 0 ? committed_ : BootstrapFormat();
    // The record is missing after a bootstrap, an adoption or a restore of older records.
    if (committed_ > StatedFormat(seen_.recorded_format))
      plan_.actions.emplace_back(RecordFormat{committed_});
    Decide();
    return std::move(plan_);
  }

 private:
  bool IsBehind(const ShardView& shard) const {
    return TakesPart(shard) && shard.formed && KnownFormat(shard) < committed_;
  }

  // Routers start only after the bootstrap, so they cannot be asked. Unless their version vouches
  // for them, the collection starts in the first format and is raised once they respond.
  std::uint32_t BootstrapFormat() const {
    const ProgramVersions versions = SelectedVersions(spec_, seen_);
    const bool same_release = !versions.router.empty() && versions.router == versions.storage;
    if (running_.format == 0 || (!same_release && !FormatOfVersion(versions.router)))
      return kFirstFormat;
    for (const ShardView& shard : view_.shards()) {
      for (const ReplicaView& replica : shard.replicas) {
        if (replica.seen != nullptr && replica.seen->process.outdated) return kFirstFormat;
      }
    }
    return reachable_;
  }

  void Decide() {
    if (committed_ == 0) {
      return Set(ConditionStatus::kUnknown, "NotBootstrapped", "no shard is bootstrapped yet");
    }
    if (committed_ > kMaxFormat) {
      return Reject("OperatorTooOld", TooOld({kMaxFormat, "this operator"}));
    }
    if (selected_.Excludes(committed_)) return Reject("VersionTooOld", TooOld(selected_));
    if (running_.Excludes(committed_)) return Stall("ProgramTooOld", TooOld(running_));
    const auto& shards = view_.shards();
    if (std::any_of(shards.begin(), shards.end(), [this](const auto& s) { return IsBehind(s); })) {
      CompleteRaise();
    } else if (committed_ < reachable_) {
      BeginRaise();
    } else {
      ExplainIdle();
    }
    if (allowed_ < committed_) {
      Stall("MaxFormatTooLow",
            fmt::format("spec.maxFormat is {}, but the collection has data format {}, which cannot "
                        "be lowered. Remove spec.maxFormat or set it to {} or higher",
                        spec_.max_format, committed_, committed_));
    }
  }

  void BeginRaise() {
    if (const std::string why = WhyCollectionWaits(spec_, seen_, view_); !why.empty())
      return Await(reachable_, why);
    plan_.actions.emplace_back(RecordFormat{reachable_});
    SetRaising(reachable_);
  }

  // Shards of different formats cannot exchange buckets in both directions, so once one shard is
  // raised, the others wait only for their own replicas.
  void CompleteRaise() {
    if (plan_.in_force == committed_) {
      return Set(ConditionStatus::kUnknown, "NoAnswer",
                 fmt::format("a shard without a leader cannot confirm data format {}", committed_));
    }
    if (highest_ < committed_) {
      if (const std::string why = WhyCollectionWaits(spec_, seen_, view_); !why.empty())
        return Await(committed_, why);
    }
    SetRaising(committed_);
    for (const ShardView& shard : view_.shards()) {
      if (!IsBehind(shard)) continue;
      if (const std::string why = WhyShardWaits(shard); why.empty()) {
        plan_.actions.emplace_back(RaiseFormat{shard.uid, committed_});
      } else {
        Await(committed_, why);
      }
    }
  }

  void ExplainIdle() {
    if (committed_ == kMaxFormat) {
      return Set(ConditionStatus::kTrue, "UpToDate",
                 fmt::format("data format {} is in force", committed_));
    }
    if (allowed_ <= committed_) {
      return Set(ConditionStatus::kFalse, "HeldBack",
                 fmt::format("spec.maxFormat holds the data format at {}", committed_));
    }
    const Support& limit = selected_.Excludes(committed_ + 1) ? selected_ : running_;
    Set(ConditionStatus::kFalse, "NotSupported",
        fmt::format("data format {} is the highest that {} supports", committed_,
                    limit.limited_by));
  }

  std::string TooOld(const Support& support) const {
    return fmt::format(
        "{} supports data formats up to {}, but the collection has format {}, which cannot be "
        "lowered. Use a version that supports format {}",
        support.limited_by, support.format, committed_, committed_);
  }

  void Set(ConditionStatus status, std::string reason, std::string message) {
    plan_.condition = {"FormatUpToDate", status, std::move(reason), std::move(message), {}};
  }
  void SetRaising(std::uint32_t format) {
    Set(ConditionStatus::kFalse, spec_.paused ? "Paused" : "Raising",
        spec_.paused ? fmt::format("data format {} waits until spec.paused is false", format)
                     : fmt::format("the data format is being raised to {}", format));
  }
  void Await(std::uint32_t format, const std::string& why) {
    const std::string what = fmt::format("data format {} is not in force yet: {}", format, why);
    plan_.wait = Wait{"upgrade format", what, "", "next: raise the format", {}};
    Set(ConditionStatus::kFalse, "Waiting", what);
  }
  void Stall(std::string reason, std::string message) {
    plan_.stalled = true;
    Set(ConditionStatus::kFalse, std::move(reason), std::move(message));
  }
  void Reject(std::string reason, const std::string& message) {
    plan_.rejection = message + "; nothing is changed until then";
    Stall(std::move(reason), message);
  }

  const CollectionSpec& spec_;
  const Observed& seen_;
  const View& view_;
  const Support selected_;
  const Support running_;
  const std::uint32_t allowed_;    // by the spec and this operator
  const std::uint32_t reachable_;  // allowed, and not excluded by any program
  std::uint32_t highest_ = 0;      // of any shard
  std::uint32_t committed_ = 0;    // recorded, or of any shard: there is no way back from it
  FormatPlan plan_;
};

// Returns a shard that is not known to be in that format, or null.
const ShardView* ShardBelowFormat(const View& view, std::uint32_t format) {
  const auto accepts = [format](const ReplicaView& replica) {
    return replica.formed() && replica.info->state_version() >= format;
  };
  for (const ShardView& shard : view.shards()) {
    if (shard.declared != nullptr && std::ranges::none_of(shard.replicas, accepts)) return &shard;
  }
  return nullptr;
}

}  // namespace

bool IsInForce(const View& view, std::uint32_t format) {
  return view.topology() != nullptr && ShardBelowFormat(view, format) == nullptr;
}

void ReportFormatWait(const std::string& what, std::uint32_t needed, const View& view,
                      const FormatPlan& format, std::vector<Problem>* problems) {
  const ShardView* behind = ShardBelowFormat(view, needed);
  if (behind == nullptr) return;
  if (format.selectable < needed) {
    problems->push_back({Problem::kNoEffect, "NoEffect",
                         fmt::format("{} needs data format {}, but {} allows at most {}", what,
                                     needed, format.limited_by, format.selectable)});
  } else if (complete(view)) {
    problems->push_back(
        {Problem::kPending, "FormatPending",
         fmt::format("{} needs data format {}, which {} has not reported (see FormatUpToDate)",
                     what, needed, behind->name)});
  }
}

FormatPlan PlanFormat(const CollectionSpec& spec, const Observed& seen, const View& view) {
  return FormatPlanner(spec, seen, view).Run();
}

}  // namespace etalon::controller
