#include "engine/store/rocksdb/rocksdb_copy_backfill.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "engine/store/rocksdb/rocksdb_metadata_copy.h"
#include "engine/store/rocksdb/rocksdb_verifier.h"

namespace etalon::store {
namespace {

constexpr int kCopiesPerStep = 16;
constexpr Duration kFirstPauseAfterFailedCopy = std::chrono::seconds(1);
constexpr Duration kLongestPauseAfterFailedCopy = std::chrono::minutes(5);

}  // namespace

// A round tries each missing copy once, so a table that always fails does not hold up the others.
bool CopyBackfill::Step(const std::shared_ptr<const TableList>& tables) {
  const SteadyTime now{Duration(database_.env->NowNanos())};
  if (!enabled_ || now < retry_at_) return false;
  if (missing_.empty() && std::exchange(seen_, tables) != tables) FindMissing(*tables);
  if (missing_.empty()) return false;
  for (int copies = 0; copies < kCopiesPerStep && !missing_.empty(); ++copies) {
    if (!database_.HasSpareSpace()) return false;
    const std::string& name = missing_.back();
    const rocksdb::Status read = RenewMetadataCopy(base_, database_.dir + name);
    // The scrub reports damage when it reaches the table.
    if (HasCopy(name) || read.IsCorruption() || read.IsPathNotFound()) {
      done_.insert(name);
    } else {
      seen_ = nullptr;
    }
    missing_.pop_back();
  }
  if (!missing_.empty()) return true;
  // The free space that a disk reports can be wrong, as with some quotas.
  pause_ = seen_ ? Duration::zero()
                 : std::clamp(2 * pause_, kFirstPauseAfterFailedCopy, kLongestPauseAfterFailedCopy);
  retry_at_ = now + pause_;
  return true;
}

void CopyBackfill::FindMissing(const TableList& tables) {
  std::set<std::string> done;
  missing_.clear();
  for (const TableInfo& table : tables) {
    if (done_.contains(table.name) || HasCopy(table.name)) {
      done.insert(table.name);
    } else {
      missing_.push_back(table.name);
    }
  }
  done_ = std::move(done);
}

// A copy is never synced, so a crash may leave it empty.
bool CopyBackfill::HasCopy(const std::string& name) const {
  std::uint64_t size = 0;
  const std::string copy = MetadataCopyPath(database_.dir + name).value_or("");
  return database_.env->GetFileSize(copy, &size).ok() && size > 0;
}

}  // namespace etalon::store
