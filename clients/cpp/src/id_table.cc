#include "id_table.h"

#include "process.h"

namespace etalon::client::internal {
namespace {

constexpr std::size_t kIdsOfEachKind = 65'536;

}  // namespace

std::size_t IdTable::Hash::operator()(const IdKey& key) const {
  constexpr std::uint64_t kMultiplier = 0x9e3779b97f4a7c15;
  return (key.client * kMultiplier + key.scope) * kMultiplier + key.sequence;
}

IdTable& IdTable::OfProcess() {
  // It is never destroyed, because a client may be a static object.
  static auto* const kTable = new IdTable(kIdsOfEachKind);
  return *kTable;
}

void IdTable::AddUnknown(const IdKey& key, const IdTerms& terms) {
  const std::lock_guard lock(mutex_);
  const auto [it, added] = entries_.try_emplace(key, Entry{.terms = terms,
                                                           .doubt = Doubt::kInDoubt,
                                                           .local = true,
                                                           .applied_here = true,
                                                           .generation = ProcessGeneration(),
                                                           .kind = kOpenWithExpiry});
  if (added) Park(key, &it->second);
}

IdTable::Use IdTable::Begin(const IdKey& key, const IdTerms& proposed, bool has_expiry,
                            TimePoint now) {
  const std::lock_guard lock(mutex_);
  Entry* entry = Take(key);
  if (entry == nullptr || (!has_expiry && IsReusable(*entry, now))) {
    const Doubt doubt = has_expiry ? Doubt::kInDoubt : Doubt::kElsewhere;
    entries_[key] = {.terms = proposed,
                     .doubt = doubt,
                     .local = !has_expiry,
                     .bare = !has_expiry,
                     .generation = ProcessGeneration(),
                     .calls = 1};
    return {proposed, doubt, !has_expiry};
  }
  const bool foreign =
      has_expiry && (!entry->local || proposed.expires_at_millis != entry->terms.expires_at_millis);
  // After a fork, the parent or another child may have sent the ID.
  if (++entry->calls > 1 || has_expiry || entry->generation != ProcessGeneration())
    entry->doubt = Doubt::kInDoubt;
  if (!has_expiry) entry->bare = true;
  IdTerms terms = foreign ? proposed : entry->terms;
  if (terms.expires_at_millis == IdTerms::kSpent) terms.expiry = now;
  return {terms, entry->doubt, false};
}

bool IdTable::MayBeApplied(const IdKey& key) {
  const std::lock_guard lock(mutex_);
  return entries_.at(key).doubt == Doubt::kInDoubt;
}

bool IdTable::Change(const IdKey& key, const IdTerms& terms) {
  const std::lock_guard lock(mutex_);
  Entry& entry = entries_.at(key);
  if (entry.doubt == Doubt::kInDoubt) return false;
  entry.terms = terms;
  return true;
}

void IdTable::End(const IdKey& key, Outcome outcome) {
  const std::lock_guard lock(mutex_);
  Entry& entry = entries_.at(key);
  if (outcome != Outcome::kNotApplied) entry.doubt = Doubt::kInDoubt;
  if (outcome == Outcome::kResult || outcome == Outcome::kUnknown) entry.applied_here = true;
  if (--entry.calls > 0) return;
  entry.kind = kSettled;
  if (outcome != Outcome::kResult && entry.applied_here)
    entry.kind = entry.bare ? kUnknownBare : kOpenWithExpiry;
  Park(key, &entry);
}

bool IdTable::IsReusable(const Entry& entry, TimePoint now) {
  if (entry.calls > 0 || entry.kind != kSettled) return false;
  return now >= (entry.applied_here ? entry.terms.expiry : entry.terms.expiry - kTtlMargin);
}

IdTable::Entry* IdTable::Take(const IdKey& key) {
  const auto it = entries_.find(key);
  if (it == entries_.end()) return nullptr;
  Entry& entry = it->second;
  if (entry.calls == 0) idle_[entry.kind].erase(entry.position);
  return &entry;
}

void IdTable::Park(const IdKey& key, Entry* entry) {
  std::list<IdKey>& idle = idle_[entry->kind];
  entry->position = idle.insert(idle.end(), key);
  if (idle.size() <= capacity_) return;
  entries_.erase(idle.front());
  idle.pop_front();
}

}  // namespace etalon::client::internal
