#include "bench/peers/peer_process.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <sstream>
#include <thread>

namespace etalon::bench {

using std::chrono::milliseconds;

PeerProcesses::PeerProcesses(std::string launcher) : launcher_(std::move(launcher)) {
  dir_ = (std::filesystem::temp_directory_path() / "etalon-peer-XXXXXX").string();
  if (mkdtemp(dir_.data()) == nullptr) dir_.clear();
}

PeerProcesses::~PeerProcesses() {
  // Nothing of theirs is kept, so nothing has to end well.
  for (const auto& [name, process] : processes_) controller::SendSignal(process, SIGKILL);
  for (const auto& [name, process] : processes_) {
    for (int i = 0; i < 500 && !controller::Reap(process); ++i) {
      std::this_thread::sleep_for(milliseconds(10));
    }
  }
  std::error_code ignored;
  if (!dir_.empty()) std::filesystem::remove_all(dir_, ignored);
}

Result<std::string> PeerProcesses::FindProgram(const std::string& name,
                                               const std::string& package) {
  const char* path = getenv("PATH");
  std::istringstream dirs(path == nullptr ? "/usr/bin" : path);
  for (std::string dir; std::getline(dirs, dir, ':');) {
    if (access((dir + "/" + name).c_str(), X_OK) == 0) return dir + "/" + name;
  }
  return NotFound(name + " is not installed (" + package + ")");
}

Status PeerProcesses::Start(const std::string& name, std::vector<std::string> command) {
  std::error_code error;
  std::filesystem::create_directories(DirOf(name), error);
  if (dir_.empty() || error) return Internal("there is no directory for " + name);
  ETALON_ASSIGN_OR_RETURN(processes_[name], controller::Spawn({.command = std::move(command),
                                                               .log_path = DirOf(name) + "/log",
                                                               .die_with_parent = true}));
  return OkStatus();
}

Status PeerProcesses::StartStorage(const std::string& name, std::vector<std::string> command) {
  if (!launcher_.empty()) command.insert(command.begin(), {launcher_, name, DirOf(name)});
  return Start(name, std::move(command));
}

Status PeerProcesses::Run(const std::string& name, std::vector<std::string> command,
                          Duration limit) {
  ETALON_RETURN_IF_ERROR(Start(name, std::move(command)));
  const controller::ProcessId process = processes_[name];
  const auto end = std::chrono::steady_clock::now() + limit;
  while (std::chrono::steady_clock::now() < end) {
    if (const auto exit = controller::Reap(process)) {
      processes_.erase(name);
      if (exit->code == 0) return OkStatus();
      return Internal(name + " ended with " + exit->words + ": " + LastWords(name));
    }
    std::this_thread::sleep_for(milliseconds(5));
  }
  return DeadlineExceeded(name + " does not end: " + LastWords(name));
}

std::map<std::string, int> PeerProcesses::pids() const {
  std::map<std::string, int> out;
  for (const auto& [name, process] : processes_) out[name] = process.pid;
  return out;
}

std::string PeerProcesses::LastWords(const std::string& name) const {
  return controller::LastLine(DirOf(name) + "/log");
}

Status AwaitPeer(const std::string& what, Duration limit, const std::function<bool()>& condition,
                 Duration interval) {
  const auto end = std::chrono::steady_clock::now() + limit;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return DeadlineExceeded("not in time: " + what);
    std::this_thread::sleep_for(interval);
  }
  return OkStatus();
}

}  // namespace etalon::bench
