// The receiving end of a file snapshot. It downloads the files, opens them as the fresh generation,
// and tells the leader which state they hold. Raft then installs that state. Core executor only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/store/tree_remover.h"
#include "env/task_scope.h"
#include "storage/node/snapshots/file_download.h"
#include "storage/node/snapshots/snapshot_context.h"

namespace etalon::storage {

class SnapshotImporter {
 public:
  // Reads the disk synchronously to find what an earlier run has downloaded.
  explicit SnapshotImporter(const SnapshotContext& context);

  // Handles inquiries, manifests, data and discards. Not while a snapshot is being installed.
  void OnMessage(MemberId from, bool from_leader, v1::FileSnapshotMessage message);
  // `caught_up`: this replica has recently applied everything that was committed.
  void OnTick(bool caught_up);

  // Whether the fresh generation is the complete copy with this name.
  bool IsReady(const std::string& name) const {
    return name == name_ && report_.state() == v1::FileReport::READY;
  }
  // The free space that a blocked copy needs. It is 0 once another begins or none is needed.
  std::uint64_t needed_bytes() const { return needed_bytes_; }
  // A snapshot of any kind was installed, and the fresh generation now belongs to the caller.
  void OnInstalled();
  // Removes the copy, and the partial ones of earlier runs.
  void Discard();

 private:
  void SendReport();
  void SendRelease(MemberId to, const std::string& name);
  void OnManifest(MemberId from, const std::string& name, const v1::FileManifest& manifest);
  void OnDownloaded();
  void OnOpened(const Result<store::Store*>& fresh);
  void OnHeader(const Result<v1::StateHeader>& header);
  void OnNoSpace(std::uint64_t bytes);
  void OnUnusable(const Status& status);
  void Reset();
  void RemoveDownloadsExcept(const std::string& name);

  const SnapshotContext context_;
  store::TreeRemover remover_;
  std::vector<std::string> downloads_;  // The names of the copies that are on the disk.

  std::string name_;  // Of the current copy, or empty.
  MemberId source_;
  std::unique_ptr<FileDownload> download_;
  v1::FileReport report_;

  MemberId leader_;  // The last one that inquired.
  SteadyTime inquired_at_;
  std::uint64_t needed_bytes_ = 0;  // These two are for NO_SPACE.
  SteadyTime retry_at_;
  TaskScope copy_tasks_;  // The completions of the current copy.
};

}  // namespace etalon::storage
