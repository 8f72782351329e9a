// The security files that a process runs with, kept current while it runs.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "common/logger.h"
#include "common/status.h"
#include "security/credentials.h"

namespace etalon::rpc {

// A thread of its own reads the directory every 250 ms, so that the event loop never waits for a
// file. Files that are invalid never replace valid ones, and neither does a certificate that is
// outside its validity period while the current one is not. Threads: any.
class SecurityState {
 public:
  // Fails if the files are invalid now. `log` must outlive the result.
  static Result<std::shared_ptr<SecurityState>> Open(std::string directory, security::Role role,
                                                     std::string name, Logger& log);
  ~SecurityState();

  // Never null.
  std::shared_ptr<const security::ServerConfig> config() const;
  // Increases after config() has changed, and is never 0. It is cheap enough for every message.
  std::uint64_t version() const { return version_; }
  // Why the files on disk are not in force. It is empty if they are.
  std::string load_error() const;

  Logger& log() const { return log_; }

 private:
  SecurityState(std::string directory, security::Role role, std::string name, Logger& log);

  Status Load();
  void Watch();

  const std::string directory_;
  const security::Role role_;
  const std::string name_;
  Logger& log_;
  security::Files loaded_;  // Only Load uses it.
  std::atomic<std::uint64_t> version_ = 0;

  mutable std::mutex mutex_;
  std::condition_variable stopped_;
  bool stopping_ = false;
  std::shared_ptr<const security::ServerConfig> config_;
  std::string load_error_;
  std::thread watcher_;
};

// Returns null if `directory` is empty, which means that security is off.
Result<std::shared_ptr<SecurityState>> OpenSecurity(const std::string& directory,
                                                    security::Role role, const std::string& name,
                                                    Logger& log);

// The credentials that the policy says to dial with. Null means plaintext.
security::SharedCredentials DialCredentials(
    const std::shared_ptr<const security::ServerConfig>& config);

}  // namespace etalon::rpc
