// For tests and simulation: a store that cannot read some ranges of its keys.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "engine/store/testing/wrapped_store.h"
#include "env/disk.h"
#include "env/task_scope.h"

namespace etalon::store {

// The unreadable blocks of one disk. Like the disk, it outlives the process. A block belongs to one
// generation, so a store that is built anew has none.
class BadBlocks {
 public:
  // `dir` is the directory of the generation.
  void Add(const std::string& dir, KeyRange keys) {
    std::erase_if(rewritten_,
                  [&](const auto& at) { return at.first == dir && keys.Contains(at.second); });
    blocks_[dir].push_back(std::move(keys));
  }
  void Clear() { blocks_.clear(); }
  void Clear(const std::string& dir) { blocks_.erase(dir); }
  const std::vector<KeyRange>& Of(const std::string& dir) const {
    const auto found = blocks_.find(dir);
    return found == blocks_.end() ? none_ : found->second;
  }
  // A key that is written after the damage lies in a newer block, where a get finds it.
  void OnWritten(const std::string& dir, const std::string& key) {
    if (!Of(dir).empty()) rewritten_.emplace(dir, key);
  }
  bool IsRewritten(const std::string& dir, std::string_view key) const {
    return rewritten_.contains({dir, std::string(key)});
  }
  // The directory of the generation that the replica has used last.
  const std::string& current() const { return current_; }
  void SetCurrent(const std::string& dir) { current_ = dir; }

 private:
  std::map<std::string, std::vector<KeyRange>> blocks_;
  std::vector<KeyRange> none_;
  std::set<std::pair<std::string, std::string>> rewritten_;
  std::string current_;
};

// What a DamagedStore shares with its snapshots and iterators.
struct DamagedReads {
  // Fails if a bad block has a key from `first` to `last`.
  Status Read(std::string_view first, std::string_view last, bool with_last = true) {
    const std::vector<KeyRange>& bad = blocks->Of(dir);
    const bool hit = std::any_of(bad.begin(), bad.end(), [&](const KeyRange& block) {
      return (with_last ? block.begin <= last : block.begin < last) && first < block.end;
    });
    if (hit) damage = DataLoss("a block in " + dir + " cannot be read");
    return hit ? damage : OkStatus();
  }
  Status Get(std::string_view key) {
    return blocks->Of(dir).empty() || blocks->IsRewritten(dir, key) ? OkStatus() : Read(key, key);
  }
  Status ReadAll() { return Read("", "\xff"); }

  std::shared_ptr<BadBlocks> blocks;
  std::string dir;
  Status damage = {};
};

// Fails where it would enter or pass a bad block.
class DamagedIterator final : public Iterator {
 public:
  DamagedIterator(std::unique_ptr<Iterator> it, std::shared_ptr<DamagedReads> reads,
                  std::string_view from, std::string_view to)
      : it_(std::move(it)), reads_(std::move(reads)), to_(to) {
    MovedFrom(from);
  }

  bool Valid() const override { return status_.ok() && it_->Valid(); }
  std::string_view key() const override { return it_->key(); }
  std::string_view value() const override { return it_->value(); }
  void Next() override {
    const std::string from(it_->key());
    it_->Next();
    MovedFrom(from);
  }
  void Seek(std::string_view key) override {
    it_->Seek(key);
    MovedFrom(key);
  }
  Status status() const override { return status_.ok() ? it_->status() : status_; }

 private:
  void MovedFrom(std::string_view from) {
    if (!it_->status().ok()) return;
    const std::string_view at = it_->Valid() ? it_->key() : to_;
    const bool reached_end = !it_->Valid() && from < to_;
    status_ = reads_->Read(std::min(from, at), std::max(from, at), !reached_end);
  }

  const std::unique_ptr<Iterator> it_;
  const std::shared_ptr<DamagedReads> reads_;
  const std::string to_;
  Status status_;
};

class DamagedSnapshot final : public Snapshot {
 public:
  DamagedSnapshot(std::unique_ptr<Snapshot> snapshot, std::shared_ptr<DamagedReads> reads)
      : snapshot_(std::move(snapshot)), reads_(std::move(reads)) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Read(key, ReadMode::kBlocking);
  }
  Result<std::optional<std::string>> Read(std::string_view key, ReadMode mode) const override {
    Result<std::optional<std::string>> value = snapshot_->Read(key, mode);
    if (value.ok()) ETALON_RETURN_IF_ERROR(reads_->Get(key));
    return value;
  }
  std::unique_ptr<Iterator> NewIterator(std::string_view begin,
                                        std::string_view end) const override {
    return Iterate(begin, end, ReadMode::kBlocking);
  }
  std::unique_ptr<Iterator> Iterate(std::string_view begin, std::string_view end,
                                    ReadMode mode) const override {
    return std::make_unique<DamagedIterator>(snapshot_->Iterate(begin, end, mode), reads_, begin,
                                             Bound(end));
  }
  std::unique_ptr<Iterator> IterateReverse(std::string_view begin, std::string_view end,
                                           ReadMode mode) const override {
    return std::make_unique<DamagedIterator>(snapshot_->IterateReverse(begin, end, mode), reads_,
                                             Bound(end), begin);
  }

 private:
  static std::string_view Bound(std::string_view end) { return end.empty() ? "\xff" : end; }

  const std::unique_ptr<Snapshot> snapshot_;
  const std::shared_ptr<DamagedReads> reads_;
};

class DamagedStore final : public WrappedStore {
 public:
  DamagedStore(std::unique_ptr<Store> store, Disk& disk, DamagedReads reads)
      : WrappedStore(std::move(store)),
        disk_(disk),
        reads_(std::make_shared<DamagedReads>(std::move(reads))) {}

  Status Write(Batch&& batch) override {
    for (const Batch::Op& op : batch.ops()) {
      if (op.kind != Batch::Kind::kDeleteRange) reads_->blocks->OnWritten(reads_->dir, op.key);
    }
    return WrappedStore::Write(std::move(batch));
  }
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Read(key, ReadMode::kBlocking);
  }
  Result<std::optional<std::string>> Read(std::string_view key, ReadMode mode) const override {
    Result<std::optional<std::string>> value = WrappedStore::Read(key, mode);
    if (value.ok()) ETALON_RETURN_IF_ERROR(reads_->Get(key));
    return value;
  }
  std::unique_ptr<Snapshot> NewSnapshot() const override {
    return std::make_unique<DamagedSnapshot>(WrappedStore::NewSnapshot(), reads_);
  }
  void Export(std::string_view dir, Done done) override {
    const Status read = reads_->ReadAll();
    if (read.ok()) return WrappedStore::Export(dir, std::move(done));
    Later([read, done = std::move(done)]() mutable { done(read); });
  }
  // Only the store that a replica runs on is given a reserve.
  void SetReserve(std::uint64_t bytes) override {
    reads_->blocks->SetCurrent(reads_->dir);
    WrappedStore::SetReserve(bytes);
  }
  Status Damage() const override {
    return reads_->damage.ok() ? WrappedStore::Damage() : reads_->damage;
  }
  void ForgetDamage() override {
    reads_->damage = OkStatus();
    WrappedStore::ForgetDamage();
  }
  void Verify(std::string cursor, std::uint64_t max_bytes,
              UniqueFunction<void(Result<Verified>)> done) override {
    const Status read = reads_->ReadAll();
    if (read.ok()) return WrappedStore::Verify(std::move(cursor), max_bytes, std::move(done));
    Later([read, done = std::move(done)]() mutable { done(Verified{"", 1, read}); });
  }

 private:
  void Later(UniqueFunction<void()> task) {
    disk_.readers().Run(
        ReadPriority::kBackground, [] {}, tasks_.Bind(std::move(task)));
  }

  Disk& disk_;
  const std::shared_ptr<DamagedReads> reads_;
  TaskScope tasks_;
};

class DamagedStoreFactory final : public StoreFactory {
 public:
  DamagedStoreFactory(std::unique_ptr<StoreFactory> factory, Disk& disk,
                      std::shared_ptr<BadBlocks> blocks)
      : factory_(std::move(factory)), disk_(disk), blocks_(std::move(blocks)) {}

  Result<std::unique_ptr<Store>> Open(std::string_view dir, OpenMode mode) override {
    ETALON_ASSIGN_OR_RETURN(std::unique_ptr<Store> store, factory_->Open(dir, mode));
    if (mode == OpenMode::kFresh) blocks_->Clear(std::string(dir));
    return std::unique_ptr<Store>(std::make_unique<DamagedStore>(
        std::move(store), disk_, DamagedReads{blocks_, std::string(dir)}));
  }

 private:
  const std::unique_ptr<StoreFactory> factory_;
  Disk& disk_;
  const std::shared_ptr<BadBlocks> blocks_;
};

}  // namespace etalon::store
