#pragma once

#include <memory>
#include <string>
#include <utility>

#include "common/status.h"
#include "env/posix/fd.h"

namespace etalon::backup {

// A private directory in $TMPDIR, which is removed with this object. If the process is killed, the
// next one that creates a ScratchDirectory removes it.
class ScratchDirectory {
 public:
  static Result<std::unique_ptr<ScratchDirectory>> Create();

  ScratchDirectory(std::string path, Fd lock) : path_(std::move(path)), lock_(std::move(lock)) {}
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;
  ~ScratchDirectory();

  // It is absolute.
  const std::string& path() const { return path_; }

 private:
  const std::string path_;
  const Fd lock_;
};

}  // namespace etalon::backup
