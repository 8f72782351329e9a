#include "storage/node/tables/ingest_order.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/bucket/restore.h"
#include "engine/transfer/chunks.h"
#include "engine/transfer/peers.h"
#include "proto/format.h"

namespace etalon::storage {
namespace {

constexpr std::size_t kMaxQueuedTables = 64;

}  // namespace

IngestOrder::IngestOrder(const bucket::StateMachine& state, store::Store& store,
                         std::function<void()> changed)
    : state_(state), store_(store), changed_(std::move(changed)) {
  TrackTransfers();
}

Status IngestOrder::DropUnappliedTables() {
  if (state_.version() < kTableChunkFormat) return OkStatus();
  store::Batch batch;
  for (const auto& [id, incoming] : state_.incoming()) {
    const std::string& watermark = incoming.position.watermark;
    // Below format 3 a source sends records without a watermark.
    if (incoming.prepared || (watermark.empty() && incoming.records != 0)) continue;
    for (const store::KeyRange& range : transfer::RangesOf(
             incoming.level, transfer::Numbers(incoming.set), state_.bucket_count())) {
      batch.DeleteRange(std::max(range.begin, watermark), range.end);
    }
  }
  return batch.empty() ? OkStatus() : store_.Write(std::move(batch));
}

std::size_t IngestOrder::GroupSize(std::span<const consensus::Entry> entries) {
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const std::optional<bucket::LoggedChunk> chunk = bucket::PeekChunk(entries[i]);
    if (chunk && (chunk->table || chunk->last)) return std::max<std::size_t>(i, 1);
  }
  return entries.size();
}

bool IngestOrder::Delay(std::span<const consensus::Entry> group, UniqueFunction<void()>& resume) {
  if (transfers_.empty()) return false;
  std::optional<bucket::LoggedChunk> chunk = bucket::PeekChunk(group.front());
  if (!chunk || MayApply(*chunk)) return false;
  waiting_ = *std::move(chunk);
  resume_ = std::move(resume);
  return true;
}

bool IngestOrder::MayApply(const bucket::LoggedChunk& chunk) {
  if (chunk.table) return PrepareForTable(chunk.transfer);
  return !chunk.last || Visible(chunk.transfer);
}

bool IngestOrder::PrepareForTable(const TransferId& id) {
  const auto transfer = transfers_.find(id);
  if (transfer == transfers_.end()) return true;  // The state machine rejects the chunk.
  if (transfer->second.started_by <= durable_) return queued_ < kMaxQueuedTables;
  // The replica's own checkpoints heal the store, at their pace, and report its failures.
  if (!store_.Health().ok() || std::exchange(checkpointing_, true)) return false;
  store_.Checkpoint(tasks_.Bind([this, index = state_.applied_index()](const Status& status) {
    checkpointing_ = false;
    if (!status.ok()) return;
    durable_ = index;
    Resume();
    changed_();
  }));
  return false;
}

bool IngestOrder::Visible(const TransferId& id) const {
  const auto transfer = transfers_.find(id);
  return transfer == transfers_.end() || transfer->second.last_table <= visible_;
}

std::uint64_t IngestOrder::OnApplied(std::span<const consensus::Entry> group) {
  TrackTransfers();
  if (transfers_.empty()) return 0;
  const std::optional<bucket::LoggedChunk> chunk = bucket::PeekChunk(group.front());
  if (!chunk || !transfers_.contains(chunk->transfer)) return 0;
  // The steps of a restore have no key order, so a later table could have the same keys.
  if (chunk->last) transfers_.at(chunk->transfer).started_by = group.front().index;
  if (!chunk->table) return 0;
  const LogIndex index = transfers_.at(chunk->transfer).last_table = group.front().index;
  ++queued_;
  store_.AwaitTables(tasks_.Bind([this, index] {
    --queued_;
    visible_ = index;
    Resume();
    changed_();
  }));
  return chunk->table->size();
}

void IngestOrder::TrackTransfers() {
  const bool restoring = bucket::IsLoading(state_.restore());
  std::erase_if(transfers_, [&](const auto& each) {
    return each.first == bucket::kRestoreTransfer ? !restoring
                                                  : !state_.incoming().contains(each.first);
  });
  const Transfer started{state_.applied_index(), LogIndex()};
  for (const auto& [id, incoming] : state_.incoming()) transfers_.try_emplace(id, started);
  if (restoring) transfers_.try_emplace(bucket::kRestoreTransfer, started);
}

void IngestOrder::Resume() {
  if (resume_ && MayApply(waiting_)) std::exchange(resume_, nullptr)();
}

}  // namespace etalon::storage
