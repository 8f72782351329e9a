#include "engine/store/rocksdb/rocksdb_read_guard.h"

#include <rocksdb/listener.h>
#include <rocksdb/statistics.h>

#include <memory>
#include <optional>

#include "engine/store/rocksdb/rocksdb_files.h"

namespace etalon::store {
namespace {

// The guard whose operation runs on this thread. Point lookups and compactions have none: they do
// not take the affected paths, and report their own errors.
thread_local ReadGuard* running_guard = nullptr;

}  // namespace

// Receives RocksDB's counters as events, and keeps totals only for the block cache.
class ReadGuard::Tickers final : public rocksdb::Statistics {
 public:
  Tickers() { set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }

  void recordTick(std::uint32_t ticker, std::uint64_t count) override {
    CountLookups(ticker, count);
    ReadGuard* const guard = running_guard;
    if (guard == nullptr) return;
    switch (ticker) {
      case rocksdb::BLOCK_CACHE_MISS:
        guard->FailIfBlockPending();
        guard->block_pending_ = true;
        break;
      case rocksdb::BLOCK_CACHE_ADD:
        guard->block_pending_ = false;
        break;
      case rocksdb::NO_FILE_ERRORS:
        // All tables are open from the start, except those with unreadable metadata.
        if (guard->status_.ok())
          guard->status_ = rocksdb::Status::Corruption("cannot open a table");
        break;
      default:
        break;
    }
  }

  std::uint64_t getTickerCount(std::uint32_t /*ticker*/) const override { return 0; }
  std::uint64_t getAndResetTickerCount(std::uint32_t /*ticker*/) override { return 0; }
  void setTickerCount(std::uint32_t /*ticker*/, std::uint64_t /*count*/) override {}
  bool HistEnabledForType(std::uint32_t /*type*/) const override { return false; }
  void recordInHistogram(std::uint32_t /*type*/, std::uint64_t /*value*/) override {}
  void histogramData(std::uint32_t /*type*/, rocksdb::HistogramData* data) const override {
    *data = {};
  }

  const CacheCounters& lookups() const { return lookups_; }

 private:
  void CountLookups(std::uint32_t ticker, std::uint64_t count) {
    if (ticker != rocksdb::BLOCK_CACHE_HIT && ticker != rocksdb::BLOCK_CACHE_MISS) return;
    const std::optional<ReadMode> mode = ReadScope::Current();
    if (!mode) return;
    if (ticker == rocksdb::BLOCK_CACHE_HIT) {
      lookups_.hits.fetch_add(count, std::memory_order_relaxed);
    } else if (mode != ReadMode::kCached) {
      lookups_.misses.fetch_add(count, std::memory_order_relaxed);
    }
  }

  CacheCounters lookups_;
};

// Supplies the location and the cause of a failure.
class ReadGuard::FileListener final : public rocksdb::EventListener {
 public:
  bool ShouldBeNotifiedOnFileIO() override { return true; }

  void OnFileReadFinish(const rocksdb::FileOperationInfo& read) override {
    ReadGuard* const guard = running_guard;
    if (guard == nullptr) return;
    guard->read_path_ = read.path;
    guard->read_offset_ = read.offset;
    guard->read_status_ = read.status;
  }
};

std::shared_ptr<const CacheCounters> ReadGuard::Install(rocksdb::DBOptions& options) {
  const auto tickers = std::make_shared<Tickers>();
  options.statistics = tickers;
  options.listeners.push_back(std::make_shared<FileListener>());
  return {tickers, &tickers->lookups()};
}

void ReadGuard::Begin() { running_guard = this; }

void ReadGuard::End() {
  running_guard = nullptr;
  FailIfBlockPending();
}

void ReadGuard::FailIfBlockPending() {
  if (!block_pending_ || !status_.ok()) return;
  status_ = !read_status_.ok()
                ? read_status_
                : rocksdb::Status::Corruption("invalid block in " + read_path_ + " at offset " +
                                              std::to_string(read_offset_));
}

}  // namespace etalon::store
