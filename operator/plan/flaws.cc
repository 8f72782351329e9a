#include "operator/plan/flaws.h"

#include <fmt/format.h>

#include "common/text/utf8.h"

namespace etalon::controller {
namespace {

std::uint64_t BytesGauge(const v1::InfoResponse& info, const char* name) {
  const auto gauge = info.gauges().find(name);
  return gauge == info.gauges().end() ? 0 : static_cast<std::uint64_t>(gauge->second);
}

}  // namespace

Flaw FlawOf(const ShardView& shard, const ReplicaView& replica) {
  if (replica.corrupt()) return Flaw::kCorrupt;
  if (replica.info == nullptr) return Flaw::kNone;
  if (replica.stateless()) return Flaw::kStateless;
  if (replica.damaged()) return replica.info->integrity().stuck() ? Flaw::kStuck : Flaw::kDamaged;
  if (shard.leader == nullptr || replica.info == shard.leader) return Flaw::kNone;
  if (replica.seen->process.disk_doomed) return Flaw::kDoomed;
  const std::uint64_t needs = SnapshotNeeds(replica);
  return needs > 0 && needs <= UsableBytes(*replica.info) ? Flaw::kCramped : Flaw::kNone;
}

bool IsDamage(Flaw flaw) { return flaw == Flaw::kCorrupt || flaw >= Flaw::kStateless; }

std::string Quoted(const std::string& error) { return text::Printable(error, 300); }

std::string DescribeFlaw(const ReplicaView& replica, Flaw flaw) {
  const auto with_cause = [&](const char* what) {
    return fmt::format("{} {} ({})", replica.name, what, Quoted(replica.info->integrity().cause()));
  };
  switch (flaw) {
    case Flaw::kNone:
      break;
    case Flaw::kCorrupt:
      return fmt::format("{} cannot start on its corrupt volume ({})", replica.name,
                         replica.seen->process.last_words);
    case Flaw::kDoomed:
      return fmt::format("the volume of {} is being deleted", replica.name);
    case Flaw::kCramped:
      return fmt::format("{} has no space for a snapshot beside its outdated data", replica.name);
    case Flaw::kStateless:
      return with_cause("is damaged and cannot load its state");
    case Flaw::kStuck:
      return with_cause("is damaged and cannot apply its log");
    case Flaw::kDamaged:
      return with_cause("is damaged");
  }
  return "";
}

bool IsRebuilding(const v1::InfoResponse& info) {
  return info.has_rebuild() && info.rebuild().phase() == v1::RebuildState::RUNNING;
}

std::uint64_t SnapshotNeeds(const ReplicaView& replica) {
  if (!replica.formed()) return 0;
  const std::uint64_t needs = BytesGauge(*replica.info, "snapshot_needed_bytes");
  return needs > replica.info->free_bytes() ? needs : 0;
}

// The space of buckets that have left is neither free nor part of the store's size yet.
std::uint64_t UsableBytes(const v1::InfoResponse& info) {
  return info.free_bytes() + info.store_bytes() + info.log_bytes() +
         BytesGauge(info, "garbage_bytes");
}

const v1::MemberInfo* MemberNamed(const ShardView& shard, const std::string& name) {
  if (shard.leader == nullptr) return nullptr;
  for (const v1::MemberInfo& member : shard.leader->members()) {
    if (member.name() == name) return &member;
  }
  return nullptr;
}

bool HasIntactLeader(const ShardView& shard) {
  return shard.leader != nullptr && shard.Find(shard.leader->replica()) != nullptr &&
         shard.Find(shard.leader->replica())->intact();
}

std::string SalvageAdvice(const ShardView& shard) {
  return fmt::format(
      "save what can be read with `etalonctl export FILE --salvage {}`, and see "
      "docs/operate/disaster-recovery.md#corruption",
      shard.name);
}

}  // namespace etalon::controller
