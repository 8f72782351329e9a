#include "id_table.h"

#include <utility>

#include "process.h"

namespace etalon::client::internal {
namespace {

constexpr std::size_t kIdsOfEachKind = 65'536;

// An ID gets its scope at its first use.
IdKey WithoutScope(const IdKey& key) { return {key.client, key.sequence, 0}; }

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

void IdTable::AddUnsent(const IdKey& key, const IdTerms& terms) {
  Add(WithoutScope(key), terms, Doubt::kNone);
}

void IdTable::AddUnknown(const IdKey& key, const IdTerms& terms) {
  Add(key, terms, Doubt::kInDoubt);
}

IdTable::Use IdTable::Begin(const IdKey& key, const IdTerms& proposed, bool has_expiry,
                            TimePoint now) {
  const std::lock_guard lock(mutex_);
  Entry* entry = Take(key);
  if (entry == nullptr ||
      (!has_expiry && entry->calls == 0 && entry->kind == kSettled && now >= entry->terms.expiry)) {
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
  if (++entry->calls > 1 || foreign || entry->generation != ProcessGeneration())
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
  if (--entry.calls > 0) return;
  entry.kind = kSettled;
  if (outcome != Outcome::kResult && entry.doubt == Doubt::kInDoubt)
    entry.kind = entry.bare ? kUnknownBare : kOpenWithExpiry;
  Park(key, &entry);
}

void IdTable::Add(const IdKey& key, const IdTerms& terms, Doubt doubt) {
  const std::lock_guard lock(mutex_);
  const auto [it, added] = entries_.try_emplace(key, Entry{.terms = terms,
                                                           .doubt = doubt,
                                                           .local = true,
                                                           .generation = ProcessGeneration(),
                                                           .kind = kOpenWithExpiry});
  if (added) Park(key, &it->second);
}

IdTable::Entry* IdTable::Take(const IdKey& key) {
  auto it = entries_.find(key);
  if (it == entries_.end()) {
    auto unsent = entries_.extract(WithoutScope(key));
    if (!unsent) return nullptr;
    unsent.key() = key;
    it = entries_.insert(std::move(unsent)).position;
  }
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
