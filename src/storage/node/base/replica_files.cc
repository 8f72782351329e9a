#include "storage/node/base/replica_files.h"

#include <charconv>
#include <optional>
#include <string_view>

#include "engine/bucket/meta_codec.h"

namespace etalon::storage {
namespace {

constexpr std::string_view kRebuiltPrefix = "g-rebuilt.";

// Whether the generation was rebuilt after the snapshot was installed. A later snapshot has a
// higher index than the state that it replaces.
bool WasRebuiltAfter(std::string_view generation, const consensus::Snapshot& snapshot) {
  if (!generation.starts_with(kRebuiltPrefix)) return false;
  generation.remove_prefix(kRebuiltPrefix.size());
  std::uint64_t index = 0;
  std::from_chars(generation.data(), generation.data() + generation.size(), index);
  return LogIndex(index) >= snapshot.index;
}

}  // namespace

std::string RebuiltGeneration(LogIndex index, std::uint64_t nonce) {
  return std::string(kRebuiltPrefix) + std::to_string(index.value()) + '.' + ToHex(nonce);
}

Status ReplicaFiles::Open() {
  ETALON_RETURN_IF_ERROR(OpenLog());
  store_damage_ = OpenStores();
  if (!store_damage_.ok() && store_damage_.reason() != Reason::kCorrupt) return store_damage_;
  return CheckSkippedLog();
}

Status ReplicaFiles::OpenStores() {
  const auto& base = log_->recovered().snapshot;
  stores_ = std::make_unique<store::StoreSet>(env_.disk, factory_, kStoreDir);
  // A received snapshot is complete before the log names it, but the pointer to the current
  // generation may be older. Bootstrap writes the log first, so its generation may be incomplete.
  // After a rebuild, the snapshot's generation may be partly removed.
  ETALON_ASSIGN_OR_RETURN(const std::string pointer, stores_->Pointer());
  const bool received = base && base->name != kFormGeneration && !WasRebuiltAfter(pointer, *base);
  // The pointer must not name that generation while a power loss can still undo the log's record.
  if (received) log_->SyncRecovered();
  return stores_->Open(received ? base->name : "");
}

Status ReplicaFiles::ReopenLog() {
  ETALON_RETURN_IF_ERROR(OpenLog());
  return CheckSkippedLog();
}

// Otherwise the replica would forget entries that it has acknowledged.
Status ReplicaFiles::CheckSkippedLog() const {
  const log::Recovered& log = log_->recovered();
  if (log.damage.ok()) return OkStatus();
  if (const store::Store* store = stores_->Current()) {
    const Result<std::optional<std::string>> bytes = store->Get(bucket::HeaderKey());
    v1::StateHeader header;
    if (bytes.ok() && *bytes && header.ParseFromString(**bytes) &&
        log_->TermAt(LogIndex(header.applied_index())) == Term(header.applied_term())) {
      return OkStatus();
    }
  }
  return DataLoss(log.damage.message() + ". The replica must be rebuilt from its peers");
}

Status ReplicaFiles::OpenLog() {
  log_.reset();
  log::SegmentedLog::Options options;
  options.dir = kLogDir;
  options.segment_bytes = options_.log_segment_bytes;
  options.cache_bytes = options_.log_cache_bytes;
  options.skip_damage = true;
  ETALON_ASSIGN_OR_RETURN(log_, log::SegmentedLog::Open(env_.disk, env_.core, env_.clock,
                                                        env_.random.Fork(), env_.log, options));
  log_->SetSyncObserver([this](Duration took) { stats_.fsync_seconds.Add(took); });
  return OkStatus();
}

}  // namespace etalon::storage
