#include "operator/plan/forms.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "operator/plan/lost_shards.h"
#include "operator/plan/members.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

// An older program would ignore the format in the request and bootstrap the first format.
bool SupportsFormat(const ShardView& shard, std::uint32_t format, Steps* steps) {
  for (const ReplicaView& replica : shard.replicas) {
    if (!replica.unformed() || StatedFormat(replica.info->max_format()) >= format) continue;
    // A rolling update skips shards without a leader, and an empty replica serves nothing.
    if (replica.seen->process.outdated) steps->Do(RestartStorage{replica.name});
    steps->WaitFor("form " + shard.name,
                   fmt::format("waiting for {} to run a version that supports data format {}",
                               replica.name, format),
                   "", "next: bootstrap the shard");
    return false;
  }
  return true;
}

// Each form holds the whole topology until its shard has a leader. Large collections therefore
// bootstrap in waves, which keeps the records linear in the number of shards.
std::size_t FreeBootstrapSlots(const View& view) {
  constexpr std::size_t kReplicasInAllForms = 16384;
  constexpr std::size_t kFewestSlots = 16;
  // A form also holds the stored functions, which count as replicas of the same size.
  constexpr std::size_t kReplicaBytes = 128;
  std::size_t replicas = 1 + view.settings()->functions().ByteSizeLong() / kReplicaBytes;
  std::size_t taken = 0;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    replicas += shard.replicas.size();
    taken += shard.form != nullptr && shard.form->has_topology() && shard.leader == nullptr;
  }
  const std::size_t slots = std::max(kFewestSlots, kReplicasInAllForms / replicas);
  return slots - std::min(slots, taken);
}

// This also restores a form that was deleted, which keeps the shard from a second bootstrap.
void CompactFormOf(const Observed& seen, const ShardView& shard, Steps* steps) {
  if (shard.leader == nullptr || shard.role == Role::kRetired) return;
  if (shard.form != nullptr && !shard.form->has_topology()) return;
  const auto& members = shard.form != nullptr ? shard.form->members() : shard.leader->members();
  for (const v1::MemberInfo& member : members) {
    const ReplicaView* replica = shard.Find(member.name());
    const bool initialized = replica != nullptr && replica->formed();
    if (!initialized && FindMember(*shard.leader, MemberId(member.member())) != nullptr) return;
  }
  v1::FormRequest form;
  form.set_collection(seen.collection.value());
  form.set_shard(shard.uid.value());
  *form.mutable_members() = members;
  if (shard.form != nullptr) form.set_format(shard.form->format());
  form.set_restore(shard.leader->has_restore());
  steps->Do(CompactForm{std::move(form)});
}

// For a shard that was still being added, this operator's memory may be the only evidence left.
void RecordHistory(const Observed& seen, const ShardView& shard, Steps* steps) {
  if (!seen.compacts_forms || shard.form != nullptr || !shard.creating() || !shard.AllUnformed())
    return;
  v1::FormRequest form;
  form.set_collection(seen.collection.value());
  form.set_shard(shard.uid.value());
  steps->Do(CompactForm{std::move(form)});
}

}  // namespace

Steps PlanForms(const Observed& seen, const View& view, const FormatPlan& format_plan,
                const RestorePlan& restore) {
  Steps steps;
  if (view.settings() == nullptr || restore.holds_bootstrap) return steps;
  const bool journal = view.topology() != nullptr && view.topology()->has_changes();
  const std::uint32_t format =
      std::max({format_plan.for_new_shards, restore.unfinished ? kRestoreFormat : kFirstFormat,
                journal ? kJournalFormat : kFirstFormat});
  std::size_t slots = FreeBootstrapSlots(view);
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    if (seen.compacts_forms) CompactFormOf(seen, shard, &steps);
    if (shard.form != nullptr && !shard.form->has_topology()) continue;
    // Copies of its volumes from before the bootstrap would match the form, and start empty.
    if (shard.has_history && shard.leader == nullptr) {
      RecordHistory(seen, shard, &steps);
      continue;
    }
    if (shard.form == nullptr) {
      // What is to go is not formed any more.
      if (shard.role != Role::kKeep || shard.formed || shard.settings == nullptr) continue;
      v1::FormRequest form;
      bool blank = true;
      for (const v1::ReplicaInfo& declared : shard.declared->replicas()) {
        const ReplicaView* replica = shard.Find(declared.name());
        if (replica == nullptr || !replica->unformed()) {
          blank = false;
          break;
        }
        v1::MemberInfo* member = form.add_members();
        member->set_member(replica->info->member());
        member->set_name(declared.name());
      }
      if (!blank) {
        steps.WaitFor(
            "form " + shard.name,
            fmt::format("waiting for every replica of {} to report an empty volume", shard.name),
            "", "next: bootstrap the shard");
        continue;
      }
      if (!SupportsFormat(shard, format, &steps)) continue;
      if (slots == 0) {
        steps.WaitFor("form slots", "waiting for the current wave of new shards to elect leaders",
                      "", "next: bootstrap " + shard.name);
        continue;
      }
      --slots;
      // Operators and storages of the first format do not know this field.
      if (format > kFirstFormat) form.set_format(format);
      form.set_restore(restore.unfinished);
      form.set_collection(seen.collection.value());
      form.set_shard(shard.uid.value());
      *form.mutable_topology() = *view.topology();
      *form.mutable_settings() = *view.settings();
      *form.mutable_ranges() = shard.declared->initial();
      steps.Do(CreateForm{std::move(form)});
      continue;
    }
    Form action{shard.uid, {}};
    for (const v1::MemberInfo& member : shard.form->members()) {
      const ReplicaView* replica = shard.Find(member.name());
      if (replica == nullptr || !replica->unformed()) continue;
      if (replica->info->member() == member.member()) {
        // Its log has gone on without it: it joins like any blank disk.
        if (shard.leader != nullptr &&
            FindMember(*shard.leader, MemberId(member.member())) == nullptr)
          continue;
        action.replicas.push_back(member.name());
      } else if (shard.leader == nullptr && WhyNoMajority(shard).empty()) {
        steps.WaitFor(
            "form " + shard.name,
            fmt::format("the volume of {} is not the one recorded for the bootstrap of {}",
                        member.name(), shard.name),
            "", "it will join once a majority of the original replicas is initialized");
      }
    }
    if (action.replicas.empty() || !SupportsFormat(shard, shard.form->format(), &steps)) continue;
    std::string who;
    if (!view.RoutersKnow(shard.form->topology().version(), &who)) {
      steps.WaitFor("routers",
                    fmt::format("waiting for {} before bootstrapping {}", who, shard.name), "",
                    "routers are updated before storages");
      continue;
    }
    steps.Do(std::move(action));
  }
  return steps;
}

}  // namespace etalon::controller
