#include "engine/store/rocksdb/rocksdb_pacer.h"

#include <chrono>
#include <utility>

#include "engine/store/compaction/compaction_pace.h"

namespace etalon::store {
namespace {

constexpr Duration kPaceInterval = std::chrono::seconds(1);
// The fixed cost of compacting a record is about that of this many bytes.
constexpr std::uint64_t kRecordCostBytes = 256;

// Each compaction thread has its own.
class PausingFilter final : public rocksdb::CompactionFilter {
 public:
  explicit PausingFilter(CompactionPacer& pacer) : pacer_(pacer) {}

  const char* Name() const override { return pacer_.Name(); }
  bool Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* /*new_value*/, bool* /*value_changed*/) const override {
    bytes_ += kRecordCostBytes + key.size() + value.size();
    if (bytes_ >= kCompactionSliceBytes) {
      bytes_ = 0;
      pacer_.Pause();
    }
    return false;
  }

 private:
  CompactionPacer& pacer_;
  mutable std::uint64_t bytes_ = 0;
};

}  // namespace

CompactionPacer::CompactionPacer(rocksdb::Env& env, std::string dir,
                                 std::shared_ptr<const TableCatalog> catalog,
                                 std::uint64_t write_buffer_bytes)
    : env_(env),
      dir_(std::move(dir)),
      catalog_(std::move(catalog)),
      write_buffer_bytes_(write_buffer_bytes) {}

void CompactionPacer::OnWrite(std::uint64_t bytes, bool moves_buckets) {
  operations_.fetch_add(1, std::memory_order_relaxed);
  written_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  if (moves_buckets) moved_at_ = Now();
}

void CompactionPacer::Pause() {
  const auto micros = static_cast<int>(CurrentPause() / std::chrono::microseconds(1));
  if (micros > 0) env_.SleepForMicroseconds(micros);
}

Duration CompactionPacer::CurrentPause() {
  const std::lock_guard lock(mutex_);
  const SteadyTime now = Now();
  if (now - decided_at_ < kPaceInterval) return pause_;
  const std::chrono::duration<double> elapsed = now - std::exchange(decided_at_, now);
  StoreLoad load;
  if (const SteadyTime moved = moved_at_; moved != SteadyTime::min()) load.since_move = now - moved;
  load.operations_per_second = static_cast<double>(operations_.exchange(0)) / elapsed.count();
  load.written_bytes_per_second = static_cast<double>(written_bytes_.exchange(0)) / elapsed.count();
  load.backlog = {.write_buffer_bytes = write_buffer_bytes_,
                  .level0_files = catalog_->level0_files(),
                  .debt_bytes = catalog_->debt_bytes(),
                  .table_bytes = catalog_->table_bytes()};
  if (!env_.GetFreeSpace(dir_, &load.free_bytes).ok()) load.free_bytes = 0;
  pause_ = CompactionPause(load);
  return pause_;
}

std::unique_ptr<rocksdb::CompactionFilter> CompactionPacer::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& /*context*/) {
  return std::make_unique<PausingFilter>(*this);
}

}  // namespace etalon::store
