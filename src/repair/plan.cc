#include "repair/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "repair/rules.h"

namespace etalon::repair {
namespace {

constexpr std::size_t kMaxStepBuckets = 4096;

// What a storage releases as a whole: a quarantined bucket, or its side of a transfer.
using CopySet = std::vector<const Copy*>;

std::vector<CopySet> SetsNeedingDecision(const Survey& survey) {
  std::vector<CopySet> sets;
  std::map<std::pair<ShardUid, TransferId>, CopySet> transfers;
  for (const Copy* copy : survey.Copies()) {
    if (copy->quarantined()) sets.push_back({copy});
    if (copy->in_transit()) transfers[{copy->shard, copy->transfer}].push_back(copy);
  }
  for (auto& [id, set] : transfers) {
    if (std::ranges::any_of(set, [&](const Copy* copy) { return NeedsDecision(survey, *copy); }))
      sets.push_back(std::move(set));
  }
  return sets;
}

Step StepFor(Action action, const CopySet& set) {
  Step step{action, set.front()->shard, {}, set.front()->in_transit()};
  for (const Copy* copy : set) step.buckets.push_back(copy->bucket);
  return step;
}

bool SupportsBulk(const Survey& survey, ShardUid shard) {
  return survey.leaders.at(shard).state_version() >= kBulkReleaseFormat;
}

// Orders the steps, and merges those that fit in one request.
std::vector<Step> Batch(const Survey& survey, std::vector<Step> steps) {
  const auto kind = [](const Step& s) { return std::tuple(s.action, s.shard, s.transfer); };
  std::stable_sort(steps.begin(), steps.end(),
                   [&](const Step& a, const Step& b) { return kind(a) < kind(b); });
  std::vector<Step> batches;
  for (Step& step : steps) {
    if (!batches.empty() && !step.transfer && kind(batches.back()) == kind(step) &&
        batches.back().buckets.size() < kMaxStepBuckets && SupportsBulk(survey, step.shard)) {
      batches.back().buckets.push_back(step.buckets.front());
    } else {
      batches.push_back(std::move(step));
    }
  }
  return batches;
}

std::string StateOf(const Copy& copy) { return v1::BucketStatus_Name(copy.status).substr(7); }

std::string Describe(const Survey& survey, const Copy& copy) {
  return "bucket " + ToString(copy.bucket) + " on " + survey.NameOf(copy.shard);
}

Status CheckStable(const Survey& survey, BucketId bucket) {
  if (IsStable(survey, bucket)) return OkStatus();
  return Aborted(Reason::kTransferPending,
                 "bucket " + ToString(bucket) + " or the set of shards keeps changing");
}

Status InvalidRelease(const std::string& message) {
  return FailedPrecondition(Reason::kBucketInvalidUpdate, message);
}

Status CheckRelease(const Survey& survey, const CopySet& set, const ReleaseOptions& options) {
  for (const Copy* copy : set) {
    ETALON_RETURN_IF_ERROR(CheckStable(survey, copy->bucket));
    if (options.to_active && !copy->complete())
      return InvalidRelease(Describe(survey, *copy) + " is incomplete, so it can only be deleted");
    if (options.lose_data) continue;
    const auto risk =
        options.to_active ? ActivationRisk(survey, *copy) : DeletionRisk(survey, *copy);
    if (!risk) continue;
    return FailedPrecondition(
        Reason::kNone,
        fmt::format("{} may {} the newest copy, because {}. To {} {} anyway, repeat with "
                    "--yes-lose-data",
                    Describe(survey, *copy), options.to_active ? "not be" : "be", *risk,
                    options.to_active ? "serve" : "delete",
                    set.size() == 1 ? std::string("it")
                                    : fmt::format("all {} buckets of its transfer", set.size())));
  }
  return OkStatus();
}

// For a bucket of which the shard has no copy that needs a decision.
Status CheckCreation(const Survey& survey, BucketId bucket, const ReleaseOptions& options) {
  const std::string name = "bucket " + ToString(bucket);
  for (const Copy& copy : survey.parts[bucket.number].copies) {
    if (copy.shard != options.shard || copy.status == v1::BUCKET_NONE) continue;
    if (!copy.in_transit())
      return InvalidRelease(name + " is " + StateOf(copy) + ", not QUARANTINED");
    return FailedPrecondition(
        Reason::kTransferPending,
        "the transfer of " + name +
            " is in progress; it can be released only after a LOST_BUCKETS or HELD_TRANSFER alert");
  }
  if (!options.to_active)
    return InvalidRelease(name + " is not on " + survey.NameOf(options.shard));
  for (const std::uint32_t part : survey.PartsOf(bucket)) {
    for (const Copy& copy : survey.parts[part].copies) {
      if (copy.status == v1::BUCKET_NONE) continue;
      return InvalidRelease(fmt::format("{} has {} ({}), so it is not lost",
                                        survey.NameOf(copy.shard), name, StateOf(copy)));
    }
  }
  ETALON_RETURN_IF_ERROR(CheckStable(survey, bucket));
  if (options.lose_data) return OkStatus();
  return FailedPrecondition(
      Reason::kNone, "no shard has " + name + ", so its data is lost. To recreate it empty on " +
                         survey.NameOf(options.shard) + ", repeat with --yes-lose-data");
}

class RepairPlanner {
 public:
  RepairPlanner(const Survey& survey, const RepairOptions& options,
                const std::optional<std::set<BucketId>>& only)
      : survey_(survey),
        options_(options),
        selected_(survey.parts.size(), !only),
        settled_(survey.parts.size(), true) {
    if (!only) return;
    for (const BucketId bucket : *only) {
      if (bucket.level > survey.level) continue;
      for (const std::uint32_t part : survey.PartsOf(bucket)) selected_[part] = true;
    }
  }

  RepairPlan Plan() && {
    for (std::size_t part = 0; part < survey_.parts.size(); ++part)
      Inspect(static_cast<std::uint32_t>(part));
    for (const CopySet& set : SetsNeedingDecision(survey_)) PlanSet(set);
    if (options_.create_empty) PlanCreations();
    // A divided set may hold older copies, which have to be deleted before an activation.
    const auto divides = [](const Step& step) { return step.action == Action::kQuarantine; };
    if (std::ranges::any_of(plan_.steps, divides))
      std::erase_if(plan_.steps, [&](const Step& step) { return !divides(step); });
    plan_.steps = Batch(survey_, std::move(plan_.steps));
    return std::move(plan_);
  }

 private:
  void Inspect(std::uint32_t number) {
    const Part& part = survey_.parts[number];
    if (const auto wait = PendingChange(part)) {
      settled_[number] = false;
      if (!plan_.unsettled.ok()) return;
      plan_.unsettled =
          Unavailable(Reason::kTransferPending,
                      "bucket " + ToString(BucketId{survey_.level, number}) + " " + *wait);
    } else if (std::ranges::all_of(part.copies,
                                   [](const Copy& c) { return c.status == v1::BUCKET_NONE; })) {
      plan_.ownerless.push_back(number);
    }
  }

  // What the storages will change without help. Ordinary moves do not count, so that a repair
  // can finish during a resharding.
  std::optional<std::string> PendingChange(const Part& part) const {
    const auto any = [&](const auto& test) { return std::ranges::any_of(part.copies, test); };
    const bool owned = any([&](const Copy& c) { return c.served() || IsMoving(survey_, c); });
    if (!part.stable) {
      if (owned && !any([&](const Copy& c) { return NeedsDecision(survey_, c); }))
        return std::nullopt;
      return "keeps changing";
    }
    for (const Copy& copy : part.copies) {
      const auto outranks = [&](const Copy& other) {
        return other.shard != copy.shard &&
               (other.own > copy.epoch || (other.served() && other.epoch == copy.epoch));
      };
      if (copy.served() && any(outranks))
        return "is not yet quarantined on " + survey_.NameOf(copy.shard);
      if (copy.status == v1::BUCKET_GARBAGE && !owned)
        return "is still being deleted on " + survey_.NameOf(copy.shard);
      const bool ending = copy.in_transit()
                              ? !IsMoving(survey_, copy) && !NeedsDecision(survey_, copy)
                              : copy.served() && copy.peer && survey_.IsRemoved(copy.peer);
      if (ending) return "is in a transfer that " + survey_.NameOf(copy.shard) + " has yet to end";
    }
    return std::nullopt;
  }

  bool IsNewestSurvivor(const Copy& copy) const {
    return copy.complete() && NeedsDecision(survey_, copy) && !ActivationRisk(survey_, copy);
  }

  // Whether each part has a successor that is served or is about to be.
  bool IsReplaced(const Copy& copy) const {
    return std::ranges::all_of(survey_.PartsOf(copy.bucket), [&](std::uint32_t number) {
      const Part& part = survey_.parts[number];
      return std::ranges::any_of(part.copies, [&](const Copy& other) {
        return Supersedes(part, other, copy) && (other.served() || IsNewestSurvivor(other));
      });
    });
  }

  std::optional<Action> Decide(const Copy& copy) const {
    if (std::ranges::none_of(survey_.PartsOf(copy.bucket),
                             [&](std::uint32_t part) { return selected_[part]; }))
      return std::nullopt;
    if (!DeletionRisk(survey_, copy)) return Action::kDelete;
    if (!options_.lose_data) return std::nullopt;
    if (IsNewestSurvivor(copy)) return Action::kActivate;
    if (IsReplaced(copy)) return Action::kDelete;
    return std::nullopt;
  }

  std::string Explain(const Copy& copy) const {
    if (Decide(copy)) return "the other buckets of its transfer need a different decision";
    if (IsNewestSurvivor(copy))
      return "it is the newest surviving copy, which 'repair --yes-lose-data' serves";
    return DeletionRisk(survey_, copy).value_or("it is stale, so 'repair' deletes it");
  }

  void PlanSet(const CopySet& set) {
    std::set<std::optional<Action>> decisions;
    for (const Copy* copy : set) {
      for (const std::uint32_t part : survey_.PartsOf(copy->bucket)) {
        if (!settled_[part]) return;
      }
      decisions.insert(Decide(*copy));
    }
    std::optional<Action> action;
    if (decisions.size() == 1) {
      action = *decisions.begin();
    } else if (set.front()->complete() && SupportsBulk(survey_, set.front()->shard)) {
      action = Action::kQuarantine;
    }
    if (action) return plan_.steps.push_back(StepFor(*action, set));
    for (const Copy* copy : set)
      plan_.unresolved.push_back(
          {copy->shard, copy->bucket, copy->status, copy->peer, Explain(*copy)});
  }

  // Buckets of one level, and a shard for each.
  struct Creations {
    std::vector<ShardUid> shards;
    std::vector<BucketId> buckets;
  };

  // Gives each bucket to the emptiest shard, preferably an unlocked one. A shard of a lower level
  // qualifies only if all parts of its larger bucket are ownerless.
  void PlanCreations() {
    std::set<std::tuple<bool, std::uint64_t, ShardUid>> shards;
    for (const auto& [shard, info] : survey_.leaders) {
      const std::uint64_t buckets = info.buckets().active() + info.buckets().pinned();
      if (!info.retired())
        shards.emplace(info.locked(), buckets << (survey_.level - info.level()), shard);
    }
    std::set<std::uint32_t> left(plan_.ownerless.begin(), plan_.ownerless.end());
    std::map<std::uint8_t, Creations> by_level;
    for (const std::uint32_t number : plan_.ownerless) {
      for (auto it = shards.begin(); it != shards.end() && left.contains(number); ++it) {
        const auto [locked, load, shard] = *it;
        const v1::InfoResponse& info = survey_.leaders.at(shard);
        const BucketId bucket{static_cast<std::uint8_t>(info.level()),
                              static_cast<std::uint32_t>(number % info.modulus())};
        const std::vector<std::uint32_t> parts = survey_.PartsOf(bucket);
        if (!std::ranges::all_of(parts, [&](std::uint32_t part) { return left.contains(part); }))
          continue;
        for (const std::uint32_t part : parts) left.erase(part);
        by_level[bucket.level].shards.push_back(shard);
        by_level[bucket.level].buckets.push_back(bucket);
        shards.erase(it);
        shards.emplace(locked, load + parts.size(), shard);
        break;
      }
    }
    for (auto& [level, creations] : by_level) CreateAdjacent(std::move(creations));
  }

  // Each shard keeps its number of buckets, but gets neighbors in key order, which backups, exports
  // and transfers read as one range.
  void CreateAdjacent(Creations creations) {
    const std::uint32_t count = survey_.topology.bucket_count();
    std::ranges::sort(creations.shards);
    std::ranges::sort(creations.buckets, {}, [count](BucketId bucket) {
      return std::pair(bucket.number % count, bucket.number);
    });
    for (std::size_t i = 0; i < creations.buckets.size(); ++i) {
      plan_.steps.push_back({Action::kCreate, creations.shards[i], {creations.buckets[i]}});
    }
  }

  const Survey& survey_;
  const RepairOptions& options_;
  std::vector<bool> selected_;  // By part.
  std::vector<bool> settled_;   // By part.
  RepairPlan plan_;
};

}  // namespace

Result<std::vector<Step>> PlanRelease(const Survey& survey, const ReleaseOptions& options) {
  const auto leader = survey.leaders.find(options.shard);
  if (options.to_active || leader == survey.leaders.end()) ETALON_RETURN_IF_ERROR(survey.missing);
  if (leader == survey.leaders.end()) {
    return FailedPrecondition(Reason::kShardRetired,
                              survey.NameOf(options.shard) + " is not part of the collection");
  }
  if (options.bucket && (options.bucket->level != leader->second.level() ||
                         options.bucket->number >= leader->second.modulus())) {
    return InvalidArgument(
        fmt::format("{} is at level {}, which has no bucket {}", survey.NameOf(options.shard),
                    leader->second.level(), ToString(*options.bucket)),
        Reason::kBucketOutOfRange);
  }
  const auto named = [&](const Copy* copy) {
    return copy->shard == options.shard && (!options.bucket || copy->bucket == *options.bucket);
  };
  std::vector<Step> steps;
  for (const CopySet& set : SetsNeedingDecision(survey)) {
    if (std::ranges::none_of(set, named)) continue;
    ETALON_RETURN_IF_ERROR(CheckRelease(survey, set, options));
    steps.push_back(StepFor(options.to_active ? Action::kActivate : Action::kDelete, set));
  }
  if (!steps.empty()) return Batch(survey, std::move(steps));
  if (!options.bucket)
    return InvalidRelease(survey.NameOf(options.shard) +
                          " has no quarantined, lost or held bucket");
  ETALON_RETURN_IF_ERROR(CheckCreation(survey, *options.bucket, options));
  steps.push_back({Action::kCreate, options.shard, {*options.bucket}});
  return steps;
}

RepairPlan PlanRepair(const Survey& survey, const RepairOptions& options,
                      const std::optional<std::set<BucketId>>& only) {
  return RepairPlanner(survey, options, only).Plan();
}

}  // namespace etalon::repair
