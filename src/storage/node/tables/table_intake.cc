#include "storage/node/tables/table_intake.h"

#include <chrono>
#include <cstddef>
#include <utility>

#include "proto/wire.h"

namespace etalon::storage {
namespace {

constexpr std::size_t kMaxWaitingChunks = 64;
// The source repeats a chunk more often than this.
constexpr Duration kChunkWaitsFor = std::chrono::seconds(4);
constexpr Duration kStageEvery = std::chrono::milliseconds(300);
// A follower without the file falls behind in its log until it has copied it.
constexpr Duration kWaitForStragglers = std::chrono::milliseconds(500);

}  // namespace

void TableIntake::Add(const NodeName& from, v1::TransferMessage message) {
  const std::optional<v1::TableFile> table = bucket::TableOf(message.chunk().chunk());
  if (!table || (chunks_.size() == kMaxWaitingChunks && !chunks_.contains(table->id()))) return;
  Chunk& chunk = chunks_[table->id()];
  chunk.from = from;
  chunk.message = std::move(message);
  *chunk.file.mutable_table() = *table;
  chunk.expires = context_.Now() + kChunkWaitsFor;
}

void TableIntake::OnStaged(const NodeName& follower, std::uint64_t id) {
  if (const auto chunk = chunks_.find(id); chunk != chunks_.end())
    chunk->second.staged.insert(follower);
}

std::vector<v1::TransferMessage> TableIntake::Advance(const std::vector<Follower>& followers,
                                                      IngestOrder& order) {
  std::vector<v1::TransferMessage> ready;
  for (auto it = chunks_.begin(); it != chunks_.end();) {
    Chunk& chunk = it->second;
    const bool applies = order.PrepareForTable(FromProto(chunk.message.chunk().chunk().id()));
    const bool done = Stage(chunk, followers) && applies;
    if (done) ready.push_back(std::move(chunk.message));
    it = done || context_.Now() >= chunk.expires ? chunks_.erase(it) : std::next(it);
  }
  return ready;
}

bool TableIntake::Stage(Chunk& chunk, const std::vector<Follower>& followers) {
  const v1::TableFile& table = chunk.file.table();
  if (!files_.Keep(table.id())) {
    fetcher_.Want(chunk.file, chunk.from);
    return false;
  }
  const SteadyTime now = context_.Now();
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
    context_.Send(follower.name, table.id(), std::move(message));
  }
  if (lead <= 0) return false;
  if (!chunk.majority_at) chunk.majority_at = now;
  return !stragglers || now >= *chunk.majority_at + kWaitForStragglers;
}

}  // namespace etalon::storage
