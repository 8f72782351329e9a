#include "repair/rules.h"

#include <algorithm>

namespace etalon::repair {
namespace {

bool InSameGeneration(const Copy& a, const Copy& b) {
  return a.epoch / kEpochsPerGeneration == b.epoch / kEpochsPerGeneration;
}

// Before version 0.3.0, a manual activation started no generation. In the first one, some shard
// must therefore remember sending the bucket to its owner, or to the shard that forgot passing it
// on. No copy is older than one of epoch 1.
bool ArrivedByMove(const Part& part, const Copy& owner, const Copy& older) {
  if (older.epoch == 1 || older.epoch >= kEpochsPerGeneration) return true;
  return std::ranges::any_of(part.copies, [&](const Copy& sender) {
    return (sender.left_to == owner.shard && sender.left_epoch + 1 == owner.epoch) ||
           (sender.left_to == older.shard && sender.left_epoch + 2 == owner.epoch);
  });
}

// Whether a sent bucket came back in the history that its shard has lost. The shard then keeps it.
bool HasReturned(const Part& part, const Copy& copy) {
  return copy.status == v1::BUCKET_SENT && std::ranges::any_of(part.copies, [&](const Copy& other) {
           return other.left_to == copy.shard && other.left_epoch > copy.epoch;
         });
}

bool LetsTransferProceed(const Copy& peer, const Copy& copy) {
  if (peer.shard != copy.peer) return false;
  const bool same_transfer = peer.transfer == copy.transfer;
  if (copy.status == v1::BUCKET_SENT)
    return peer.own > copy.epoch || (same_transfer && peer.prepared);
  return same_transfer && (peer.served() || (peer.status == v1::BUCKET_SENT && copy.prepared));
}

std::optional<std::string> PartDeletionRisk(const Survey& survey, const Part& part,
                                            const Copy& copy) {
  if (IsTied(part, copy)) return "it is in a tie: another shard has had it at the same epoch";
  const Copy* owner = nullptr;
  for (const Copy& other : part.copies) {
    if (other.served() && (owner == nullptr || other.epoch > owner->epoch)) owner = &other;
  }
  if (owner == nullptr) {
    return copy.bucket.level == survey.level ? "no shard serves it"
                                             : "a part of it is not served by any shard";
  }
  if (Supersedes(part, *owner, copy)) return std::nullopt;
  return survey.NameOf(owner->shard) + (owner->epoch > copy.epoch
                                            ? " may outrank it only through a manual release, "
                                              "since no known move explains its epoch"
                                            : " serves it, but not at a higher epoch");
}

}  // namespace

bool IsTied(const Part& part, const Copy& copy) {
  if (!copy.complete()) return false;
  if (copy.quarantined() && copy.own_seen == copy.epoch) return true;
  return std::ranges::any_of(part.copies, [&](const Copy& other) {
    return other.shard != copy.shard && (other.own == copy.epoch || other.left_epoch == copy.epoch);
  });
}

bool Supersedes(const Part& part, const Copy& newer, const Copy& older) {
  if (!newer.complete()) return false;
  if (!older.complete() && older.in_transit() && newer.transfer == older.transfer) return true;
  return newer.epoch > older.epoch && InSameGeneration(newer, older) && !IsTied(part, older) &&
         (!newer.served() || ArrivedByMove(part, newer, older));
}

bool IsStable(const Survey& survey, BucketId bucket) {
  return std::ranges::all_of(survey.PartsOf(bucket),
                             [&](std::uint32_t part) { return survey.parts[part].stable; });
}

bool IsMoving(const Survey& survey, const Copy& copy) {
  return copy.in_transit() &&
         std::ranges::all_of(survey.PartsOf(copy.bucket), [&](std::uint32_t part) {
           return !HasReturned(survey.parts[part], copy) &&
                  std::ranges::any_of(survey.parts[part].copies, [&](const Copy& other) {
                    return LetsTransferProceed(other, copy);
                  });
         });
}

bool NeedsDecision(const Survey& survey, const Copy& copy) {
  if (!copy.in_transit()) return copy.quarantined();
  const AlertCode alert =
      copy.status == v1::BUCKET_SENT ? AlertCode::kLostBuckets : AlertCode::kHeldTransfer;
  return HasAlert(survey.leaders.at(copy.shard), alert) && !IsMoving(survey, copy);
}

std::optional<std::string> DeletionRisk(const Survey& survey, const Copy& copy) {
  if (!survey.missing.ok()) return survey.missing.message();
  for (const std::uint32_t part : survey.PartsOf(copy.bucket)) {
    if (auto risk = PartDeletionRisk(survey, survey.parts[part], copy)) return risk;
  }
  return std::nullopt;
}

std::optional<std::string> ActivationRisk(const Survey& survey, const Copy& copy) {
  for (const std::uint32_t number : survey.PartsOf(copy.bucket)) {
    const Part& part = survey.parts[number];
    for (const Copy& other : part.copies) {
      if (other.shard == copy.shard || !other.complete()) continue;
      // Even at a lower epoch, a served copy may have accepted later writes.
      if (other.served()) return survey.NameOf(other.shard) + " serves it";
      if (other.epoch == copy.epoch) return "it is in a tie with " + survey.NameOf(other.shard);
      if (!Supersedes(part, copy, other))
        return survey.NameOf(other.shard) + " has a copy that may be newer";
    }
  }
  return std::nullopt;
}

}  // namespace etalon::repair
