#include "router/table/unclaimed.h"

#include <iterator>
#include <set>

namespace etalon::router {

std::vector<ShardUid> Unclaimed::Look(const BucketTable& table, SteadyTime now) {
  std::erase_if(seen_, [&](const auto& s) { return !Stands(table, s.first, s.second); });
  // Reading the whole table is for the rare case.
  if (table.unclaimed() > seen_.size()) {
    for (std::uint32_t n = 0; n < table.modulus() && seen_.size() < kMax; ++n) {
      if (const auto owner = table.At(n); owner && !table.IsClaimed(n)) {
        seen_.try_emplace(n, Seen{*owner, now, now});
      }
    }
  }
  std::set<ShardUid> wanted;
  for (auto& [number, seen] : seen_) {
    if (now - seen.asked < patience_) continue;
    seen.asked = now;
    wanted.insert(seen.owner.shard);
  }
  return {wanted.begin(), wanted.end()};
}

std::vector<std::uint32_t> Unclaimed::OnList(const BucketTable& table, ShardUid shard,
                                             SteadyTime now) {
  std::vector<std::uint32_t> out;
  for (auto it = seen_.begin(); it != seen_.end();) {
    const auto& [number, seen] = *it;
    const bool gone =
        seen.owner.shard == shard && now - seen.since >= patience_ && Stands(table, number, seen);
    if (gone) {
      out.push_back(number);
      if (disproved_.size() < kMax) disproved_.insert_or_assign(number, seen.owner);
    }
    it = gone ? seen_.erase(it) : std::next(it);
  }
  return out;
}

}  // namespace etalon::router
