#include "storage/node/tables/table_files.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "common/crc32c.h"
#include "engine/bucket/table_chunks.h"

namespace etalon::storage {
namespace {

constexpr std::size_t kMaxTableReads = 64;
// The store has usually verified and ingested a table this long after its entry was appended.
constexpr int kTicksBeforeEviction = 10;

// An error of the operating system proves nothing about the file.
bool IsDamaged(Disk& disk, const v1::TableFile& table) {
  const Result<std::string> bytes = disk.Read(bucket::TablePath(table.id()), 0, table.size());
  return bytes.ok() ? Crc32c(*bytes) != table.crc() : bytes.status().code() == Code::kNotFound;
}

}  // namespace

Status TableFiles::Open(LogIndex last) {
  Disk& disk = context_.env.disk;
  const std::string dir(bucket::kTablesDir);
  const auto names = disk.List(dir);
  if (!names.ok()) return names.status().code() == Code::kNotFound ? OkStatus() : names.status();
  const std::string prefix = dir + '/';
  for (const std::string& name : *names) {
    const std::string path = prefix + name;
    if (name.ends_with(".new")) disk.bulk().Submit({DiskOp::Remove(path)}, [](const Status&) {});
    if (path != bucket::TablePath(FromHex(name))) continue;
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t size, disk.Size(path));
    files_[FromHex(name)] = {size, last};
  }
  // The process may have ended between a rename and its sync. The log's writes come after this job,
  // and fail if it does.
  disk.Submit({DiskOp::SyncDir(dir)}, [](const Status&) {});
  return OkStatus();
}

void TableFiles::Write(transfer::OutgoingTable table, Disk::Done done) {
  const std::string path = bucket::TablePath(table.file.id());
  DiskJob job = ReplaceFile(path, std::move(table.contents));
  job.insert(job.begin(), {DiskOp::MakeDir(std::string(bucket::kTablesDir)), DiskOp::SyncDir("")});
  context_.env.disk.bulk().Submit(
      std::move(job), tasks_.Bind([this, file = std::move(table.file),
                                   done = std::move(done)](const Status& status) mutable {
        if (status.ok()) {
          Add(file);
        } else {
          context_.Discard(file.id());
        }
        done(status);
      }));
}

bool TableFiles::Keep(std::uint64_t id, LogIndex index) {
  const auto file = files_.find(id);
  if (file == files_.end()) return false;
  file->second.named_up_to = std::max(file->second.named_up_to, index);
  file->second.idle_ticks = 0;
  return true;
}

void TableFiles::Collect(const Retention& retention) {
  auto oldest = files_.end();
  std::uint64_t bytes = 0;
  for (auto it = files_.begin(); it != files_.end(); ++it) {
    File& file = it->second;
    file.idle_ticks = std::min(file.idle_ticks + 1, kIdleTicks);
    if (file.idle_ticks < kIdleTicks) continue;
    if (std::min(file.named_up_to, retention.last) > retention.checkpoint) continue;
    bytes += file.size;
    if (oldest == files_.end() || file.named_up_to < oldest->second.named_up_to) oldest = it;
  }
  if (oldest == files_.end()) return;
  const bool needed = std::min(oldest->second.named_up_to, retention.last) > retention.needed_after;
  if (needed && bytes <= retention.budget) return;
  // One file goes at each tick, so that a sync of the log waits for at most one unlink. If this
  // fails, the next start finds the file again.
  context_.env.disk.bulk().Submit({DiskOp::Remove(bucket::TablePath(oldest->first))},
                                  [](const Status&) {});
  files_.erase(oldest);
}

void TableFiles::MarkRarelyRead(std::uint64_t id) {
  if (const auto file = files_.find(id); file != files_.end()) file->second.rarely_read = true;
}

void TableFiles::EvictIdle(bool all) {
  if (!context_.options.format) return;
  for (const auto& [id, file] : files_) {
    if (file.idle_ticks != kTicksBeforeEviction || file.named_up_to == LogIndex()) continue;
    if (!all && !file.rarely_read) continue;
    context_.env.disk.readers().Run(
        ReadPriority::kBackground,
        [format = context_.options.format, path = bucket::TablePath(id)] { format->Evict(path); },
        [] {});
  }
}

void TableFiles::Serve(const NodeName& to, std::uint64_t id, const v1::TableRange& range) {
  if (reads_ == kMaxTableReads) return;
  ++reads_;
  auto response = std::make_shared<std::string>();
  context_.env.disk.readers().Run(
      ReadPriority::kBackground,
      [&disk = context_.env.disk, context = context_, id, range, response] {
        Result<std::string> data = disk.Read(bucket::TablePath(id), range.offset(), range.size());
        v1::TableMessage message;
        if (data.ok() && data->size() == range.size()) {
          message.mutable_part()->set_offset(range.offset());
          message.mutable_part()->set_data(std::move(data).value());
        } else {
          message.set_missing(true);
        }
        *response = context.Encode(id, std::move(message));
      },
      tasks_.Bind([this, to, response] {
        --reads_;
        (void)context_.env.net.Send(to, Lane::kBulk, std::move(*response));
      }));
}

void TableFiles::Verify(const v1::TableFile& table, std::function<void()> damaged) {
  if (std::exchange(verifying_, true)) return;
  auto verdict = std::make_shared<bool>();
  context_.env.disk.readers().Run(
      ReadPriority::kBackground,
      [&disk = context_.env.disk, table, verdict] { *verdict = IsDamaged(disk, table); },
      tasks_.Bind([this, verdict, damaged = std::move(damaged)] {
        verifying_ = false;
        if (*verdict) damaged();
      }));
}

}  // namespace etalon::storage
