#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "env/disk.h"
#include "env/executor.h"
#include "env/posix/fd.h"
#include "env/posix/read_pool.h"

namespace etalon {

// The files below one directory of this machine. A thread of its own, the committer, runs the jobs.
// A failed sync of a file or directory ends it: every later job fails with DATA_LOSS, nothing more
// is written.
class PosixDisk final : public Disk {
 public:
  // `root` is made if its parent exists; its name is durable then, and so are those above it,
  // whoever made them. `core` outlives the disk.
  static Result<std::unique_ptr<PosixDisk>> Open(const std::string& root, Executor& core);
  // Waits for the job that runs; those behind it are dropped, as in a crash.
  ~PosixDisk() override;

  void Submit(DiskJob job, Done done) override;
  Result<std::vector<std::string>> List(std::string_view dir) override;
  Result<std::string> Read(std::string_view path, std::uint64_t offset,
                           std::uint64_t size) override;
  void DropCache(std::string_view path, std::uint64_t offset, std::uint64_t size) override;
  Result<std::uint64_t> Size(std::string_view path) override;
  Result<std::uint64_t> FreeBytes() override;
  std::uint64_t CapacityBytes() override;
  ReadPool& readers() override { return readers_; }
  Disk& bulk() override;

 private:
  struct Job {
    DiskJob ops;
    Done done;
  };
  struct OpenFile {
    std::string path;
    Fd fd;
    // What Allocate has reserved: nothing was written between these offsets since then.
    std::uint64_t written_end = 0;
    std::uint64_t reserved_end = 0;
    std::uint64_t evicted_end = 0;  // The pages before this offset have left the page cache.
  };

  PosixDisk(Fd root, Executor& core);

  // Committer only.
  void Commit();
  Status RunJob(const DiskJob& ops);
  Status RunOp(const DiskOp& op);
  Status Write(const DiskOp& op);
  Status Allocate(const DiskOp& op);
  Status Rename(const DiskOp& op);
  Status Sync(const DiskOp& op);
  static void EvictSynced(OpenFile* file);
  Status MakeDir(const std::string& path);
  Status SyncDir(const std::string& path);
  // From the cache; valid until the next call.
  Result<OpenFile*> OpenForWrite(const std::string& path, bool make);
  // Forgets descriptors of the path and of all below it.
  void Forget(std::string_view path);

  Result<Fd> OpenAt(std::string_view path, int flags) const;

  const Fd root_;
  Executor& core_;
  ThreadReadPool readers_{core_};
  Fd bulk_root_;  // Opened in advance, so that bulk() cannot fail.
  std::unique_ptr<PosixDisk> bulk_;

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Job> jobs_;  // guarded by mutex_
  bool stop_ = false;     // guarded by mutex_

  std::list<OpenFile> open_;  // committer only; most recently used first
  bool poisoned_ = false;     // committer only
  std::thread committer_;     // last: it uses all of the above
};

}  // namespace etalon
