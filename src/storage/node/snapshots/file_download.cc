#include "storage/node/snapshots/file_download.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "common/crc32c.h"

namespace etalon::storage {
namespace {

// Files are copied in few large chunks, each of which is this many chunks of a record stream.
constexpr std::size_t kFileChunkFactor = 4;
constexpr std::size_t kFileChunksRequested = kFileChunksInFlight / 2;
// Chunks that are requested or wait for the disk.
constexpr std::size_t kFileChunksBuffered = 2 * kFileChunksRequested;
// A sync of the log waits behind a sync of at most this much.
constexpr std::uint64_t kDownloadSyncBytes = 16U << 20U;
constexpr Duration kLongestWaitForSource = std::chrono::minutes(10);

Downloader::Options FileDownloadOptions(const SnapshotContext& context) {
  const consensus::SnapshotStreamOptions& stream = context.stream();
  return {.part_bytes =
              std::min<std::uint64_t>(kFileChunkFactor * stream.chunk_bytes, kMaxFileChunkBytes),
          .sync_bytes = kDownloadSyncBytes,
          .first_retry =
              std::min(stream.pull_every * static_cast<int>(kFileChunkFactor), stream.give_up / 2),
          .longest_retry = stream.give_up / 2,
          // Copying files bypasses the store's checksums. Unchecked, a bad block would reach every
          // replica.
          .check = context.options.check_store_file,
          .check_priority = ReadPriority::kBackground};
}

}  // namespace

bool FileDownload::IsValid(const v1::FileManifest& manifest) {
  return !manifest.files().empty() &&
         std::all_of(manifest.files().begin(), manifest.files().end(), [](const auto& file) {
           return !file.name().empty() && file.name().find('/') == std::string::npos &&
                  CheckDiskPath(file.name()).ok();
         });
}

FileDownload::FileDownload(const SnapshotContext& context, MemberId source, std::string name,
                           v1::FileManifest manifest, std::string dir, Outcome outcome)
    : context_(context),
      source_(source),
      name_(std::move(name)),
      manifest_(std::move(manifest)),
      dir_(std::move(dir)),
      outcome_(std::move(outcome)),
      heard_at_(context.Now()),
      downloader_(context.env, context.env.disk, FileDownloadOptions(context),
                  {.request = std::bind_front(&FileDownload::Request, this),
                   .written = [this] { RequestMore(); },
                   .damaged = outcome_.corrupt,
                   .done = [this](const Status& status) { OnDone(status); }}) {
  for (const auto& file : manifest_.files()) total_bytes_ += file.size();
  Disk& disk = context_.env.disk;
  downloader_.Submit({DiskOp::RemoveTree(dir_ + "/partial"), DiskOp::MakeDir(dir_ + "/partial"),
                      DiskOp::MakeDir(CompleteDir()), DiskOp::SyncDir(dir_),
                      DiskOp::SyncDir(std::string(ParentOf(dir_))), DiskOp::SyncDir("")},
                     [this, &disk] {
                       auto present = std::make_shared<std::set<std::string>>();
                       disk.readers().Run(
                           ReadPriority::kBackground,
                           [&disk, dir = CompleteDir(), present] {
                             const auto names = disk.List(dir);
                             if (names.ok()) present->insert(names->begin(), names->end());
                           },
                           tasks_.Bind([this, present] { Begin(*present); }));
                     });
}

std::uint64_t FileDownload::SpaceFor(std::uint64_t bytes) const {
  return SpaceForSnapshot(context_.options, bytes, total_bytes_);
}

void FileDownload::Begin(const std::set<std::string>& present) {
  std::uint64_t bytes = 0;
  for (int number = 0; number < manifest_.files_size(); ++number) {
    const v1::FileManifest::File& file = manifest_.files(number);
    if (present.contains(file.name())) continue;
    downloader_.Add(number, {.partial_path = dir_ + "/partial/" + file.name(),
                             .path = CompleteDir() + '/' + file.name(),
                             .size = file.size()});
    bytes += file.size();
  }
  const Result<std::uint64_t> free = context_.env.disk.FreeBytes();
  if (free.ok() && *free < SpaceFor(bytes)) {
    return std::exchange(outcome_.no_space, nullptr)(SpaceFor(total_bytes_));
  }
  context_.env.log.Info("snapshot_copying",
                        {{"name", name_}, {"bytes", total_bytes_}, {"bytes_left", bytes}});
  if (!downloader_.receiving()) return OnDone(OkStatus());
  RequestMore();
}

void FileDownload::RequestMore() {
  if (!downloader_.waiting()) OnSourceResponsive();
  downloader_.RequestMore(kFileChunksRequested, kFileChunksBuffered);
}

void FileDownload::Request(std::uint32_t file, std::uint64_t offset, std::uint32_t size) {
  v1::FileSnapshotMessage message;
  message.mutable_read()->set_file(file);
  message.mutable_read()->set_offset(offset);
  message.mutable_read()->set_size(size);
  context_.Send(source_, name_, std::move(message));
}

void FileDownload::OnData(v1::FileData data) {
  // A chunk with a wrong checksum is ignored, and is requested again after the timeout.
  if (Crc32c(data.data()) != data.crc()) return;
  const auto& range = data.range();
  if (!downloader_.OnPart(range.file(), range.offset(), std::move(*data.mutable_data()))) return;
  OnSourceResponsive();
  RequestMore();
}

void FileDownload::OnDone(const Status& status) {
  if (status.ok()) return std::exchange(outcome_.complete, nullptr)();
  if (status.reason() != Reason::kDiskFull) return std::exchange(outcome_.failed, nullptr)(status);
  std::exchange(outcome_.no_space, nullptr)(SpaceFor(total_bytes_));
}

void FileDownload::OnTick() {
  // The retry delay does not grow while the download waits only for the disk.
  if (downloader_.waiting()) downloader_.OnTick();
}

void FileDownload::OnSourceResponsive() {
  const SteadyTime now = context_.Now();
  const Duration gap = now - std::exchange(heard_at_, now);
  // A longer gap was an outage, which a new copy would not repeat.
  if (gap < context_.stream().give_up) invested_ += gap;
}

bool FileDownload::Stalled() const {
  const Duration patience =
      std::max(context_.stream().give_up, std::min(invested_, kLongestWaitForSource));
  return downloader_.waiting() && context_.Now() - heard_at_ >= patience;
}

}  // namespace etalon::storage
