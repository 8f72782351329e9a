#include "engine/store/rocksdb/rocksdb_block_cache.h"

#include <cstdint>
#include <functional>
#include <utility>

#include "engine/store/rocksdb/rocksdb_files.h"

namespace etalon::store {
namespace {

#ifdef ETALON_CACHE_DROPS_BULK_READS
// This has the effect of fill_cache = false, which ReadGuard rules out. A bulk read then reuses the
// same memory for every block.
class BulkDroppingCache final : public rocksdb::Cache {
 public:
  explicit BulkDroppingCache(std::shared_ptr<Cache> base) : base_(std::move(base)) {}

  using Cache::Insert;
  using Cache::Lookup;
  using Cache::Release;

  rocksdb::Status Insert(const rocksdb::Slice& key, void* value, std::size_t charge,
                         DeleterFn deleter, Handle** handle, Priority priority) override {
    rocksdb::Status status = base_->Insert(key, value, charge, deleter, handle, priority);
    // An erased entry lives until its handle is released.
    if (priority == Priority::LOW && ReadScope::Current() == ReadMode::kBulk) base_->Erase(key);
    return status;
  }

  const char* Name() const override { return "EtalonBulkDroppingCache"; }
  Handle* Lookup(const rocksdb::Slice& key, rocksdb::Statistics* stats) override {
    return base_->Lookup(key, stats);
  }
  bool Ref(Handle* handle) override { return base_->Ref(handle); }
  bool Release(Handle* handle, bool erase) override { return base_->Release(handle, erase); }
  void* Value(Handle* handle) override { return base_->Value(handle); }
  void Erase(const rocksdb::Slice& key) override { base_->Erase(key); }
  std::uint64_t NewId() override { return base_->NewId(); }
  void SetCapacity(std::size_t capacity) override { base_->SetCapacity(capacity); }
  void SetStrictCapacityLimit(bool strict) override { base_->SetStrictCapacityLimit(strict); }
  bool HasStrictCapacityLimit() const override { return base_->HasStrictCapacityLimit(); }
  std::size_t GetCapacity() const override { return base_->GetCapacity(); }
  std::size_t GetUsage() const override { return base_->GetUsage(); }
  std::size_t GetUsage(Handle* handle) const override { return base_->GetUsage(handle); }
  std::size_t GetPinnedUsage() const override { return base_->GetPinnedUsage(); }
  std::size_t GetCharge(Handle* handle) const override { return base_->GetCharge(handle); }
  DeleterFn GetDeleter(Handle* handle) const override { return base_->GetDeleter(handle); }
  void ApplyToAllEntries(
      const std::function<void(const rocksdb::Slice&, void*, std::size_t, DeleterFn)>& callback,
      const ApplyToAllEntriesOptions& options) override {
    base_->ApplyToAllEntries(callback, options);
  }
  void EraseUnRefEntries() override { base_->EraseUnRefEntries(); }

 private:
  const std::shared_ptr<Cache> base_;
};
#endif

}  // namespace

std::shared_ptr<rocksdb::Cache> NewBlockCache(std::size_t bytes) {
  // A shard must hold several of the unpartitioned filters that version 0.1.0 wrote.
  const int shard_bits = bytes >= (std::size_t{64} << 20) ? 4 : 0;
  // Pinned metadata comes out of the unprotected part, where new blocks must live until a second
  // hit.
  auto cache = rocksdb::NewLRUCache(bytes, shard_bits, /*strict_capacity_limit=*/false,
                                    /*high_pri_pool_ratio=*/0.6);
#ifdef ETALON_CACHE_DROPS_BULK_READS
  cache = std::make_shared<BulkDroppingCache>(std::move(cache));
#endif
  return cache;
}

}  // namespace etalon::store
