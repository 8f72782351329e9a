#include "env/sim/disk.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/crc32c.h"

namespace etalon::sim {

namespace {

std::string Parent(const std::string& path) { return std::string(ParentOf(path)); }

Status Full(const std::string& path) {
  return ResourceExhausted("no space for " + path + "; free some or enlarge the disk",
                           Reason::kDiskFull);
}

Status Poisoned() {
  return DataLoss("a sync failed earlier: what is on the disk is unknown", Reason::kNone);
}

}  // namespace

void SimDisk::Submit(DiskJob job, Done done) {
  jobs_.push_back({std::move(job), std::move(done)});
  if (jobs_.size() == 1) ScheduleStep();
}

// The latency is divided at random, so the node can change both before and after the job runs.
void SimDisk::Run(ReadPriority priority, Task job, Task done) {
  const Duration delay = priority == ReadPriority::kLow ? low_priority_delay_ : Duration::zero();
  const Duration latency = delay + random_.Between(read_min_, read_max_);
  const SteadyTime start = events_.now() + random_.Between(Duration::zero(), latency);
  events_.Schedule(start, owner_, EventKind::kDisk, [this, job = std::move(job)]() mutable {
    in_read_job_ = true;
    job();
    in_read_job_ = false;
  });
  events_.Schedule(events_.now() + latency, owner_, EventKind::kDisk, std::move(done));
}

void SimDisk::ScheduleStep() {
  const Duration latency = random_.Between(latency_min_, latency_max_);
  events_.Schedule(events_.now() + latency, owner_, EventKind::kDisk, [this] { Step(); });
}

void SimDisk::Step() {
  Job& job = jobs_.front();
  Status status = poisoned_ ? Poisoned() : OkStatus();
  if (status.ok() && job.next < job.ops.size()) {
    status = Execute(job.ops[job.next++]);
    ++ops_;
  }
  if (status.ok() && job.next < job.ops.size()) return ScheduleStep();
  Done done = std::move(job.done);
  jobs_.pop_front();
  if (!jobs_.empty()) ScheduleStep();
  if (done) done(std::move(status));
}

Status SimDisk::Execute(DiskOp& op) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(op.path));
  ETALON_RETURN_IF_ERROR(CheckDiskPath(op.path2));
  events_.Mix(static_cast<std::uint64_t>(op.kind) << 32 | Crc32c(op.path));
  events_.Mix(op.offset ^ op.size ^ Crc32c(op.bytes));
  switch (op.kind) {
    case DiskOp::Kind::kWrite:
      return Write(op);
    case DiskOp::Kind::kAllocate:
      return Allocate(op);
    case DiskOp::Kind::kTruncate: {
      ETALON_ASSIGN_OR_RETURN(const auto file, OpenFile(op.path, false));
      const std::uint64_t size = file->content().size();
      if (op.size > size && used() + op.size - size > capacity_) return Full(op.path);
      file->Resize(op.size);
      return OkStatus();
    }
    case DiskOp::Kind::kSync: {
      ETALON_ASSIGN_OR_RETURN(const auto file, OpenFile(op.path, false));
      if (fail_sync_ != 0 && --fail_sync_ == 0) {
        poisoned_ = true;
        file->FailSync();
        return Poisoned();
      }
      file->Sync();
      return OkStatus();
    }
    case DiskOp::Kind::kRename:
      return Rename(op);
    case DiskOp::Kind::kRemove: {
      const auto it = platter_.names().find(op.path);
      if (it == platter_.names().end()) return OkStatus();
      if (!it->second) return InvalidArgument(op.path + " is a directory");
      platter_.Unlink(op.path);
      return OkStatus();
    }
    case DiskOp::Kind::kMakeDir:
      return MakeDir(op.path);
    case DiskOp::Kind::kRemoveTree:
      if (op.path.empty()) return InvalidArgument("the root itself is not removed");
      RemoveTree(op.path);
      return OkStatus();
    case DiskOp::Kind::kSyncDir:
      if (!platter_.IsDir(op.path)) return NotFound("no directory " + op.path);
      platter_.SyncDir(op.path);
      return OkStatus();
  }
  return Internal("an unknown disk operation");
}

Status SimDisk::Write(DiskOp& op) {
  ETALON_ASSIGN_OR_RETURN(const auto file, OpenFile(op.path, true));
  bool full = false;
  if (capacity_ != kAmple) {
    const std::uint64_t reach = file->content().size() + capacity_ - std::min(capacity_, used());
    const std::uint64_t fits = reach - std::min(reach, op.offset);
    full = fits < op.bytes.size();
    if (full) op.bytes.resize(fits);
  }
  if (!op.bytes.empty()) file->Write(op.offset, std::move(op.bytes));
  return full ? Full(op.path) : OkStatus();
}

Status SimDisk::Allocate(const DiskOp& op) {
  ETALON_ASSIGN_OR_RETURN(const auto file, OpenFile(op.path, true));
  const std::uint64_t size = file->content().size();
  if (op.size <= size) return OkStatus();
  if (used() + op.size - size > capacity_) return Full(op.path);
  file->Reserve(op.size);
  return OkStatus();
}

Status SimDisk::MakeDir(const std::string& path) {
  if (platter_.IsDir(path)) return OkStatus();
  if (platter_.names().contains(path)) return InvalidArgument(path + " is a file");
  ETALON_RETURN_IF_ERROR(MakeDir(Parent(path)));
  platter_.Link(path, nullptr);
  return OkStatus();
}

Status SimDisk::Rename(const DiskOp& op) {
  if (!platter_.names().contains(op.path)) return NotFound("no " + op.path + " to rename");
  if (!platter_.IsDir(Parent(op.path2))) return NotFound("no directory for " + op.path2);
  for (const auto& [path, file] : platter_.names()) {
    if (Platter::IsBelow(path, op.path2))
      return InvalidArgument(op.path2 + " is a directory with files");
  }
  platter_.Rename(op.path, op.path2);
  return OkStatus();
}

void SimDisk::RemoveTree(const std::string& path) {
  std::vector<std::string> gone;
  for (const auto& [name, file] : platter_.names()) {
    if (name == path || Platter::IsBelow(name, path)) gone.push_back(name);
  }
  for (auto it = gone.rbegin(); it != gone.rend(); ++it) platter_.Unlink(*it, Parent(path));
}

Result<Platter::FileRef> SimDisk::OpenFile(const std::string& path, bool make) {
  const auto it = platter_.names().find(path);
  if (it != platter_.names().end()) {
    if (!it->second) return InvalidArgument(path + " is a directory");
    return it->second;
  }
  if (!make) return NotFound("no file " + path);
  if (path.empty() || !platter_.IsDir(Parent(path))) return NotFound("no directory for " + path);
  auto file = std::make_shared<Platter::File>();
  platter_.Link(path, file);
  return file;
}

Result<std::vector<std::string>> SimDisk::List(std::string_view dir) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(dir));
  if (!platter_.IsDir(dir)) return NotFound("no directory " + std::string(dir));
  std::vector<std::string> out;
  for (const auto& [path, file] : platter_.names()) {
    if (ParentOf(path) != dir) continue;
    out.push_back(path.substr(dir.empty() ? 0 : dir.size() + 1) + (file ? "" : "/"));
  }
  std::sort(out.begin(), out.end());
  return out;
}

Result<std::string> SimDisk::Read(std::string_view path, std::uint64_t offset, std::uint64_t size) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(path));
  ETALON_ASSIGN_OR_RETURN(const auto file, OpenFile(std::string(path), false));
  if (offset >= file->content().size()) return std::string();
  return file->content().substr(offset, size);
}

Result<std::uint64_t> SimDisk::Size(std::string_view path) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(path));
  ETALON_ASSIGN_OR_RETURN(const auto file, OpenFile(std::string(path), false));
  return file->content().size();
}

Result<std::uint64_t> SimDisk::FreeBytes() { return capacity_ - std::min(capacity_, used()); }

std::uint64_t SimDisk::used() const {
  std::uint64_t sum = 0;
  for (const auto& [path, file] : platter_.names()) sum += file ? file->content().size() : 0;
  return sum;
}

void SimDisk::FlipBit(const std::string& path, std::uint64_t offset, unsigned bit) {
  OpenFile(path, false).value()->FlipBit(offset, bit);
}

std::uint64_t SimDisk::DurableSize(const std::string& path) {
  const auto file = OpenFile(path, false).value();
  return std::min<std::uint64_t>(file->durable_size(), file->content().size());
}

void SimDisk::Poke(const std::string& path, std::string content) {
  ETALON_CHECK(platter_.IsDir(Parent(path)), "no directory for the file");
  platter_.Place(path, std::make_shared<Platter::File>(std::move(content)));
}

void SimDisk::Erase(const std::string& path) { platter_.Erase(path); }

void SimDisk::Wipe() {
  platter_.Wipe();
  jobs_.clear();
}

Platter::Names SimDisk::Snapshot() const {
  Platter::Names snapshot = platter_.names();
  for (auto& [path, file] : snapshot) {
    if (file) file = std::make_shared<Platter::File>(file->content());
  }
  return snapshot;
}

void SimDisk::Restore(const Platter::Names& snapshot) {
  Wipe();
  for (const auto& [path, file] : snapshot) {
    platter_.Place(path, file ? std::make_shared<Platter::File>(*file) : nullptr);
  }
}

std::vector<std::string> SimDisk::Files() const {
  std::vector<std::string> out;
  for (const auto& [path, file] : platter_.names()) {
    if (file) out.push_back(path);
  }
  return out;
}

void SimDisk::DropJobs() {
  jobs_.clear();
  poisoned_ = false;
}

void SimDisk::LosePower() { platter_.LosePower(random_); }

}  // namespace etalon::sim
