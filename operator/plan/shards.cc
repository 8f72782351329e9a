// The life of a shard: formed once, its members changed one at a time through its log, retired,
// deleted.
#include <fmt/format.h>

#include <algorithm>

#include "operator/plan/members.h"
#include "operator/plan/names.h"
#include "operator/plan/planner.h"
#include "proto/format.h"

namespace etalon::controller {
// ---- forming
// --------------------------------------------------------------------------------------------------------------

// An older program would ignore the format in the request and bootstrap the first format.
bool Planner::SupportsFormat(const ShardView& shard, std::uint32_t format) {
  for (const ReplicaView& replica : shard.replicas) {
    if (!replica.unformed() || StatedFormat(replica.info->max_format()) >= format) continue;
    // A rolling update skips shards without a leader, and an empty replica serves nothing.
    if (replica.seen->process.outdated) Do(RestartStorage{replica.name});
    WaitFor("form " + shard.name,
            fmt::format("waiting for {} to run a version that supports data format {}",
                        replica.name, format),
            "", "next: bootstrap the shard");
    return false;
  }
  return true;
}

// Each form holds the whole topology until its shard has a leader. Large collections therefore
// bootstrap in waves, which keeps the records linear in the number of shards.
std::size_t Planner::FreeBootstrapSlots() const {
  constexpr std::size_t kReplicasInAllForms = 16384;
  constexpr std::size_t kFewestSlots = 16;
  // A form also holds the stored functions, which count as replicas of the same size.
  constexpr std::size_t kReplicaBytes = 128;
  std::size_t replicas = 1 + view_.settings()->functions().ByteSizeLong() / kReplicaBytes;
  std::size_t taken = 0;
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr) continue;
    replicas += shard.replicas.size();
    taken += shard.form != nullptr && shard.form->has_topology() && shard.leader == nullptr;
  }
  const std::size_t slots = std::max(kFewestSlots, kReplicasInAllForms / replicas);
  return slots - std::min(slots, taken);
}

// This also restores a form that was deleted, which keeps the shard from a second bootstrap.
void Planner::CompactFormOf(const ShardView& shard) {
  if (shard.leader == nullptr || shard.role == Role::kRetired) return;
  if (shard.form != nullptr && !shard.form->has_topology()) return;
  const auto& members = shard.form != nullptr ? shard.form->members() : shard.leader->members();
  for (const v1::MemberInfo& member : members) {
    const ReplicaView* replica = shard.Find(member.name());
    const bool initialized = replica != nullptr && replica->formed();
    if (!initialized && FindMember(*shard.leader, MemberId(member.member())) != nullptr) return;
  }
  v1::FormRequest form;
  form.set_collection(seen_.collection.value());
  form.set_shard(shard.uid.value());
  *form.mutable_members() = members;
  if (shard.form != nullptr) form.set_format(shard.form->format());
  form.set_restore(shard.leader->has_restore());
  Do(CompactForm{std::move(form)});
}

void Planner::PlanForms() {
  if (view_.settings() == nullptr || restore_.holds_bootstrap) return;
  const std::uint32_t format =
      std::max(format_.for_new_shards, restore_.unfinished ? kRestoreFormat : kFirstFormat);
  std::size_t slots = FreeBootstrapSlots();
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr) continue;
    if (seen_.compacts_forms) CompactFormOf(shard);
    if (shard.form != nullptr && !shard.form->has_topology()) continue;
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
        WaitFor(
            "form " + shard.name,
            fmt::format("waiting for every replica of {} to report an empty volume", shard.name),
            "", "next: bootstrap the shard");
        continue;
      }
      if (!SupportsFormat(shard, format)) continue;
      if (slots == 0) {
        WaitFor("form slots", "waiting for the current wave of new shards to elect leaders", "",
                "next: bootstrap " + shard.name);
        continue;
      }
      --slots;
      // Operators and storages of the first format do not know this field.
      if (format > kFirstFormat) form.set_format(format);
      form.set_restore(restore_.unfinished);
      form.set_collection(seen_.collection.value());
      form.set_shard(shard.uid.value());
      *form.mutable_topology() = *view_.topology();
      *form.mutable_settings() = *view_.settings();
      *form.mutable_ranges() = shard.declared->initial();
      Do(CreateForm{std::move(form)});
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
        WaitFor("form " + shard.name,
                fmt::format("the volume of {} is not the one recorded for the bootstrap of {}",
                            member.name(), shard.name),
                "", "it will join once a majority of the original replicas is initialized");
      }
    }
    if (action.replicas.empty() || !SupportsFormat(shard, shard.form->format())) continue;
    std::string who;
    if (!view_.RoutersKnow(shard.form->topology().version(), &who)) {
      WaitFor("routers", fmt::format("waiting for {} before bootstrapping {}", who, shard.name), "",
              "routers are updated before storages");
      continue;
    }
    Do(std::move(action));
  }
}

// ---- members
// --------------------------------------------------------------------------------------------------------------

void Planner::PlanMembers() {
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr || shard.role == Role::kRetired) continue;
    PlanLostDisks(shard);
    if (shard.leader == nullptr) continue;
    PlanMember(shard);
    StopRemovedReplicas(shard);
  }
}

// At most one change at a time. True when there is one to wait for.
bool Planner::PlanMember(const ShardView& shard) {
  const v1::InfoResponse& leader = *shard.leader;
  const auto wanted = [&](const std::string& name) {
    return ReplicaOrdinal(spec_.name, shard.name, name).value_or(~0u) < spec_.replicas_per_shard;
  };
  const auto change = [&](v1::ChangeMembersRequest::Kind kind, std::uint64_t member,
                          const std::string& name) {
    Do(ChangeMember{shard.uid, kind, MemberId(member), name});
    return true;
  };
  // A disk that is gone: its replica answers with another one, or says that it is lost.
  for (const v1::MemberInfo& member : leader.members()) {
    const ReplicaView* replica = shard.Find(member.name());
    const bool other_disk = replica != nullptr && replica->info != nullptr &&
                            replica->info->member() != member.member();
    const bool lost =
        replica != nullptr && replica->seen != nullptr && replica->seen->process.disk_lost;
    if (!other_disk && !lost) continue;
    if (QuorumSurvives(leader, member.member()))
      return change(v1::ChangeMembersRequest::REMOVE, member.member(), member.name());
    WaitFor(
        "lost disk of " + member.name(),
        fmt::format(
            "the volume of {} is lost, and too few other voters of {} are responding to replace it",
            member.name(), shard.name),
        "", "start the other replicas, or see `etalonctl recover`");
    return true;
  }
  for (const v1::MemberInfo& member : leader.members()) {
    if (!member.learner()) continue;
    if (!wanted(member.name()))
      return change(v1::ChangeMembersRequest::REMOVE, member.member(), member.name());
    const v1::MemberProgress* progress = FindProgress(leader, member.member());
    if (CaughtUp(leader, member)) {
      return change(v1::ChangeMembersRequest::PROMOTE, member.member(), member.name());
    }
    WaitFor("learner " + member.name(),
            fmt::format("waiting for {} to catch up with its leader", member.name()),
            fmt::format(
                "{} log entries",
                leader.last_index() - std::min(leader.last_index(),
                                               progress == nullptr ? 0 : progress->match_index())),
            "next: promote it to voter");
    return true;
  }
  // Disks that are to join. Their leader must know where they are.
  const v1::Topology* applied = view_.TopologyAt(leader.topology_version());
  for (const ReplicaView& replica : shard.replicas) {
    if (!wanted(replica.name) || replica.info == nullptr) continue;
    if (FindMember(leader, MemberId(replica.info->member())) != nullptr) continue;
    bool known = false;
    if (applied != nullptr) {
      for (const v1::ShardInfo& info : applied->shards()) {
        if (ShardUid(info.uid()) != shard.uid) continue;
        known = std::any_of(
            info.replicas().begin(), info.replicas().end(), [&](const v1::ReplicaInfo& r) {
              return r.name() == replica.name && r.address() == replica.seen->process.address;
            });
      }
    }
    if (known)
      return change(v1::ChangeMembersRequest::ADD_LEARNER, replica.info->member(), replica.name);
    WaitFor("learner " + replica.name,
            fmt::format("waiting for the leader of {} to apply a topology that includes {}",
                        shard.name, replica.name),
            "", "next: add it as a learner");
  }
  // Voters that are too many. Those that stay must all be there first.
  std::vector<const v1::MemberInfo*> staying;
  std::vector<const v1::MemberInfo*> leaving;
  for (const v1::MemberInfo& member : leader.members())
    (wanted(member.name()) ? staying : leaving).push_back(&member);
  if (leaving.empty()) return false;
  if (staying.size() < spec_.replicas_per_shard)
    return false;  // waited for above, or their processes are
  const v1::MemberInfo* out = leaving.back();
  if (!QuorumSurvives(leader, out->member())) {
    WaitFor("member " + out->name(),
            fmt::format("waiting for more voters of {} to respond before removing {}", shard.name,
                        out->name()),
            "", "next: remove it from the shard");
    return true;
  }
  if (out->member() == leader.member()) {
    // The log's end is where the leader itself stands: the one nearest to it takes over.
    const v1::MemberInfo* best =
        Successor(leader, [&](const v1::MemberInfo& m) { return wanted(m.name()); });
    if (best != nullptr) Do(TransferLeader{shard.uid, best->name()});
    return true;
  }
  return change(v1::ChangeMembersRequest::REMOVE, out->member(), out->name());
}

// Not empty: so many voters' disks are gone that the rest is no majority, whoever still comes back.
std::string Planner::WhyNoMajority(const ShardView& shard) const {
  if (shard.leader != nullptr || !shard.formed) return "";
  // The members as the replica knows them that has applied most; without one, the first members.
  const auto* members = shard.form == nullptr ? nullptr : &shard.form->members();
  std::uint64_t applied = 0;
  for (const ReplicaView& replica : shard.replicas) {
    if (!replica.formed() || replica.info->applied_index() < applied) continue;
    applied = replica.info->applied_index();
    members = &replica.info->members();
  }
  std::string lost;
  std::string left;
  std::size_t voters = 0;
  std::size_t gone = 0;
  for (const v1::MemberInfo& member : *members) {
    if (member.learner()) continue;
    ++voters;
    const ReplicaView* replica = shard.Find(member.name());
    const bool other_disk = replica != nullptr && replica->info != nullptr &&
                            replica->info->member() != member.member();
    const bool damaged =
        replica != nullptr && replica->seen != nullptr && replica->seen->process.disk_lost;
    gone += other_disk || damaged;
    std::string& list = other_disk || damaged ? lost : left;
    list += (list.empty() ? "" : ", ") + member.name();
  }
  if ((voters - gone) * 2 > voters) return "";
  const std::string next =
      left.empty() ? "restore a lost volume"
                   : fmt::format(
                         "restore a lost volume, or run `etalonctl recover` on a surviving replica "
                         "({}), which discards writes that had not reached it",
                         left);
  return fmt::format("{} has lost quorum (lost volumes: {}) and will not recover automatically: {}",
                     shard.name, lost, next);
}

void Planner::PlanLostDisks(const ShardView& shard) {
  if (const std::string why = WhyNoMajority(shard); !why.empty())
    return WaitFor("majority of " + shard.name, why, "", "manual action is required");
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.state() != ProcessState::kDown || !replica.seen->process.disk_lost) continue;
    const bool named =
        shard.leader != nullptr &&
        std::any_of(shard.leader->members().begin(), shard.leader->members().end(),
                    [&](const v1::MemberInfo& m) { return m.name() == replica.name; });
    if (shard.leader != nullptr && !named) {
      Do(ReplaceDisk{
          replica.name});  // its log names it no longer: a new disk may join under the name
    } else if (shard.leader == nullptr) {
      WaitFor("lost disk of " + replica.name,
              fmt::format("the volume of {} is lost ({}), and {} has no leader to replace it",
                          replica.name, replica.seen->process.last_words, shard.name),
              "", "start the other replicas, or see `etalonctl recover`");
    }
  }
}

void Planner::StopRemovedReplicas(const ShardView& shard) {
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.state() == ProcessState::kAbsent || replica.state() == ProcessState::kUnknown)
      continue;
    if (ReplicaOrdinal(spec_.name, shard.name, replica.name).value_or(~0u) <
        spec_.replicas_per_shard)
      continue;
    const auto names = [&](const auto& list) {
      return std::any_of(list.begin(), list.end(),
                         [&](const auto& r) { return r.name() == replica.name; });
    };
    if (names(shard.leader->members()) || names(shard.declared->replicas())) continue;
    std::string who;
    if (view_.RoutersKnow(view_.topology_version(), &who)) Do(StopStorage{replica.name, true});
  }
}

// The zone where leaders should be: a wish, granted when everything else is at rest.
void Planner::PlanLeaderZones() {
  // An object that cannot be written does not concern the leaders.
  const auto busy = [](const Action& action) { return !std::holds_alternative<Declare>(action); };
  if (spec_.leader_zone.empty() || std::any_of(actions_.begin(), actions_.end(), busy)) return;
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kKeep || shard.leader == nullptr || shard.declared == nullptr) continue;
    const auto zone = [&](const std::string& name) {
      for (const v1::ReplicaInfo& r : shard.declared->replicas()) {
        if (r.name() == name) return r.zone();
      }
      return std::string();
    };
    if (zone(shard.leader->replica()) == spec_.leader_zone) continue;
    const v1::MemberInfo* there = Successor(*shard.leader, [&](const v1::MemberInfo& m) {
      return zone(m.name()) == spec_.leader_zone;
    });
    if (there != nullptr) return Do(TransferLeader{shard.uid, there->name()});  // one at a time
  }
}

// ---- the end of a shard
// -----------------------------------------------------------------------------------------------------

void Planner::RetireVictims() {
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kVictim) continue;
    resharding_ = true;
    if (shard.creating() && shard.blank) continue;  // the next topology drops it
    if (shard.leader == nullptr) {                  // one of a formed shard is waited for elsewhere
      if (!shard.formed) {
        WaitFor("blank " + shard.name,
                fmt::format("waiting for the replicas of {} to report whether it was bootstrapped",
                            shard.name),
                "", "if not, it will be removed from the topology");
      }
      continue;
    }
    const std::uint64_t rows = RowsOf(*shard.leader);
    if (rows == 0 && shard.leader->transfers().empty() && !splits_.open.contains(shard.uid) &&
        shard.weight() == 0 && shard.leader->settings_version() == view_.settings_version()) {
      Do(Retire{shard.uid});
      continue;
    }
    std::string how;
    if (shard.leader->buckets().pinned() > 0) {
      how = fmt::format("; {} of its buckets are pinned: unpin them",
                        shard.leader->buckets().pinned());
    } else if (!Rebalances()) {
      how = spec_.rebalancing.mode == RebalancingMode::kDisabled
                ? "; rebalancing.mode is Disabled, so nothing moves: enable it"
                : "; no shard runs the rebalancer";
    }
    WaitFor("drain " + shard.name, fmt::format("waiting for {} to be drained{}", shard.name, how),
            fmt::format("{} buckets", rows),
            "next: retire it, remove it from the topology and stop its processes; its volumes are "
            "kept");
  }
}

// Every shard that may have a quorum has a topology without it, and so has every router.
bool Planner::EverybodyForgot(const ShardView& shard) {
  std::string who;
  if (!view_.RoutersKnow(view_.topology_version(), &who)) {
    WaitFor("forget " + shard.name,
            fmt::format("waiting for {} before deleting {}", who, shard.name), "",
            "next: stop its processes; its volumes are kept");
    return false;
  }
  for (const ShardView& other : view_.shards()) {
    if (other.declared == nullptr || !other.may_have_quorum) continue;
    if (other.leader != nullptr && view_.TopologyAt(other.leader->topology_version()) != nullptr &&
        !KnowsTarget(other, shard.uid)) {
      continue;
    }
    WaitFor("forget " + shard.name,
            fmt::format("waiting for {} to apply a topology without {}", other.name, shard.name),
            "", "next: stop its processes; its volumes are kept");
    return false;
  }
  return true;
}

void Planner::DeleteRemoved() {
  for (const ShardView& shard : view_.shards()) {
    if (shard.role == Role::kRetired) {
      resharding_ = true;
      if (shard.leader == nullptr) {
        WaitFor("leader of " + shard.name,
                fmt::format("waiting for a leader of {}, which has retired", shard.name), "",
                "next: remove it from the topology");
      }
    }
    if (shard.role != Role::kRemoved) continue;
    resharding_ = true;
    if (seen_.doomed.value().contains(shard.uid)) {
      Do(DeleteShard{shard.uid, shard.name});
      continue;
    }
    if (!shard.formed) {  // as far as is known, nobody ever handed it anything
      for (const ReplicaView& replica : shard.replicas) {
        if (replica.unformed() || replica.state() == ProcessState::kDown)
          Do(StopStorage{replica.name, replica.unformed()});
      }
      continue;
    }
    // The topology can drop a blank shard just after its bootstrap was recorded. No bootstrap
    // follows, so it will never have a leader to ask.
    if (shard.AllUnformed()) {
      for (const ReplicaView& replica : shard.replicas) Do(StopStorage{replica.name, true});
      continue;
    }
    if (!EverybodyForgot(shard)) continue;
    if (shard.leader == nullptr) {
      WaitFor(
          "leader of " + shard.name,
          fmt::format("waiting for a leader of {} to confirm that the shard is empty", shard.name),
          "", "next: stop its processes; its volumes are kept");
    } else if (shard.leader->retired() && RowsOf(*shard.leader) == 0) {
      Do(DeleteShard{shard.uid, shard.name});
    } else {
      WaitFor(
          "rows of " + shard.name,
          fmt::format(
              "{} was removed from the topology but still holds buckets, so it will not be deleted",
              shard.name),
          fmt::format("{} buckets", RowsOf(*shard.leader)), "inspect it manually");
    }
  }
}

}  // namespace etalon::controller
