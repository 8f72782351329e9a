// Lets an export of the store outlive a restart of its sender (docs/internals/formats.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "env/disk.h"
#include "etalon/v1/replication.pb.h"

namespace etalon::storage {

// Names an export, which is for one receiver.
struct ExportId {
  std::uint64_t number = 0;
  MemberId receiver;

  // The name of its directory among the store's generations.
  std::string Directory() const;
};

// What an earlier run has left in one directory.
struct SavedExport {
  std::string directory;
  bool complete = false;  // Only then are the other fields set.
  ExportId id;
  v1::FileManifest manifest;
};

// Adds the exported files in `dir` to the manifest. Reads the disk synchronously.
Status ListExportedFiles(Disk& disk, const std::string& dir, v1::FileManifest* manifest);

// Stores the manifest in `dir`, beside the files that it lists.
DiskJob SaveManifest(const std::string& dir, const v1::FileManifest& manifest);

// An export is complete if it has exactly the files of its stored manifest. Reads the disk
// synchronously.
std::vector<SavedExport> FindSavedExports(Disk& disk, const std::string& stores_dir);

}  // namespace etalon::storage
