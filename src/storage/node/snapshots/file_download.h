// Copies the files of a manifest from another replica into a directory, in bounded memory. It keeps
// the files that an earlier download of the same manifest has completed there. Core executor only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "storage/node/snapshots/snapshot_host.h"

namespace etalon::storage {

class FileDownload {
 public:
  // Exactly one is called, once and from a task of its own. It may destroy the download.
  struct Outcome {
    std::function<void()> complete;                     // All files are durable in CompleteDir().
    std::function<void(std::uint64_t bytes)> no_space;  // It needs this much free space.
    std::function<void(const Status&)> corrupt;         // The sender's file is damaged.
    std::function<void(const Status&)> failed;          // The local disk has failed.
  };

  // Whether all files have plain names, and there is at least one.
  static bool IsValid(const v1::FileManifest& manifest);

  FileDownload(const SnapshotContext& context, MemberId source, std::string name,
               v1::FileManifest manifest, std::string dir, Outcome outcome);

  void OnData(v1::FileData data);
  // Requests the missing chunks again if nothing has arrived for a while.
  void OnTick();

  std::string CompleteDir() const { return dir_ + "/complete"; }
  // True if the source has been silent for as long as it had been sending, but at least for
  // SnapshotStreamOptions::give_up. By then, a copy from another source would have come as far.
  bool Stalled() const;

 private:
  // A position in the manifest and an offset in that file.
  using ChunkId = std::pair<std::uint32_t, std::uint64_t>;

  // Guards a completion: it is dropped once the download has ended, and handles failures.
  template <typename Then>
  auto Step(Then then);
  void Begin(const std::set<std::string>& present);
  void OnSourceResponsive();
  void RequestMore();
  void Request(ChunkId chunk, std::uint32_t size);
  void Verify(std::uint32_t file);
  void OnFileComplete();
  void OnDiskError(const Status& status);
  template <typename Callback, typename... Args>
  void End(Callback& callback, const Args&... args);
  const v1::FileManifest::File& File(std::uint32_t file) const {
    return manifest_.files(static_cast<int>(file));
  }
  std::string PartialPath(std::uint32_t file) const {
    return dir_ + "/partial/" + File(file).name();
  }
  std::uint64_t SpaceFor(std::uint64_t bytes) const;

  const SnapshotContext context_;
  const MemberId source_;
  const std::string name_;
  const v1::FileManifest manifest_;
  const std::string dir_;
  Outcome outcome_;

  std::uint64_t total_bytes_ = 0;
  std::map<std::uint32_t, std::uint64_t> missing_;  // Bytes, for the files that lack any.
  std::size_t incomplete_files_ = 0;
  ChunkId next_;  // All chunks before it were requested.
  std::map<ChunkId, std::uint32_t> requested_;
  std::size_t writing_ = 0;  // Chunks.
  std::uint64_t unsynced_bytes_ = 0;

  SteadyTime heard_at_;
  Duration invested_{};  // The time that the source has spent sending.
  SteadyTime retry_at_;
  Duration retry_after_;
  std::shared_ptr<bool> running_ = std::make_shared<bool>(true);
};

}  // namespace etalon::storage
