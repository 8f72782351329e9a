#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

struct Verification {
  static constexpr std::size_t kMaxProblems = 100;

  std::uint64_t files = 0;
  std::uint64_t damaged_files = 0;
  std::vector<std::string> problems = {};  // The first ones. Each names a file and its fault.
};

// Reads every file back, and checks its checksum and that its records belong to its buckets. It
// records the outcome in the location, or warns that it cannot. DATA_LOSS only if no index can be
// read; other damage is in the result.
Result<Verification> VerifyBackup(ObjectStore& store, Runtime& runtime, const Manifest& manifest);

// The same for only the files that this backup has uploaded. It records only damage.
Result<Verification> VerifyUploads(ObjectStore& store, Runtime& runtime, const Manifest& manifest);

}  // namespace etalon::backup
