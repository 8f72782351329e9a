#include "engine/store/rocksdb/rocksdb_pacer.h"

#include <string>
#include <utility>

namespace etalon::store {
namespace {

// The fixed cost of compacting a record is about that of this many bytes.
constexpr std::uint64_t kRecordCostBytes = 256;

// Each compaction thread has its own.
class PausingFilter final : public rocksdb::CompactionFilter {
 public:
  explicit PausingFilter(CompactionPause pause) : pause_(std::move(pause)) {}

  const char* Name() const override { return "EtalonCompactionPacer"; }
  bool Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* /*new_value*/, bool* /*value_changed*/) const override {
    bytes_ += kRecordCostBytes + key.size() + value.size();
    if (bytes_ >= kCompactionSliceBytes) pause_(std::exchange(bytes_, 0));
    return false;
  }

 private:
  const CompactionPause pause_;
  mutable std::uint64_t bytes_ = 0;
};

class CompactionPacer final : public rocksdb::CompactionFilterFactory {
 public:
  explicit CompactionPacer(CompactionPause pause) : pause_(std::move(pause)) {}

  const char* Name() const override { return "EtalonCompactionPacer"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override {
    // These run on the thread that also frees space, and a user may be waiting for a purge.
    if (context.is_manual_compaction) return nullptr;
    return std::make_unique<PausingFilter>(pause_);
  }

 private:
  const CompactionPause pause_;
};

}  // namespace

std::shared_ptr<rocksdb::CompactionFilterFactory> NewCompactionPacer(CompactionPause pause) {
  return std::make_shared<CompactionPacer>(std::move(pause));
}

}  // namespace etalon::store
