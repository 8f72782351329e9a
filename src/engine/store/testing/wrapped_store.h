// For tests: stores that do as another one does, but for what the test wants otherwise.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/store/store.h"

namespace etalon::store {

class WrappedStore : public Store {
 public:
  explicit WrappedStore(std::unique_ptr<Store> store) : store_(std::move(store)) {}

  Status Write(Batch&& batch) override { return store_->Write(std::move(batch)); }
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return store_->Get(key);
  }
  Result<std::optional<std::string>> Read(std::string_view key, ReadMode mode) const override {
    return store_->Read(key, mode);
  }
  double Pressure() const override { return store_->Pressure(); }
  std::uint64_t SnapshotIndexBytes() const override { return store_->SnapshotIndexBytes(); }
  void SetReserve(std::uint64_t bytes) override { store_->SetReserve(bytes); }
  void Export(std::string_view dir, Done done) override { store_->Export(dir, std::move(done)); }
  void AwaitTables(UniqueFunction<void()> done) override { store_->AwaitTables(std::move(done)); }
  UniqueFunction<void()> Close() override { return store_->Close(); }
  std::unique_ptr<Snapshot> NewSnapshot() const override { return store_->NewSnapshot(); }
  void Checkpoint(Done done) override { store_->Checkpoint(std::move(done)); }
  std::uint64_t ApproximateBytes(std::string_view begin, std::string_view end) const override {
    return store_->ApproximateBytes(begin, end);
  }
  std::uint64_t GarbageBytes() const override { return store_->GarbageBytes(); }
  void Purge(std::string_view begin, std::string_view end, Done done) override {
    store_->Purge(begin, end, std::move(done));
  }
  std::string PurgeActivity() const override { return store_->PurgeActivity(); }
  Status Health() const override { return store_->Health(); }
  Status Damage() const override { return store_->Damage(); }
  void ForgetDamage() override { store_->ForgetDamage(); }
  void Verify(std::string cursor, std::uint64_t max_bytes,
              UniqueFunction<void(Result<Verified>)> done) override {
    store_->Verify(std::move(cursor), max_bytes, std::move(done));
  }

 private:
  const std::unique_ptr<Store> store_;
};

// How many writes fit before the disk has caught up; nullopt: it keeps up.
using Room = std::optional<int>;

class SlowStore final : public WrappedStore {
 public:
  SlowStore(std::unique_ptr<Store> store, Room& room)
      : WrappedStore(std::move(store)), room_(room) {}

  Status Write(Batch&& batch) override {
    if (room_ == 0) return ResourceExhausted("the test's disk is slow");
    if (room_) --*room_;
    return WrappedStore::Write(std::move(batch));
  }
  Status Health() const override {
    return room_ ? ResourceExhausted("the test's disk is slow") : WrappedStore::Health();
  }

 private:
  Room& room_;
};

class SlowStoreFactory final : public StoreFactory {
 public:
  // `room` must outlive the factory and its stores.
  SlowStoreFactory(std::unique_ptr<StoreFactory> factory, Room& room)
      : factory_(std::move(factory)), room_(room) {}
  Result<std::unique_ptr<Store>> Open(std::string_view dir, OpenMode mode) override {
    ETALON_ASSIGN_OR_RETURN(std::unique_ptr<Store> store, factory_->Open(dir, mode));
    return std::unique_ptr<Store>(std::make_unique<SlowStore>(std::move(store), room_));
  }

 private:
  const std::unique_ptr<StoreFactory> factory_;
  Room& room_;
};

}  // namespace etalon::store
