#include "engine/store/rocksdb/rocksdb_frontiers.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/store/compaction/table_list.h"
#include "engine/store/rocksdb/rocksdb_database.h"

namespace etalon::store {
namespace {

constexpr std::size_t kMaxFrontiers = 8;

class FrontierPartitioner final : public rocksdb::SstPartitioner {
 public:
  explicit FrontierPartitioner(std::vector<std::string> cuts) : cuts_(std::move(cuts)) {
    std::sort(cuts_.begin(), cuts_.end());
  }

  const char* Name() const override { return "EtalonFrontiers"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    return Separates(*request.prev_user_key, *request.current_user_key) ? rocksdb::kRequired
                                                                        : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice& smallest, const rocksdb::Slice& largest) override {
    return !Separates(smallest, largest);
  }

 private:
  bool Separates(const rocksdb::Slice& lower, const rocksdb::Slice& higher) const {
    const auto cut = std::upper_bound(cuts_.begin(), cuts_.end(), ToView(lower));
    return cut != cuts_.end() && *cut <= ToView(higher);
  }

  std::vector<std::string> cuts_;
};

}  // namespace

void Frontiers::Add(std::string key) {
  const std::lock_guard lock(mutex_);
  keys_.push_back(std::move(key));
  if (keys_.size() > kMaxFrontiers) keys_.pop_front();
}

void Frontiers::SetCuts(std::vector<std::string> cuts) {
  const std::lock_guard lock(mutex_);
  cuts_ = std::move(cuts);
}

std::unique_ptr<rocksdb::SstPartitioner> Frontiers::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& context) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> cuts = cuts_;
  if (context.output_level == kDeepestLevel) cuts.insert(cuts.end(), keys_.begin(), keys_.end());
  if (cuts.empty()) return nullptr;
  return std::make_unique<FrontierPartitioner>(std::move(cuts));
}

}  // namespace etalon::store
