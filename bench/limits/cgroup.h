// Finds a cgroup of a process, in either version of the interface.
#pragma once

#include <string>

#include "common/status.h"

namespace etalon::bench {

// Takes the contents of /proc/PID/cgroup and /proc/PID/mountinfo and returns the directory of the
// process's cgroup for a controller, such as "memory". Version 1 wins if both are mounted, because
// it then owns the controller. FAILED_PRECONDITION if there is none.
Result<std::string> FindCgroup(const std::string& controller, const std::string& cgroups,
                               const std::string& mountinfo);

}  // namespace etalon::bench
