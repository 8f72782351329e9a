#include "storage/node/snapshots/snapshot_io.h"

#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "common/bytes.h"
#include "env/task_scope.h"

namespace etalon::storage {

namespace {

using consensus::SnapshotSink;
using consensus::SnapshotSource;

// A chunk is pairs of (le32 size of the key, le32 size of the value, key, value).
class StoreSource final : public SnapshotSource {
 public:
  explicit StoreSource(std::unique_ptr<store::Snapshot> snapshot)
      : snapshot_(std::move(snapshot)) {}

  Result<std::optional<std::string>> NextChunk(std::size_t max_bytes) override {
    if (!it_) it_ = snapshot_->Iterate("", "", store::ReadMode::kBulk);
    std::string chunk;
    for (; it_->Valid(); it_->Next()) {
      const std::size_t size = 8 + it_->key().size() + it_->value().size();
      if (!chunk.empty() && chunk.size() + size > max_bytes) break;
      PutLe32(&chunk, static_cast<std::uint32_t>(it_->key().size()));
      PutLe32(&chunk, static_cast<std::uint32_t>(it_->value().size()));
      chunk.append(it_->key());
      chunk.append(it_->value());
    }
    ETALON_RETURN_IF_ERROR(it_->status());
    if (chunk.empty()) return std::optional<std::string>();
    return std::optional<std::string>(std::move(chunk));
  }

 private:
  std::unique_ptr<store::Snapshot> snapshot_;
  std::unique_ptr<store::Iterator> it_;
};

class PooledSource final : public SnapshotSource {
 public:
  PooledSource(std::unique_ptr<SnapshotSource> source, ReadPool& pool)
      : source_(std::move(source)), pool_(pool) {}

  using Chunk = Result<std::optional<std::string>>;

  Chunk NextChunk(std::size_t max_bytes) override {
    if (!reading_ && !ended_ && chunks_.size() <= kChunksPerJob) Read(max_bytes);
    if (chunks_.empty()) return ResourceExhausted("the next chunk is being read");
    Chunk next = std::move(chunks_.front());
    chunks_.pop_front();
    return next;
  }
  void SetWake(std::function<void()> wake) override { wake_ = std::move(wake); }

 private:
  static constexpr std::size_t kChunksPerJob = 4;

  static bool IsLast(const Chunk& chunk) { return !chunk.ok() || !*chunk; }

  void Read(std::size_t max_bytes) {
    reading_ = true;
    auto read = std::make_shared<std::vector<Chunk>>();
    pool_.Run(
        ReadPriority::kBackground,
        [source = source_, read, max_bytes] {
          do {
            read->push_back(source->NextChunk(max_bytes));
          } while (read->size() < kChunksPerJob && !IsLast(read->back()));
        },
        tasks_.Bind([this, read] {
          reading_ = false;
          ended_ = IsLast(read->back());
          for (Chunk& chunk : *read) chunks_.push_back(std::move(chunk));
          if (const auto wake = wake_) wake();  // A copy, because it may destroy this source.
        }));
  }

  const std::shared_ptr<SnapshotSource> source_;
  ReadPool& pool_;
  std::function<void()> wake_;
  std::deque<Chunk> chunks_;
  bool reading_ = false;
  bool ended_ = false;
  TaskScope tasks_;
};

class StoreSink final : public SnapshotSink {
 public:
  StoreSink(store::StoreSet& stores, std::string generation,
            std::function<void(const Status&)> disk_failed)
      : stores_(stores), generation_(std::move(generation)), disk_failed_(std::move(disk_failed)) {
    stores_.CreateFresh(generation_, tasks_.Bind([this](Result<store::Store*> fresh) {
      fresh_ = std::move(fresh);
      if (finish_) Complete();
      if (fresh_->status().code() == Code::kDataLoss) disk_failed_(fresh_->status());
    }));
  }

  Status Add(std::string_view in) override {
    if (!fresh_) return ResourceExhausted("the snapshot destination is still being prepared");
    ETALON_RETURN_IF_ERROR(fresh_->status());
    store::Batch batch;
    while (!in.empty()) {
      std::uint32_t key = 0, value = 0;
      if (!GetLe32(&in, &key) || !GetLe32(&in, &value) || in.size() < std::size_t{key} + value) {
        return DataLoss("a chunk of a snapshot is malformed");
      }
      batch.Put(std::string(in.substr(0, key)), std::string(in.substr(key, value)));
      in.remove_prefix(std::size_t{key} + value);
    }
    return (**fresh_)->Write(std::move(batch));
  }

  void Finish(UniqueFunction<void(Status)> done) override {
    finish_ = std::move(done);
    if (fresh_) Complete();
  }

  void GiveUp() override { stores_.DropFresh(generation_); }

 private:
  void Complete() {
    if (!fresh_->ok()) return;  // every chunk was refused, so nobody waits
    (**fresh_)->Checkpoint(tasks_.Bind([this](Status status) {
      auto done = std::exchange(finish_, nullptr);
      if (status.code() == Code::kDataLoss) return disk_failed_(status);
      done(std::move(status));
    }));
  }

  store::StoreSet& stores_;
  const std::string generation_;
  const std::function<void(const Status&)> disk_failed_;
  std::optional<Result<store::Store*>> fresh_;  // nullopt: still being made
  UniqueFunction<void(Status)> finish_;
  TaskScope tasks_;
};

}  // namespace

std::unique_ptr<SnapshotSource> MakeSnapshotSource(std::unique_ptr<store::Snapshot> snapshot) {
  return std::make_unique<StoreSource>(std::move(snapshot));
}

std::unique_ptr<SnapshotSource> ReadAhead(std::unique_ptr<SnapshotSource> source, ReadPool& pool) {
  return std::make_unique<PooledSource>(std::move(source), pool);
}

std::unique_ptr<SnapshotSink> MakeSnapshotSink(store::StoreSet& stores, std::string generation,
                                               std::function<void(const Status&)> disk_failed) {
  return std::make_unique<StoreSink>(stores, std::move(generation), std::move(disk_failed));
}

}  // namespace etalon::storage
