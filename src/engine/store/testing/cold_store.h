// For tests and simulation: a store whose records are not all in the cache.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "engine/store/testing/wrapped_store.h"

namespace etalon::store {

// A direct-mapped cache of record keys. Writes and blocking reads load a key and evict the one in
// its slot, so the misses depend only on the order of accesses. Metadata is always cached.
class SimCache {
 public:
  // `may_block` tells whether the caller is a job of the read pool.
  SimCache(std::size_t slots, std::function<bool()> may_block)
      : slots_(slots), may_block_(std::move(may_block)) {}

  // The status of a read of this key.
  Status Access(std::string_view key, ReadMode mode) {
    if (!IsRecord(key)) return OkStatus();
    const std::uint32_t hash = Crc32c(key);
    if (SlotOf(hash) == hash) return OkStatus();
    if (mode == ReadMode::kCached) return WouldBlock();
    ++(may_block_() ? pool_reads_ : loop_reads_);
    if (mode == ReadMode::kBlocking) SlotOf(hash) = hash;
    return std::exchange(failure_, OkStatus());
  }
  void Load(std::string_view key) {
    if (!IsRecord(key)) return;
    const std::uint32_t hash = Crc32c(key);
    SlotOf(hash) = hash;
  }
  // Makes the next read that waits for the disk fail.
  void FailOnce(Status failure) { failure_ = std::move(failure); }
  void Clear() { slots_.assign(slots_.size(), std::nullopt); }

  // The reads that waited for the disk, by where they ran.
  std::uint64_t loop_reads() const { return loop_reads_; }
  std::uint64_t pool_reads() const { return pool_reads_; }

 private:
  static bool IsRecord(std::string_view key) { return key.starts_with(kDataPrefix); }
  std::optional<std::uint32_t>& SlotOf(std::uint32_t hash) { return slots_[hash % slots_.size()]; }

  std::vector<std::optional<std::uint32_t>> slots_;
  std::function<bool()> may_block_;
  Status failure_;
  std::uint64_t loop_reads_ = 0;
  std::uint64_t pool_reads_ = 0;
};

class ColdIterator final : public Iterator {
 public:
  ColdIterator(std::unique_ptr<Iterator> it, std::shared_ptr<SimCache> cache, ReadMode mode)
      : it_(std::move(it)), cache_(std::move(cache)), mode_(mode) {
    Land();
  }

  bool Valid() const override { return status_.ok() && it_->Valid(); }
  std::string_view key() const override { return it_->key(); }
  std::string_view value() const override { return it_->value(); }
  void Next() override {
    it_->Next();
    Land();
  }
  void Seek(std::string_view key) override {
    it_->Seek(key);
    Land();
  }
  Status status() const override { return status_.ok() ? it_->status() : status_; }

 private:
  void Land() {
    if (Valid()) status_ = cache_->Access(it_->key(), mode_);
  }

  const std::unique_ptr<Iterator> it_;
  const std::shared_ptr<SimCache> cache_;
  const ReadMode mode_;
  Status status_;
};

class ColdSnapshot final : public Snapshot {
 public:
  ColdSnapshot(std::unique_ptr<Snapshot> snapshot, std::shared_ptr<SimCache> cache)
      : snapshot_(std::move(snapshot)), cache_(std::move(cache)) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Read(key, ReadMode::kBlocking);
  }
  Result<std::optional<std::string>> Read(std::string_view key, ReadMode mode) const override {
    ETALON_RETURN_IF_ERROR(cache_->Access(key, mode));
    return snapshot_->Get(key);
  }
  std::unique_ptr<Iterator> NewIterator(std::string_view begin,
                                        std::string_view end) const override {
    return Iterate(begin, end, ReadMode::kBlocking);
  }
  std::unique_ptr<Iterator> Iterate(std::string_view begin, std::string_view end,
                                    ReadMode mode) const override {
    return std::make_unique<ColdIterator>(snapshot_->NewIterator(begin, end), cache_, mode);
  }
  std::unique_ptr<Iterator> IterateReverse(std::string_view begin, std::string_view end,
                                           ReadMode mode) const override {
    return std::make_unique<ColdIterator>(
        snapshot_->IterateReverse(begin, end, ReadMode::kBlocking), cache_, mode);
  }

 private:
  const std::unique_ptr<Snapshot> snapshot_;
  const std::shared_ptr<SimCache> cache_;
};

class ColdStore final : public WrappedStore {
 public:
  ColdStore(std::unique_ptr<Store> store, std::shared_ptr<SimCache> cache)
      : WrappedStore(std::move(store)), cache_(std::move(cache)) {}

  Status Write(Batch&& batch) override {
    for (const Batch::Op& op : batch.ops()) cache_->Load(op.key);
    return WrappedStore::Write(std::move(batch));
  }
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Read(key, ReadMode::kBlocking);
  }
  Result<std::optional<std::string>> Read(std::string_view key, ReadMode mode) const override {
    ETALON_RETURN_IF_ERROR(cache_->Access(key, mode));
    return WrappedStore::Get(key);
  }
  std::unique_ptr<Snapshot> NewSnapshot() const override {
    return std::make_unique<ColdSnapshot>(WrappedStore::NewSnapshot(), cache_);
  }

 private:
  const std::shared_ptr<SimCache> cache_;
};

// All stores of the factory share one cache.
class ColdStoreFactory final : public StoreFactory {
 public:
  ColdStoreFactory(std::unique_ptr<StoreFactory> factory, std::shared_ptr<SimCache> cache)
      : factory_(std::move(factory)), cache_(std::move(cache)) {}

  Result<std::unique_ptr<Store>> Open(std::string_view dir, OpenMode mode) override {
    ETALON_ASSIGN_OR_RETURN(std::unique_ptr<Store> store, factory_->Open(dir, mode));
    return std::unique_ptr<Store>(std::make_unique<ColdStore>(std::move(store), cache_));
  }

 private:
  const std::unique_ptr<StoreFactory> factory_;
  const std::shared_ptr<SimCache> cache_;
};

}  // namespace etalon::store
