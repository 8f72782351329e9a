// The servers of a peer: children in a directory of their own, which goes with them.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "operator/platform/local/child_process.h"

namespace etalon::bench {

class PeerProcesses {
 public:
  // `launcher` is that of the SystemSpec.
  explicit PeerProcesses(std::string launcher = {});
  ~PeerProcesses();
  PeerProcesses(const PeerProcesses&) = delete;
  PeerProcesses& operator=(const PeerProcesses&) = delete;

  // NOT_FOUND when it is not installed, with the package or script that provides it.
  static Result<std::string> FindProgram(const std::string& name, const std::string& package);

  const std::string& dir() const { return dir_; }
  // A directory for `name`, where its files and its log are.
  std::string DirOf(const std::string& name) const { return dir_ + "/" + name; }
  Status Start(const std::string& name, std::vector<std::string> command);
  // As Start, for a server that holds data: it gets the memory limit and the slow disk.
  Status StartStorage(const std::string& name, std::vector<std::string> command);
  // Runs a program to its end.
  Status Run(const std::string& name, std::vector<std::string> command, Duration limit);
  std::map<std::string, int> pids() const;
  // The last thing that it wrote.
  std::string LastWords(const std::string& name) const;

 private:
  const std::string launcher_;
  std::string dir_;
  std::map<std::string, controller::ProcessId> processes_;
};

// Polls the condition. DEADLINE_EXCEEDED with what was waited for.
Status AwaitPeer(const std::string& what, Duration limit, const std::function<bool()>& condition,
                 Duration interval = std::chrono::milliseconds(10));

}  // namespace etalon::bench
