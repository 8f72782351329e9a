#include "backup/archive/leader_marks.h"

#include <algorithm>
#include <utility>

#include "backup/archive/seal_chain.h"

namespace etalon::backup {

void LeaderMarks::Add(const std::map<ShardUid, std::uint64_t>& indexes, std::int64_t asked_millis) {
  asked_millis_ = static_cast<std::uint64_t>(asked_millis);
  for (const auto& [shard, index] : indexes) {
    std::vector<v1::SealedShard>& marks = pending_[shard];
    if (marks.size() < 2) marks.emplace_back();
    marks.back().set_shard(shard.value());
    marks.back().set_index(index);
    marks.back().set_asked_millis(asked_millis_);
  }
}

std::vector<std::string> LeaderMarks::Describe(const v1::Seal& previous, v1::Seal* seal) {
  Cut position = Cut::Of(seal->to());
  std::erase_if(pending_, [&](const auto& each) { return !position.indexes.contains(each.first); });
  std::map<ShardUid, v1::SealedShard> earlier;
  for (const v1::SealedShard& mark : previous.shards()) earlier[ShardUid(mark.shard())] = mark;
  std::vector<std::string> behind;
  for (const v1::ShardInfo& info : seal->topology().shards()) {
    const ShardUid shard(info.uid());
    if (position.finished.contains(shard)) continue;
    std::vector<v1::SealedShard>& marks = pending_[shard];
    v1::SealedShard& reached = *seal->add_shards();
    reached.set_shard(info.uid());
    reached.set_asked_millis(static_cast<std::uint64_t>(CompleteMillis(previous)));
    if (earlier.contains(shard)) reached = earlier[shard];
    while (!marks.empty() && marks.front().index() <= position.indexes[shard]) {
      reached = std::move(marks.front());
      marks.erase(marks.begin());
    }
    if (reached.asked_millis() != asked_millis_) behind.push_back(info.name());
  }
  return behind;
}

}  // namespace etalon::backup
