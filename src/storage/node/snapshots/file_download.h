// Copies the files of a manifest from another replica into a directory, in bounded memory. It keeps
// the files that an earlier download of the same manifest has completed there. Core executor only.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "env/task_scope.h"
#include "storage/node/base/downloader.h"
#include "storage/node/snapshots/snapshot_context.h"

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
  void Begin(const std::set<std::string>& present);
  void OnSourceResponsive();
  void RequestMore();
  void Request(std::uint32_t file, std::uint64_t offset, std::uint32_t size);
  void OnDone(const Status& status);
  std::uint64_t SpaceFor(std::uint64_t bytes) const;

  const SnapshotContext context_;
  const MemberId source_;
  const std::string name_;
  const v1::FileManifest manifest_;
  const std::string dir_;
  Outcome outcome_;

  std::uint64_t total_bytes_ = 0;
  SteadyTime heard_at_;
  Duration invested_{};  // The time that the source has spent sending.
  Downloader downloader_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
