// The file by which a replica remembers that it has diverged from its shard.
#pragma once

#include <algorithm>
#include <string>

#include "common/ids.h"
#include "env/disk.h"

namespace etalon::storage {

inline constexpr const char* kDivergedPrefix = "diverged.";

// A forced recovery changes the name, so the file never has to be removed.
inline std::string DivergedMarker(Term recovered_term) {
  return kDivergedPrefix + std::to_string(recovered_term.value());
}

// For a replica without its state: false if it has never diverged.
inline bool MayHaveDiverged(Disk& disk) {
  const auto names = disk.List("");
  return !names.ok() || std::any_of(names->begin(), names->end(), [](const std::string& name) {
    return name.starts_with(kDivergedPrefix);
  });
}

}  // namespace etalon::storage
