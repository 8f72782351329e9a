// The log and the store generations in one replica's data directory.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "common/status.h"
#include "engine/log/log.h"
#include "engine/store/store_set.h"
#include "env/env.h"
#include "storage/node/base/options.h"
#include "storage/node/base/stats.h"

namespace etalon::storage {

inline constexpr char kLogDir[] = "log";
inline constexpr char kStoreDir[] = "store";
inline constexpr char kIncomingDir[] = "incoming";  // Snapshots that are being received.
// The request that bootstrapped this replica, and the store generation that was made from it.
inline constexpr char kFormFile[] = "FORM";
inline constexpr char kFormGeneration[] = "g-form";

// The name of a generation that was rebuilt as of the entry `index`.
std::string RebuiltGeneration(LogIndex index, std::uint64_t nonce);

class ReplicaFiles {
 public:
  // The owner of the Shard that runs on these files. Bootstrap and ForcedRecovery stop the shard
  // while they rewrite the files.
  class User {
   public:
    virtual ~User() = default;
    virtual void StopShard() = 0;
    // Reopens the files and starts a shard on them.
    virtual Status StartShard() = 0;
    // The replica cannot continue, and the process must exit.
    virtual void Fatal(const Status& status) = 0;
  };

  // All arguments must outlive the instance.
  ReplicaFiles(Env& env, const NodeOptions& options, store::StoreFactory& factory, Stats& stats)
      : env_(env), options_(options), factory_(factory), stats_(stats) {}

  // Both read the disk synchronously, and invalidate references to what they reopen. They
  // skip damage in the part of the log that the store has applied.
  Status Open();
  Status ReopenLog();
  // The log submits no more jobs to the disk, and must be reopened before its next use.
  void CloseLog() { log_.reset(); }

  // Only after a successful Open.
  log::SegmentedLog& log() const { return *log_; }
  store::StoreSet& stores() const { return *stores_; }
  // Ok, or the damage that has kept the current generation from opening. Open succeeds despite it.
  Status store_damage() const { return stores_->Current() == nullptr ? store_damage_ : OkStatus(); }

 private:
  Status OpenLog();
  Status CheckSkippedLog() const;
  Status OpenStores();

  Env& env_;
  const NodeOptions& options_;
  store::StoreFactory& factory_;
  Stats& stats_;
  std::unique_ptr<store::StoreSet> stores_;
  std::unique_ptr<log::SegmentedLog> log_;
  Status store_damage_;
};

}  // namespace etalon::storage
