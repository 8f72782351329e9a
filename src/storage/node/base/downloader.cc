#include "storage/node/base/downloader.h"

#include <algorithm>
#include <memory>

#include "common/crc32c.h"

namespace etalon::storage {

void Downloader::Submit(DiskJob job, std::function<void()> then) {
  disk_.Submit(std::move(job), tasks_.Bind([this, then = std::move(then)](const Status& status) {
    if (!status.ok()) return End(callbacks_.done, status);
    then();
  }));
}

void Downloader::Add(std::uint32_t number, File file) { files_[number].file = std::move(file); }

void Downloader::RequestMore(std::size_t requested, std::size_t buffered) {
  while (RequestOne(requested, buffered)) {
  }
}

bool Downloader::RequestOne(std::size_t requested, std::size_t buffered) {
  if (parts_.size() >= requested || parts_.size() + writing_ >= buffered) return false;
  const auto file = files_.lower_bound(next_.first);
  if (file == files_.end()) return false;
  const std::uint32_t number = file->first;
  const std::uint64_t offset = next_.second;
  const std::uint64_t left = file->second.file.size - offset;
  const auto size = static_cast<std::uint32_t>(std::min(left, options_.part_bytes));
  if (!waiting() || options_.requests_postpone_retry) RestartRetryTimer();
  parts_[{number, offset}].size = size;
  next_ = size == left ? PartId(number + 1, 0) : PartId(number, offset + size);
  callbacks_.request(number, offset, size);
  return true;
}

bool Downloader::OnPart(std::uint32_t file, std::uint64_t offset, std::string data) {
  auto part = parts_.find({file, offset});
  if (part == parts_.end() || part->second.size != data.size()) return false;
  part->second.data = std::move(data);
  retry_after_ = options_.first_retry;
  RestartRetryTimer();
  if (files_.at(file).file.crc) {
    part = parts_.lower_bound({file, 0});
    while (part != parts_.end() && part->first.first == file && part->second.data) {
      part = Write(part);
    }
  } else {
    Write(part);
  }
  return true;
}

void Downloader::OnTick() {
  if (env_.clock.Now() < retry_at_) return;
  retry_after_ = std::min(2 * retry_after_, options_.longest_retry);
  if (waiting()) RestartRetryTimer();
  for (const auto& [id, part] : parts_) {
    if (!part.data) callbacks_.request(id.first, id.second, part.size);
  }
}

Downloader::Parts::iterator Downloader::Write(Parts::iterator part) {
  const std::uint32_t number = part->first.first;
  Progress& progress = files_.at(number);
  const File& file = progress.file;
  std::string data = std::move(part->second.data).value_or("");
  if (file.crc) progress.crc = Crc32cExtend(progress.crc, data);
  progress.submitted_bytes += data.size();
  unsynced_bytes_ += data.size();
  const bool last = progress.submitted_bytes == file.size;
  DiskJob job;
  job.push_back(DiskOp::Write(file.partial_path, part->first.second, std::move(data)));
  if (last || unsynced_bytes_ >= options_.sync_bytes) {
    job.push_back(DiskOp::Sync(file.partial_path));
    unsynced_bytes_ = 0;
  }
  ++writing_;
  Submit(std::move(job), [this, number, last] { OnWritten(number, last); });
  return parts_.erase(part);
}

void Downloader::OnWritten(std::uint32_t number, bool last) {
  --writing_;
  if (last) {
    const Progress& progress = files_.at(number);
    if (progress.file.crc && progress.file.crc != progress.crc) {
      return End(callbacks_.damaged, DataLoss("the checksum of the file is wrong"));
    }
    Verify(number);
  }
  if (receiving() || writing_ > 0) callbacks_.written();
}

void Downloader::Verify(std::uint32_t number) {
  auto verdict = std::make_shared<Status>();
  env_.disk.readers().Run(
      options_.check_priority,
      [check = options_.check, path = files_.at(number).file.partial_path, verdict] {
        if (check) *verdict = check(path);
      },
      tasks_.Bind([this, number, verdict] {
        if (!verdict->ok()) return End(callbacks_.damaged, *verdict);
        Publish(number);
      }));
}

void Downloader::Publish(std::uint32_t number) {
  const File& file = files_.at(number).file;
  DiskJob job = {DiskOp::Rename(file.partial_path, file.path)};
  job.push_back(DiskOp::SyncDir(std::string(ParentOf(file.path))));
  Submit(std::move(job), [this, number] {
    files_.erase(number);
    if (files_.empty()) End(callbacks_.done, OkStatus());
  });
}

void Downloader::End(std::function<void(const Status&)>& callback, const Status& status) {
  tasks_.CancelAll();
  files_.clear();
  parts_.clear();
  std::exchange(callback, nullptr)(status);
}

}  // namespace etalon::storage
