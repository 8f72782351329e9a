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
    if (bytes_ >= kCompactionSliceBytes) pacer_.Pause(std::exchange(bytes_, 0));
    return false;
  }

 private:
  CompactionPacer& pacer_;
  mutable std::uint64_t bytes_ = 0;
};

}  // namespace

CompactionPacer::CompactionPacer(rocksdb::Env& env, std::string dir,
                                 std::shared_ptr<const TableCatalog> catalog,
                                 std::uint64_t write_buffer_bytes,
                                 std::function<void(std::uint64_t)> pause)
    : env_(env),
      dir_(std::move(dir)),
      catalog_(std::move(catalog)),
      write_buffer_bytes_(write_buffer_bytes),
      pause_(std::move(pause)) {}

void CompactionPacer::Pause(std::uint64_t bytes) {
  if (Yields()) pause_(bytes);
}

bool CompactionPacer::Yields() {
  const std::lock_guard lock(mutex_);
  const SteadyTime now = Now();
  if (now - decided_at_ < kPaceInterval) return yields_;
  const std::chrono::duration<double> elapsed = now - std::exchange(decided_at_, now);
  StoreLoad load;
  load.written_bytes_per_second = static_cast<double>(written_bytes_.exchange(0)) / elapsed.count();
  load.backlog = {.write_buffer_bytes = write_buffer_bytes_,
                  .level0_files = catalog_->level0_files(),
                  .debt_bytes = catalog_->debt_bytes(),
                  .table_bytes = catalog_->table_bytes()};
  if (!env_.GetFreeSpace(dir_, &load.free_bytes).ok()) load.free_bytes = 0;
  yields_ = CompactionsYield(load);
  return yields_;
}

std::unique_ptr<rocksdb::CompactionFilter> CompactionPacer::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  // These run on the thread that also frees space, and a user may be waiting for a purge.
  if (context.is_manual_compaction) return nullptr;
  return std::make_unique<PausingFilter>(*this);
}

}  // namespace etalon::store
