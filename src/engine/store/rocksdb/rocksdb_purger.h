// Removes deleted and overwritten records of a key range from a database's files
// (docs/internals/store.md, "Purging").
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "common/unique_function.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"
#include "engine/store/rocksdb/rocksdb_low_space.h"

namespace etalon::store {

// Thread-safe, except for Step.
class Purger {
 public:
  using Done = UniqueFunction<void(const rocksdb::Status&)>;
  static constexpr std::size_t kMaxRequests = 256;

  // The references outlive it.
  Purger(rocksdb::DB& db, TableCatalog& catalog, LowSpaceCompactor& low_space)
      : db_(db), catalog_(catalog), low_space_(low_space) {}

  // Purges [begin, end) of what the database has deleted so far. An empty `end` means no end.
  // `done` is called from Step, or from within with Busy if there are too many requests.
  void Add(std::string begin, std::string end, Done done);
  bool busy() const;
  // What the oldest purge is doing or waiting for. Empty if there is none.
  std::string activity() const;

  // Advances each purge by at most one compaction, and waits for those. Only for the reclaimer's
  // thread, since a table that the reclaimer removes must not be compacted meanwhile.
  void Step();

 private:
  enum class Stage : std::uint8_t { kWaiting, kCompacting, kNewManifest, kRemoving, kDone };
  struct Job {
    std::string begin;
    std::string end;
    std::vector<Done> callers;
    std::uint64_t sequence = 0;  // It covers the deletions up to this one.
    Stage stage = Stage::kWaiting;
    std::string cursor;    // The keys before it are compacted.
    std::string manifest;  // The current one when the compactions ended.
    std::uint64_t manifest_steps = 0;
    std::set<std::string> old_files;  // What must still leave the directory.
  };

  // Moves the requests whose range has no running job to `running_`.
  void Admit();
  rocksdb::Status Advance(Job& job);
  rocksdb::Status CompactNextPart(Job& job);
  rocksdb::Status ReplaceManifest(Job& job);
  rocksdb::Status AwaitOldFiles(Job& job);
  rocksdb::Status ReadManifestName(std::string* name) const;
  // The tables and manifests in the directory that the database no longer or not yet consists of.
  rocksdb::Status ListUnusedFiles(std::set<std::string>* names) const;
  void Report(const Job& job, std::string activity);

  rocksdb::DB& db_;
  TableCatalog& catalog_;
  LowSpaceCompactor& low_space_;
  std::list<Job> running_;  // Only Step uses it.

  mutable std::mutex mutex_;  // Guards everything below.
  std::list<Job> queued_;     // One for each range.
  std::size_t requests_ = 0;  // Not answered yet.
  std::string activity_;
};

}  // namespace etalon::store
