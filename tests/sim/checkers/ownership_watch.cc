#include "sim/checkers/ownership_watch.h"

#include <algorithm>

namespace etalon::sim {

std::string OwnershipWatch::Check() {
  bool changed = false;
  std::string violated;
  for (int shard : collection_.shards()) changed |= Advance(shard, &violated);
  if (!violated.empty()) return violated;
  return changed ? Compare() : "";
}

// True if what the shard owns is not what it was.
bool OwnershipWatch::Advance(int shard, std::string* violated) {
  const auto number = static_cast<std::size_t>(shard);
  if (decided_.size() <= number) decided_.resize(number + 1);
  Decided& decided = decided_[number];
  const bucket::StateMachine* furthest = nullptr;
  for (const storage::Node* node : collection_.NodesOf(shard)) {
    if (node == nullptr || node->shard() == nullptr || !node->shard()->formed()) continue;
    const bucket::StateMachine& state = node->shard()->state();
    if (state.applied_index() <= decided.index) continue;
    decided.index = state.applied_index();
    furthest = &state;
  }
  if (furthest == nullptr) return false;
  if (std::string why = CheckSplits(shard, furthest->splits()); !why.empty()) *violated = why;
  // Most of what is applied changes no owner: compared first, kept only if it differs.
  bool same = furthest->level() == decided.level;
  std::size_t count = 0;
  for (const auto& [bucket, row] : furthest->rows()) {
    if (row.status == bucket::RowStatus::kReceiving &&
        furthest->FindMarks(bucket).own >= row.epoch) {
      *violated = "shard " + std::to_string(shard) + " takes bucket " + std::to_string(bucket) +
                  ", which it has had later";
    }
    if (!bucket::IsWritable(row.status)) continue;
    same = same && count < decided.owned.size() && decided.owned[count] == Owned{bucket, row.epoch};
    ++count;
  }
  if (same && count == decided.owned.size()) return false;
  decided.owned.clear();
  for (const auto& [bucket, row] : furthest->rows()) {
    if (!bucket::IsWritable(row.status)) continue;
    decided.owned.push_back({bucket, row.epoch});
    if (furthest->FindMarks(bucket).own != row.epoch) {
      *violated = "shard " + std::to_string(shard) + " serves bucket " + std::to_string(bucket) +
                  " at an epoch that its marks do not have";
    }
  }
  decided.level = furthest->level();
  return true;
}

std::string OwnershipWatch::CheckSplits(int shard,
                                        const std::map<std::string, bucket::SplitTask>& now) {
  auto& before = decided_[static_cast<std::size_t>(shard)].splits;
  if (before == now) return "";
  for (const auto& [name, task] : before) {
    const auto it = now.find(name);
    const std::string about = "split task " + name + " of shard " + std::to_string(shard);
    if (it == now.end()) return about + " is forgotten";
    if (task.state == bucket::SplitState::kAborted && it->second.state != task.state)
      return about + " goes on after it was aborted";
    if (task.state == bucket::SplitState::kFencing && it->second.state < task.state)
      return about + " goes on after its fence was taken back";
    if (task.fence && it->second.t_switch && it->second.t_switch != task.fence)
      return about + " has another switch index than its fence";
    if (task.state != bucket::SplitState::kCommitted && task.state != bucket::SplitState::kDone)
      continue;
    if (it->second.state < task.state || it->second.state == bucket::SplitState::kAborted)
      return about + " goes back after it was committed";
    if (it->second.t_switch != task.t_switch) return about + " has another switch index now";
  }
  before = now;
  return "";
}

void OwnershipWatch::RaiseLevel(std::uint8_t level) {
  const std::size_t before = std::size_t{collection_.bucket_count()} << level_;
  std::vector<Last> parts(std::size_t{collection_.bucket_count()} << level);
  for (std::size_t part = 0; part < parts.size() && !highest_.empty(); ++part)
    parts[part] = highest_[part % before];
  highest_ = std::move(parts);
  level_ = level;
}

std::string OwnershipWatch::Compare() {
  const std::uint32_t count = collection_.bucket_count();
  std::uint8_t level = level_;
  for (const Decided& decided : decided_) level = std::max(level, decided.level);
  if (level != level_ || highest_.empty()) RaiseLevel(level);
  const std::size_t modulus = highest_.size();
  std::vector<int> owner(modulus, -1);
  for (std::size_t i = 0; i < decided_.size(); ++i) {
    const int shard = static_cast<int>(i);
    for (const Owned& owned : decided_[i].owned) {
      for (std::size_t part = owned.number; part < modulus;
           part += std::size_t{count} << decided_[i].level) {
        const auto name = [&] {
          return "bucket " + std::to_string(part) + " of " + std::to_string(modulus);
        };
        if (owner[part] >= 0) {
          return name() + " is writable on shards " + std::to_string(owner[part]) + " and " +
                 std::to_string(shard);
        }
        owner[part] = shard;
        Last& last = highest_[part];
        if (last.shard >= 0 &&
            (owned.epoch < last.epoch || (owned.epoch == last.epoch && shard != last.shard))) {
          return name() + " is on shard " + std::to_string(shard) + " at epoch " +
                 std::to_string(owned.epoch.value()) + " after it was on shard " +
                 std::to_string(last.shard) + " at epoch " + std::to_string(last.epoch.value());
        }
        last = {owned.epoch, shard};
      }
    }
  }
  return "";
}

}  // namespace etalon::sim
