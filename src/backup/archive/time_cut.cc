#include "backup/archive/time_cut.h"

#include <algorithm>
#include <utility>

#include "backup/archive/seal_chain.h"
#include "common/zoned_time/zoned_time.h"

namespace etalon::backup {

TimeCut::TimeCut(const v1::Seal& before, std::int64_t unix_millis)
    : unix_millis_(unix_millis),
      complete_millis_(CompleteMillis(before)),
      before_(Cut::Of(before.to())),
      cut_(before_) {
  for (const v1::SealedShard& mark : before.shards()) {
    bounds_[ShardUid(mark.shard())].earliest_millis =
        static_cast<std::int64_t>(mark.asked_millis());
  }
}

void TimeCut::AddSeal(const v1::Seal& seal) {
  const Cut to = Cut::Of(seal.to());
  cut_.topology_version = to.topology_version;
  for (const auto& [shard, index] : to.indexes) {
    Bounds& bounds = bounds_.try_emplace(shard, Bounds{complete_millis_}).first->second;
    if (bounds.has_mark) continue;
    bounds.latest_millis = static_cast<std::int64_t>(seal.sealed_millis());
    cut_.indexes[shard] = index;
    if (to.finished.contains(shard)) cut_.finished.insert(shard);
  }
  for (const v1::SealedShard& mark : seal.shards()) {
    const ShardUid shard(mark.shard());
    if (std::cmp_less(mark.asked_millis(), unix_millis_) ||
        std::exchange(bounds_[shard].has_mark, true)) {
      continue;
    }
    const auto sealed = before_.indexes.find(shard);
    cut_.indexes[shard] =
        std::max(mark.index(), sealed == before_.indexes.end() ? 0 : sealed->second);
  }
}

void TimeCut::StopBefore(ShardUid shard, std::uint64_t index) {
  cut_.indexes[shard] = index - 1;
  cut_.finished.erase(shard);
}

Status TimeCut::AddEntry(ShardUid shard, const v1::JournalEntry& entry) {
  const std::uint64_t index = entry.history().last_index();
  if (index > cut_.indexes[shard]) return OkStatus();
  const auto date = static_cast<std::int64_t>(entry.wall_time_millis());
  if (entry.has_marker()) {
    const v1::JournalCursor& source = entry.marker().peer();
    arrivals_.push_back(
        {shard, index, date, ShardUid(source.shard()), source.history().last_index()});
    return OkStatus();
  }
  const Bounds& bounds = bounds_[shard];
  if (date < bounds.earliest_millis - kDateTolerance.count() ||
      date > bounds.latest_millis + kDateTolerance.count()) {
    return FailedPrecondition(
        Reason::kClockSkew,
        "a shard's clocks were wrong: it dated a change near that time " + FormatUtcTime(date));
  }
  if (date > unix_millis_) StopBefore(shard, index);
  return OkStatus();
}

Cut TimeCut::Finish(std::map<ShardUid, std::int64_t>* stopped_millis) {
  // A shard must not apply a key's newer writes without the older ones on its previous shard.
  for (bool stopped = true; std::exchange(stopped, false);) {
    for (const Arrival& arrival : arrivals_) {
      const auto source = cut_.indexes.find(arrival.source);
      if (arrival.index > cut_.indexes[arrival.shard] || source == cut_.indexes.end() ||
          source->second >= arrival.source_index) {
        continue;
      }
      StopBefore(arrival.shard, arrival.index);
      (*stopped_millis)[arrival.shard] = std::min(arrival.millis, unix_millis_);
      stopped = true;
    }
  }
  return cut_;
}

}  // namespace etalon::backup
