// Both kinds of store, ready to be measured: type parameters of the benchmarks.
#pragma once

#include <stdlib.h>

#include <deque>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "common/check.h"
#include "engine/store/memory/memory_store.h"
#include "engine/store/rocksdb/rocksdb_store.h"

namespace etalon::store {

class Loop final : public Executor {
 public:
  void Post(Task task) override {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  TimerId PostAt(SteadyTime, Task) override { return 1; }
  void Cancel(TimerId) override {}

  void RunAll() {
    std::unique_lock lock(mutex_);
    for (auto tasks = std::exchange(tasks_, {}); !tasks.empty(); tasks.pop_front()) {
      lock.unlock();
      tasks.front()();
      lock.lock();
    }
  }

 private:
  std::mutex mutex_;
  std::deque<Task> tasks_;
};

// Writes nothing: checkpoints of the memory store cost what their bytes cost to make.
class NoDisk final : public Disk {
 public:
  explicit NoDisk(Executor& executor) : executor_(executor) {}
  void Submit(DiskJob, Done done) override {
    executor_.Post([done = std::move(done)]() mutable { done(OkStatus()); });
  }
  Result<std::vector<std::string>> List(std::string_view) override { return NotFound("no disk"); }
  Result<std::string> Read(std::string_view, std::uint64_t, std::uint64_t) override {
    return NotFound("no disk");
  }
  Result<std::uint64_t> Size(std::string_view) override { return NotFound("no disk"); }
  Result<std::uint64_t> FreeBytes() override { return NotFound("no disk"); }
  ReadPool& readers() override { return readers_; }

 private:
  Executor& executor_;
  InlineReadPool readers_{executor_};
};

struct Memory {
  Loop executor;
  NoDisk disk{executor};
  MemoryStoreFactory factory{disk};
  std::unique_ptr<Store> store = std::move(factory.Open("s", OpenMode::kFresh)).value();
};

struct RocksDb {
  static std::string NewRoot() {
    std::string root = "/tmp/etalon-store-bench-XXXXXX";
    ETALON_CHECK(mkdtemp(root.data()) != nullptr, "no temporary directory");
    return root;
  }
  static RocksDbOptions Options(const std::string& root) {
    RocksDbOptions options;
    options.root = root;
    return options;
  }

  std::string root = NewRoot();
  Loop executor;
  std::unique_ptr<StoreFactory> factory = NewRocksDbFactory(executor, Options(root));
  std::unique_ptr<Store> store = std::move(factory->Open("s", OpenMode::kFresh)).value();

  ~RocksDb() {
    store.reset();
    std::error_code ignored;
    std::filesystem::remove_all(root, ignored);
  }
};

template <typename Kind>
void MustWrite(Kind& kind, Batch&& batch) {
  kind.executor.RunAll();
  Status status = kind.store->Write(std::move(batch));
  while (status.reason() == Reason::kOverloaded) {
    std::this_thread::yield();
    kind.executor.RunAll();
    status = kind.store->Write(std::move(batch));
  }
  ETALON_CHECK(status.ok(), status.message());
}

}  // namespace etalon::store
