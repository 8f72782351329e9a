// What the local platform keeps under the data directory:
//
//   collection.json                   the collection's ID, made once or adopted
//   topology-<n>.json settings-<n>.json form-<uid>.json    made once each, never changed
//   doomed-<uid>                      that shard was proven to be empty: its deletion has begun
//   format-<n>                        the collection has data format n, or is being raised to it
//   restored                          the collection starts, or started, from a backup
//   processes/<name>.json             one for each process that should run, or is being stopped
//   storage/<name>/                   the disk of a storage
//   retired/<name>-<uid>-<k>/         disks that were put aside; nothing here is ever deleted
//   logs/<name>.log
//   secrets/<name>/                   see directory_secret_store.h
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "common/ids.h"
#include "common/status.h"
#include "operator/plan/observed.h"
#include "operator/platform/local/child_process.h"
#include "operator/platform/local/ports.h"

namespace etalon::controller {

enum class ProcessKind : std::uint8_t { kStorage, kRouter };

enum class Ending : std::uint8_t {
  kNone,     // it is to run
  kRestart,  // stopped, then started again
  kRemove,   // stopped, then forgotten; its disk stays where it is
  kDiscard,  // stopped, its disk put aside, then forgotten
  kReplace,  // stopped, its disk put aside, then started again
  kEmpty,    // stopped, the files on its disk deleted, then started again
};

struct ProcessRecord {
  std::string name;
  ProcessKind kind = ProcessKind::kStorage;
  std::string shard;  // storages
  ShardUid uid;       // storages
  std::string host = kDefaultHost;
  std::uint16_t port = 0;
  ProcessId process;  // 0: not running
  Ending ending = Ending::kNone;
  std::string version;  // of the program that it was last started with; empty: unknown

  bool operator==(const ProcessRecord&) const = default;
};

// The records, read once and kept in step with the files. Writing is durable when it returns.
class Records {
 public:
  // Makes a collection ID from `seed` when there is none yet.
  static Result<Records> Open(const std::string& dir, std::uint64_t seed);

  CollectionId collection() const { return collection_; }
  bool adopted() const { return adopted_; }
  const Topologies& topologies() const { return topologies_; }
  const SettingsByVersion& settings() const { return settings_; }
  const Forms& forms() const { return forms_; }
  const std::set<ShardUid>& doomed() const { return doomed_; }
  std::uint32_t format() const { return format_; }  // 0: none is recorded
  bool restored() const { return restored_; }
  const std::map<std::string, ProcessRecord>& processes() const { return processes_; }

  Status SetCollection(CollectionId collection, bool adopted);
  Status AddTopology(const v1::Topology& topology);
  Status AddSettings(const v1::Settings& settings);
  Status AddForm(const v1::FormRequest& form);
  Status AddDoomed(ShardUid shard);
  Status AddFormat(std::uint32_t format);
  Status AddRestored();
  Status PutProcess(const ProcessRecord& record);
  // Forgets the process ID of `name`, in memory only.
  void DisownProcess(const std::string& name) { processes_.at(name).process = {}; }
  Status RemoveProcess(const std::string& name);
  // Puts the disk of a storage aside; success when there is none.
  Status PutDiskAside(const ProcessRecord& record);
  // Deletes everything in its directory, which stays because it may be a mount point.
  Status EmptyDisk(const ProcessRecord& record);
  // The numbers of the shards that have a directory in storage/.
  std::set<std::uint32_t> ShardsWithDisks() const;

  std::string DiskPath(const std::string& process) const { return dir_ + "/storage/" + process; }
  std::string LogPath(const std::string& process) const {
    return dir_ + "/logs/" + process + ".log";
  }
  std::string SecretsPath() const { return dir_ + "/secrets"; }
  std::string TopologyPath(std::uint64_t version) const;

 private:
  explicit Records(std::string dir) : dir_(std::move(dir)) {}
  Status Load(std::uint64_t seed);

  std::string dir_;
  CollectionId collection_;
  bool adopted_ = false;
  Topologies topologies_;
  SettingsByVersion settings_;
  Forms forms_;
  std::set<ShardUid> doomed_;
  std::uint32_t format_ = 0;
  bool restored_ = false;
  std::map<std::string, ProcessRecord> processes_;
};

}  // namespace etalon::controller
