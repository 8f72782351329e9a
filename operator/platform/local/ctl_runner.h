// Runs one command of etalonctl as a child process, which ends with the operator. The next operator
// starts another run, and that resumes the work.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "operator/manifest/backup_arguments.h"
#include "operator/plan/actions.h"
#include "operator/plan/observed.h"
#include "operator/platform/local/child_process.h"

namespace etalon::controller {

class CtlRunner {
 public:
  struct Paths {
    std::string program;   // etalonctl
    std::string data;      // The collection's data directory.
    std::string manifest;  // A relative location is resolved against its directory.
    std::string secrets;   // The directory that holds one directory per Secret.
    std::string log;
  };

  explicit CtlRunner(Paths paths) : paths_(std::move(paths)) {}
  ~CtlRunner() { Stop(); }
  CtlRunner(const CtlRunner&) = delete;
  CtlRunner& operator=(const CtlRunner&) = delete;

  Status Start(const StartRestore& action);
  Status Start(const StartArchiver& action);
  Status Start(const StartBase& action);
  void Stop();
  CtlRun Observe();

 private:
  std::string ResultPath() const { return paths_.log + ".result"; }
  BackupPaths PathsOf(const BackupLocation& location) const;
  Status Run(std::vector<std::string> arguments, const std::string& digest, std::uint32_t attempt);

  const Paths paths_;
  ProcessId process_;  // Set until it is reaped.
  CtlRun run_;
};

}  // namespace etalon::controller
