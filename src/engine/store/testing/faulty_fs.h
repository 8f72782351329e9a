// A file system under RocksDB that fills up or fails reads on demand and that loses at a crash what
// was not synced.
#pragma once

#include <rocksdb/file_system.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "common/random.h"

namespace etalon::store {

// Files live on the real one; only what is not durable yet is remembered here.
class FaultyFs final : public rocksdb::FileSystemWrapper {
 public:
  FaultyFs() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "FaultyFs"; }

  // While set, nothing can be appended to any file beyond the space that it has reserved.
  void SetFull(bool full) { room_ = full ? 0 : kUnlimited; }
  // The disk is full once this many more bytes have been appended.
  void SetRoom(std::int64_t bytes) { room_ = bytes; }
  // As on a real volume, deleted files give their space back from now on. GetFreeSpace reports
  // `overstated` bytes too many.
  void SetVolume(std::int64_t room, std::int64_t overstated = 0);
  bool full() const { return room_ <= 0; }
  // How many appends have found the disk full.
  int rejected_appends() const { return rejected_appends_; }
  // The least space that was left since the previous call or SetVolume.
  std::int64_t TakeLeastRoom() { return least_room_.exchange(room_); }
  // After `skip` successes, syncs of files whose path contains `part` find no space. An empty
  // `part` ends the fault.
  void FailSyncs(std::string part, int skip);
  bool SyncFails(const std::string& path);
  // While set, whoever appends to any file, or compactions only, wait.
  enum class Stuck : unsigned char { kNobody, kCompactions, kAll };
  void SetStuck(Stuck stuck);
  void WaitWhileStuck(bool compaction);

  // The next `times` reads that include this byte of this file fail with EIO. Replaces the
  // previous fault.
  void FailReads(std::string path, std::uint64_t offset, int times);
  rocksdb::IOStatus CheckRead(const std::string& path, std::uint64_t offset, std::size_t size);

  // How often the calling thread has opened, read or prefetched a table.
  static std::uint64_t TableAccesses();

  // Cuts every file at a random length not below what was synced, and removes new files whose
  // directory was not synced, or not. No file is open.
  void LoseUnsynced(Random& random);

  void Appended(const std::string& path, std::uint64_t bytes);
  void RejectedAppend() { ++rejected_appends_; }
  void Truncated(const std::string& path, std::uint64_t size);
  void Synced(const std::string& path);
  void DirectorySynced(const std::string& dir);

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* result,
                                 rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus GetFreeSpace(const std::string& /*path*/, const rocksdb::IOOptions& /*options*/,
                                 std::uint64_t* free, rocksdb::IODebugContext* /*debug*/) override {
    *free = static_cast<std::uint64_t>(std::max<std::int64_t>(room_, 0) + overstated_);
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  static constexpr std::int64_t kUnlimited = INT64_MAX;

  struct File {
    std::uint64_t size = 0;
    std::uint64_t synced = 0;
    bool named = false;  // the directory was synced since it was made
  };

  struct ReadFault {
    std::string path;
    std::uint64_t offset = 0;
    int times = 0;
  };

  std::atomic<std::int64_t> room_ = kUnlimited;
  std::atomic<std::int64_t> least_room_ = kUnlimited;
  std::atomic<int> rejected_appends_ = 0;
  std::atomic<std::int64_t> overstated_ = 0;
  std::atomic<bool> deletions_free_space_ = false;
  std::mutex mutex_;
  Stuck stuck_ = Stuck::kNobody;
  std::condition_variable unstuck_;
  std::map<std::string, File> files_;
  ReadFault read_fault_;
  std::string failing_syncs_;
  int good_syncs_left_ = 0;
};

}  // namespace etalon::store
