#include "operator/plan/functions.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "operator/plan/function_source.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

// A follower that has lagged for longer does not hold up a rollout.
constexpr std::uint64_t kAwaitedLagMillis = 5000;

// In a restored collection this version is reserved for the backup's functions, and those of the
// spec start above it. That tells them from functions whose functionsConfigMapRef was removed.
constexpr std::uint64_t kRestoredFunctionsVersion = 1;

// How far one version of the functions has spread.
struct FunctionsSpread {
  std::optional<std::uint64_t> lowest;  // Of the shards that respond.
  std::size_t behind = 0;               // Shards that are known to lack it.
  std::string unresponsive;             // A shard that may lack it.
};

// The version that a replica can run.
std::uint64_t CallableVersion(const v1::InfoResponse& info) {
  return info.state_version() >= kFunctionsFormat ? info.functions_version() : 0;
}

// Followers count too, because they run read-only functions. Without a leader, what any replica has
// applied is committed. nullopt if no initialized replica responds.
std::optional<std::uint64_t> FunctionsVersionOf(const ShardView& shard) {
  std::optional<std::uint64_t> out;
  if (shard.leader != nullptr) out = CallableVersion(*shard.leader);
  for (const ReplicaView& replica : shard.replicas) {
    if (!replica.formed()) continue;
    const std::uint64_t version = CallableVersion(*replica.info);
    if (shard.leader == nullptr) {
      out = std::max(out.value_or(0), version);
    } else if (replica.info->lag_millis() < kAwaitedLagMillis) {
      out = std::min(out.value_or(0), version);
    }
  }
  return out;
}

FunctionsSpread SurveyFunctions(const View& view, std::uint64_t wanted) {
  FunctionsSpread out;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.role == Role::kRetired) continue;
    if (const auto version = FunctionsVersionOf(shard)) {
      out.lowest = std::min(out.lowest.value_or(*version), *version);
      if (*version < wanted) ++out.behind;
    } else if (!shard.creating()) {
      out.unresponsive = shard.name;
    } else if (shard.form != nullptr && shard.form->has_settings() &&
               shard.form->settings().functions().version() < wanted) {
      ++out.behind;
    }
  }
  return out;
}

class FunctionsPlanner {
 public:
  FunctionsPlanner(const CollectionSpec& spec, const Observed& seen, const View& view,
                   const FormatPlan& format, const RestorePlan& restore)
      : spec_(spec),
        seen_(seen),
        view_(view),
        format_(format),
        restore_(restore),
        current_(view.settings() == nullptr ? &v1::FunctionSet::default_instance()
                                            : &view.settings()->functions()) {}

  FunctionsPlan Run() && {
    plan_.in_force = SurveyFunctions(view_, 0).lowest.value_or(seen_.last.functions_version);
    plan_.holds_restore = restore_.with_functions;
    if (!seen_.settings.known() || !seen_.storages.known()) {
      if (!spec_.functions_ref.empty())
        Set(ConditionStatus::kUnknown, "NoAnswer", "the collection's state cannot be read");
    } else if (Recover()) {
      Decide();
    }
    return std::move(plan_);
  }

 private:
  // Continues from the storages' functions after an adoption or a restore of older records. False
  // until they are fetched.
  bool Recover() {
    std::uint64_t highest = 0;
    for (const ReplicaView* replica : Storages(0))
      highest = std::max(highest, replica->info->functions_version());
    if (highest <= current_->version()) return true;
    if (seen_.fetched_functions != nullptr && seen_.fetched_functions->version() >= highest) {
      current_ = seen_.fetched_functions.get();
      plan_.next = *current_;
      return true;
    }
    plan_.holds_settings = true;
    Request(FetchFunctions{"", highest}, Storages(highest));
    Await(fmt::format("version {} of the stored functions is not on record; fetching it", highest),
          "next: record it in new settings");
    return false;
  }

  void Decide() {
    if (spec_.functions_ref.empty()) {
      if (HasRestored()) return Follow();
      if (restore_.with_functions) return WantRestored();
      return Want(v1::FunctionSet::default_instance());
    }
    const FunctionSource* source = seen_.function_source.get();
    if (source == nullptr || source->ref != spec_.functions_ref)
      return Await("reading the modules in " + spec_.functions_ref, "next: check them");
    if (!source->reason.empty()) return Block(source->reason, source->message);
    Want(source->functions);
  }

  bool HasRestored() const {
    return restore_.restored && current_->version() == kRestoredFunctionsVersion;
  }

  void WantRestored() {
    // The spec's functions were in force and have been removed, which leaves none.
    if (current_->version() > 0) return Want(v1::FunctionSet::default_instance());
    if (seen_.restored_functions != nullptr) return Want(*seen_.restored_functions);
    std::vector<const ReplicaView*> holders = Storages(0);
    std::erase_if(holders,
                  [](const ReplicaView* one) { return !one->info->restore().with_functions(); });
    Request(FetchFunctions{"", 0, true}, holders);
    Await("fetching the backup's stored functions", "next: check them");
  }

  void Want(const v1::FunctionSet& desired) {
    if (SameModules(desired, *current_) && !HasRestored()) return Follow();
    if (desired.modules().empty()) return Replace(desired);
    if (seen_.recorded_format < kFunctionsFormat) return AwaitFormat();
    const FunctionCheck* check = seen_.function_check.get();
    if (check == nullptr || !SameModules(desired, check->functions)) {
      Request(CheckFunctions{"", desired}, Storages(0));
      return Await("waiting for a storage to check the new modules", "next: roll them out");
    }
    if (check->rejection) return Block(kInvalidModule, *check->rejection);
    Replace(check->functions);
  }

  void Replace(v1::FunctionSet functions) {
    const bool reserved = restore_.restored && !spec_.functions_ref.empty();
    functions.set_version(std::max(current_->version(), reserved ? kRestoredFunctionsVersion : 0) +
                          1);
    Await(fmt::format("recording version {} of the stored functions", functions.version()),
          "next: apply it to every shard");
    plan_.next = std::move(functions);
  }

  // The desired modules are on record.
  void Follow() {
    const std::uint64_t version = current_->version();
    const FunctionsSpread spread = SurveyFunctions(view_, version);
    if (spread.behind > 0) {
      return Await(fmt::format("waiting for {} to apply version {} of the stored functions",
                               Counted(spread.behind, "shard"), version),
                   "");
    }
    plan_.holds_restore = false;
    if (spec_.functions_ref.empty() && !HasRestored()) return;
    if (current_->modules().empty()) {
      Set(ConditionStatus::kTrue, "NoModules", spec_.functions_ref + " contains no *.lua modules");
    } else if (!spread.unresponsive.empty()) {
      Set(ConditionStatus::kUnknown, "NoAnswer",
          fmt::format("{} does not respond, so it cannot confirm version {}", spread.unresponsive,
                      version));
    } else {
      Set(ConditionStatus::kTrue, "UpToDate",
          fmt::format("version {} is on every shard: {} in {}", version,
                      Counted(current_->declarations_size(), "function"),
                      Counted(current_->modules_size(), "module")));
    }
  }

  // While the format is on its way up, its own actions and waits keep the collection from Ready.
  void AwaitFormat() {
    const Condition& format = format_.condition;
    const std::string need = fmt::format("stored functions need data format {}", kFunctionsFormat);
    if (format_.stalled || format.reason == "HeldBack" || format.reason == "NotSupported")
      return Block("FormatTooLow", need + ", but " + format.message);
    Set(ConditionStatus::kFalse, spec_.paused ? "Paused" : "RollingOut",
        need + ", which is not recorded yet");
  }

  // The responding replicas in the functions' format that have at least that version of them.
  std::vector<const ReplicaView*> Storages(std::uint64_t version) const {
    std::vector<const ReplicaView*> out;
    for (const ShardView& shard : view_.shards()) {
      for (const ReplicaView& replica : shard.replicas) {
        if (replica.formed() && replica.info->state_version() >= kFunctionsFormat &&
            replica.info->functions_version() >= version) {
          out.push_back(&replica);
        }
      }
    }
    return out;
  }

  // Each failure moves the request to the next storage, so that a broken one cannot block it.
  template <class Call>
  void Request(Call call, const std::vector<const ReplicaView*>& storages) {
    if (storages.empty()) return;
    const auto failure = seen_.failures.find(Key(call));
    const std::size_t attempt = failure == seen_.failures.end() ? 0 : failure->second.times;
    call.replica = storages[attempt % storages.size()]->name;
    plan_.action = std::move(call);
  }

  void Set(ConditionStatus status, std::string reason, std::string message) {
    plan_.condition = {"FunctionsReady", status, std::move(reason), std::move(message), {}};
  }
  void Await(const std::string& what, std::string next) {
    if (spec_.paused) {
      return Set(ConditionStatus::kFalse, "Paused",
                 "stored functions do not change until spec.paused is false");
    }
    plan_.wait = Wait{"stored functions", what, "", std::move(next), {}};
    Set(ConditionStatus::kFalse, "RollingOut", what);
  }
  void Block(std::string reason, const std::string& message) {
    plan_.blocked = true;
    // Like any new collection, a restored one serves without the functions that its spec names.
    if (!spec_.functions_ref.empty()) plan_.holds_restore = false;
    Set(ConditionStatus::kFalse, std::move(reason),
        current_->modules().empty()
            ? message + "; no stored functions are in force"
            : fmt::format("{}; version {} stays in force", message, current_->version()));
  }

  const CollectionSpec& spec_;
  const Observed& seen_;
  const View& view_;
  const FormatPlan& format_;
  const RestorePlan& restore_;
  const v1::FunctionSet* current_;  // The newest that is on record or on a storage.
  FunctionsPlan plan_;
};

}  // namespace

FunctionsPlan PlanFunctions(const CollectionSpec& spec, const Observed& seen, const View& view,
                            const FormatPlan& format, const RestorePlan& restore) {
  return FunctionsPlanner(spec, seen, view, format, restore).Run();
}

}  // namespace etalon::controller
