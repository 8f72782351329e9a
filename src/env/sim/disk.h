// The disk of a simulated node. It outlives crashes of the node; what was not synced does not
// always.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "common/random.h"
#include "env/disk.h"
#include "env/sim/events.h"
#include "env/sim/platter.h"

namespace etalon::sim {

// What a loss of power does to it: platter.h. Of the job in flight the ops already done count.
class SimDisk final : public Disk, private ReadPool {
 public:
  SimDisk(Events& events, Events::Owner owner, Random random)
      : events_(events), owner_(owner), random_(random) {}

  void Submit(DiskJob job, Done done) override;
  Result<std::vector<std::string>> List(std::string_view dir) override;
  Result<std::string> Read(std::string_view path, std::uint64_t offset,
                           std::uint64_t size) override;
  Result<std::uint64_t> Size(std::string_view path) override;
  Result<std::uint64_t> FreeBytes() override;
  std::uint64_t CapacityBytes() override { return capacity_; }
  // Each job runs after a latency of its own, so jobs overtake each other. A crash drops them.
  ReadPool& readers() override { return *this; }
  // Whether a job of readers() is running, as opposed to a task of the core executor.
  bool in_read_job() const { return in_read_job_; }

  // Faults and conditions; they hold until changed, over crashes too.
  void SetLatency(Duration min, Duration max) { latency_min_ = min, latency_max_ = max; }  // an op
  void SetReadLatency(Duration min, Duration max) { read_min_ = min, read_max_ = max; }    // a job
  // Jobs with a low priority wait this much longer, as on busy cores.
  void SetLowPriorityDelay(Duration delay) { low_priority_delay_ = delay; }
  static constexpr std::uint64_t kAmple = std::uint64_t{1} << 40;
  void SetCapacity(std::uint64_t bytes) { capacity_ = bytes; }  // sum of the sizes of all files
  // The n-th kSync from now fails (1 = the next): the disk is poisoned until the next crash, and
  // what was to become durable does not by a later sync either (Platter::File::FailSync).
  void FailSync(std::uint64_t nth = 1) { fail_sync_ = nth; }
  bool poisoned() const { return poisoned_; }

  // Work on the files as they are, behind the node's back. The file must exist (Poke makes it).
  // FlipBit: of a byte that is durable, DurableSize tells how many there are.
  void FlipBit(const std::string& path, std::uint64_t offset, unsigned bit);
  std::uint64_t DurableSize(const std::string& path);
  void Poke(const std::string& path, std::string content);
  void Erase(const std::string& path);
  // An empty disk in place of this one. The node must be down.
  void Wipe();
  // A copy of the volume at this instant, and its return in place of this one while the node is
  // down.
  Platter::Names Snapshot() const;
  void Restore(const Platter::Names& snapshot);
  std::vector<std::string> Files() const;  // paths, sorted

  std::uint64_t ops() const { return ops_; }                  // done so far
  std::uint64_t torn() const { return platter_.torn(); }      // writes that crashes kept in part
  std::uint64_t undone() const { return platter_.undone(); }  // changes of names, taken back
  std::uint64_t used() const;

  // Used by SimWorld. Power goes after the jobs.
  void DropJobs();
  void LosePower();

 private:
  struct Job {
    DiskJob ops;
    Done done;
    std::size_t next = 0;
  };

  void Run(ReadPriority priority, Task job, Task done) override;
  void ScheduleStep();
  void Step();
  Status Execute(DiskOp& op);
  Status Write(DiskOp& op);
  Status Allocate(const DiskOp& op);
  Status MakeDir(const std::string& path);
  Status Rename(const DiskOp& op);
  void RemoveTree(const std::string& path);
  Result<Platter::FileRef> OpenFile(const std::string& path, bool make);

  Events& events_;
  const Events::Owner owner_;
  Random random_;
  Duration latency_min_ = std::chrono::microseconds(20);
  Duration latency_max_ = std::chrono::microseconds(200);
  Duration read_min_ = std::chrono::microseconds(20);
  Duration read_max_ = std::chrono::microseconds(500);
  Duration low_priority_delay_{};
  bool in_read_job_ = false;
  std::uint64_t capacity_ = kAmple;
  std::uint64_t fail_sync_ = 0;
  bool poisoned_ = false;
  Platter platter_;
  std::deque<Job> jobs_;
  std::uint64_t ops_ = 0;
};

}  // namespace etalon::sim
