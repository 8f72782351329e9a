// Where a benchmark keeps its backups. They are deleted with this object.
#pragma once

#include <string>
#include <vector>

#include "bench/peers/peer_process.h"
#include "common/status.h"

namespace etalon::bench {

// It is a temporary directory, unless ServeS3 is called.
class BackupLocation {
 public:
  // Starts tests/s3/server on a free loopback port from `first_port` on. It may have to build it.
  Status ServeS3(int first_port);

  // The arguments that name it to etalonctl.
  const std::vector<std::string>& arguments() const { return arguments_; }
  // All its files are below this directory.
  const std::string& dir() const { return processes_.dir(); }

 private:
  PeerProcesses processes_;
  std::vector<std::string> arguments_ = {processes_.DirOf("backups")};
};

}  // namespace etalon::bench
