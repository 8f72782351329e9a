#pragma once

#include <string>

#include "common/status.h"

namespace etalon::ctl {

// The standard output of a command that runs until it is interrupted. Once one exists, SIGINT and
// SIGTERM end the process with exit code 0, at once but never in the middle of a frame.
class LiveOutput {
 public:
  // If `redraw` is set and standard output is a terminal, each frame replaces the previous one.
  explicit LiveOutput(bool redraw);

  Status Show(const std::string& frame) const;

 private:
  const bool redraw_;
};

}  // namespace etalon::ctl
