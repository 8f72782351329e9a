#include "storage/node/tables/table_intake.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <ranges>
#include <utility>

namespace etalon::storage {
namespace {

constexpr std::size_t kMaxWaitingChunks = 64;
// The source repeats a chunk more often than this.
constexpr Duration kChunkWaitsFor = std::chrono::seconds(4);
constexpr Duration kStageEvery = std::chrono::milliseconds(300);
// A follower without the file falls behind in its log until it has copied it.
constexpr Duration kWaitForStragglers = std::chrono::milliseconds(500);

}  // namespace

void TableIntake::Add(const TransferId& transfer, const v1::TableFile& table, std::uint64_t rate,
                      const NodeName& from, Then then) {
  if (chunks_.size() == kMaxWaitingChunks && !chunks_.contains(table.id())) return;
  const auto [entry, added] = chunks_.try_emplace(table.id());
  Chunk& chunk = entry->second;
  if (added) chunk.added_at = context_.Now();
  chunk.from = from;
  chunk.transfer = transfer;
  chunk.then = std::move(then);
  *chunk.file.mutable_table() = table;
  chunk.file.set_rate(rate);
  chunk.expires = context_.Now() + kChunkWaitsFor;
}

void TableIntake::OnStaged(const NodeName& follower, std::uint64_t id) {
  const auto entry = chunks_.find(id);
  if (entry == chunks_.end()) return;
  Chunk& chunk = entry->second;
  if (chunk.staged.insert(follower).second && chunk.held_at)
    copy_times_.OnCopied(follower, *chunk.held_at, context_.Now());
}

TableIntake::Released TableIntake::Advance(const std::vector<Follower>& followers,
                                           IngestOrder& order) {
  Released released;
  for (auto it = chunks_.begin(); it != chunks_.end();) {
    Chunk& chunk = it->second;
    const bool applies = order.PrepareForTable(chunk.transfer);
    const bool ready = Stage(chunk, followers) && applies;
    const bool ends = ready || context_.Now() >= chunk.expires;
    if (ends) {
      released.emplace_back(std::move(chunk.then), ready);
      NoteStragglers(chunk, followers);
    }
    it = ends ? chunks_.erase(it) : std::next(it);
  }
  return released;
}

TableIntake::Released TableIntake::ReleaseAll() {
  Released released;
  for (auto& [id, chunk] : chunks_) released.emplace_back(std::move(chunk.then), false);
  chunks_.clear();
  return released;
}

void TableIntake::NoteStragglers(const Chunk& chunk, const std::vector<Follower>& followers) {
  if (!chunk.held_at) return;
  for (const Follower& follower : followers) {
    if (follower.available && !chunk.staged.contains(follower.name))
      copy_times_.OnCopied(follower.name, *chunk.held_at, context_.Now());
  }
}

// A follower pulls the tables of all sources from this replica, one after another.
std::uint64_t TableIntake::RateOfAllSources() const {
  std::map<ShardUid, std::uint64_t> rates;
  for (const auto& [id, chunk] : chunks_) {
    std::uint64_t& rate = rates[chunk.transfer.source];
    rate = std::max(rate, chunk.file.rate());
  }
  return std::ranges::fold_left(rates | std::views::values, std::uint64_t{0}, std::plus());
}

bool TableIntake::Stage(Chunk& chunk, const std::vector<Follower>& followers) {
  const v1::TableFile& table = chunk.file.table();
  if (!files_.Keep(table.id())) {
    fetcher_.Want(chunk.file, chunk.from);
    return false;
  }
  const SteadyTime now = context_.Now();
  if (!chunk.held_at) {
    chunk.held_at = now;
    copy_times_.OnCopied(self_, chunk.added_at, now);
  }
  const bool ask = now >= chunk.ask_at;
  if (ask) chunk.ask_at = now + kStageEvery;
  int lead = 1;  // Of the voters that have the file over those that lack it.
  bool stragglers = false;
  for (const Follower& follower : followers) {
    const bool staged = chunk.staged.contains(follower.name);
    if (follower.voter) lead += staged ? 1 : -1;
    if (staged || !follower.available) continue;
    stragglers = true;
    if (!ask) continue;
    v1::TableMessage message;
    *message.mutable_stage() = table;
    message.set_rate(chunk.file.rate() == 0 ? 0 : RateOfAllSources());
    context_.Send(follower.name, table.id(), std::move(message));
  }
  if (lead <= 0) return false;
  if (!chunk.majority_at) chunk.majority_at = now;
  return !stragglers || now >= *chunk.majority_at + kWaitForStragglers;
}

}  // namespace etalon::storage
