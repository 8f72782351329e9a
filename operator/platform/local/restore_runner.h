// Runs `etalonctl restore` as a child process, which ends with the operator. The next operator
// starts another run, and that resumes the restore.
#pragma once

#include <string>
#include <utility>

#include "common/status.h"
#include "operator/plan/actions.h"
#include "operator/plan/observed.h"
#include "operator/platform/local/child_process.h"

namespace etalon::controller {

class RestoreRunner {
 public:
  struct Paths {
    std::string program;   // etalonctl
    std::string data;      // The collection's data directory.
    std::string manifest;  // A relative location is resolved against its directory.
    std::string secrets;   // The directory that holds one directory per Secret.
    std::string log;
  };

  explicit RestoreRunner(Paths paths) : paths_(std::move(paths)) {}
  ~RestoreRunner() { Stop(); }
  RestoreRunner(const RestoreRunner&) = delete;
  RestoreRunner& operator=(const RestoreRunner&) = delete;

  Status Start(const StartRestore& action);
  void Stop();
  RestoreRun Observe();

 private:
  std::string ResultPath() const { return paths_.log + ".result"; }

  const Paths paths_;
  ProcessId process_;  // Set until it is reaped.
  RestoreRun run_;
};

}  // namespace etalon::controller
