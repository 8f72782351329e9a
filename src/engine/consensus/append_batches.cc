#include "engine/consensus/append_batches.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace etalon::consensus {

void AppendBatches::Rank(const std::map<MemberId, LogIndex>& matched) {
  // In a tie the roles stay, because a change sends a batch early.
  std::vector<std::tuple<LogIndex, bool, MemberId>> slowest_first;
  slowest_first.reserve(matched.size());
  for (const auto& [member, index] : matched)
    slowest_first.emplace_back(index, !IsSpare(member), member);
  std::ranges::sort(slowest_first);
  slowest_first.resize(matched.size() / 2);
  spare_.assign_range(slowest_first | std::views::elements<2>);
}

bool AppendBatches::Hold(MemberId to, const std::string& append) {
  if (!IsSpare(to) || append.size() > kMaxBytes) return false;
  Batch& batch = batches_[to];
  if (batch.appends.size() == kMaxMessages || batch.bytes + append.size() > kMaxBytes) return false;
  batch.appends.push_back(append);
  batch.bytes += append.size();
  return true;
}

std::vector<std::string> AppendBatches::Take(MemberId to) {
  auto batch = batches_.extract(to);
  if (!batch) return {};
  return std::move(batch.mapped().appends);
}

}  // namespace etalon::consensus
