// Notices that the files of a corrupt data directory were repaired or replaced. On Kubernetes the
// kubelet keeps restarting such a storage, but the local platform starts it only after a change.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "common/time.h"

namespace etalon::controller {

class VolumeWatch {
 public:
  // A storage that starts during a copy would open an incomplete directory.
  static constexpr Duration kUnchangedFor = std::chrono::seconds(5);

  // Remembers the files that `dir` has now.
  VolumeWatch(std::string dir, SteadyTime now);

  // Whether the directory has other files, and they have not changed for kUnchangedFor. A missing
  // or empty directory does not count. It lists the files at most once a second.
  bool WasRestored(SteadyTime now);

 private:
  // It is 0 if there are no files, or they cannot be listed.
  std::uint64_t Fingerprint() const;

  std::string dir_;
  std::uint64_t corrupt_;
  std::uint64_t latest_;
  SteadyTime listed_at_;
  SteadyTime changed_at_;
};

}  // namespace etalon::controller
