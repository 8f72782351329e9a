#include "engine/store/rocksdb/rocksdb_idle_compactor.h"

#include <algorithm>
#include <chrono>

#include "engine/store/rocksdb/rocksdb_compaction.h"

namespace etalon::store {
namespace {

// A trickle of deletions must not keep a large store surveying and compacting all the time.
constexpr int kRestPerWork = 20;
constexpr Duration kLongestRest = std::chrono::minutes(30);
// Earlier rest counts too, so that a purge which spans two checkpoints is not delayed.
constexpr Duration kSavedRest = std::chrono::minutes(5);

}  // namespace

bool IdleCompactor::Step(const TableList& tables, LowSpaceCompactor* low_space) {
  if (idle_after_ == Duration::zero()) return false;
  TableIds deleters;
  for (const TableInfo& table : tables) {
    if (table.deletions > 0) deleters.emplace_back(table.name, table.level);
  }
  if (deleters.empty()) survey_ = {};
  const bool changed = !deleters.empty() && deleters != surveyed_;
  if (!changed && survey_.wasteful.empty()) return false;
  if (!IsIdle()) return true;

  const SteadyTime began = Now();
  if (changed && began >= next_survey_at_) {
    const auto cancelled = [this] { return catalog_.closed() || written_ >= 16 * kBusyBytes; };
    if (auto survey = SurveyTables(db_, tables, min_bytes_, cancelled)) {
      survey_ = *std::move(survey);
      surveyed_ = std::move(deleters);
    }
  }
  CompactNext(tables, low_space);
  const SteadyTime now = Now();
  const Duration rest = (now - began) * kRestPerWork;
  next_survey_at_ =
      std::min(std::max(next_survey_at_, began - kSavedRest) + rest, now + kLongestRest);
  return true;
}

SteadyTime IdleCompactor::Now() const { return SteadyTime(Duration(db_.GetEnv()->NowNanos())); }

bool IdleCompactor::IsIdle() {
  if (written_ >= kBusyBytes) {
    written_ = 0;
    busy_at_ = Now();
    return false;
  }
  return Now() - busy_at_ >= idle_after_;
}

void IdleCompactor::CompactNext(const TableList& tables, LowSpaceCompactor* low_space) {
  std::vector<TableInfo>& wasteful = survey_.wasteful;
  const auto is_next = [&](const TableInfo& table) { return table.name == wasteful.back().name; };
  while (!wasteful.empty() && std::none_of(tables.begin(), tables.end(), is_next)) {
    wasteful.pop_back();
  }
  if (wasteful.empty() || OldestSnapshot(db_) < survey_.sequence) return;
  if (low_space != nullptr && low_space->CompactRangeOf(wasteful.back()))
    return wasteful.pop_back();
  // The margin covers the error of the samples.
  const std::uint64_t kept = survey_.live_bytes + catalog_.table_bytes() / 4;
  if (low_space != nullptr ? !low_space->HasSpaceFor(kept) : !HasSpaceToCompact(db_, kept)) return;
  if (CompactRangeOf(db_, wasteful.back())) {
    wasteful.pop_back();
  } else {
    wasteful.clear();
    surveyed_.clear();
  }
}

}  // namespace etalon::store
