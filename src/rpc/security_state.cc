#include "rpc/security_state.h"

#include <chrono>
#include <ctime>
#include <utility>

namespace etalon::rpc {
namespace {

constexpr std::chrono::milliseconds kReloadInterval{250};

Status CheckValidNow(const security::ServerConfig& config) {
  return security::VerifyChain(config.credentials.certificate, config.credentials.trust,
                               std::time(nullptr))
      .status();
}

// A directory that is replaced while it is read would otherwise give a mix of two versions.
Result<security::Files> ReadTwice(const std::string& directory, const security::Files& known) {
  ETALON_ASSIGN_OR_RETURN(security::Files files, security::ReadFiles(directory));
  if (files == known) return files;
  ETALON_ASSIGN_OR_RETURN(const security::Files again, security::ReadFiles(directory));
  if (again == files) return files;
  return known.empty() ? security::ReadFiles(directory) : known;
}

}  // namespace

SecurityState::SecurityState(std::string directory, security::Role role, std::string name,
                             Logger& log)
    : directory_(std::move(directory)), role_(role), name_(std::move(name)), log_(log) {}

Result<std::shared_ptr<SecurityState>> SecurityState::Open(std::string directory,
                                                           security::Role role, std::string name,
                                                           Logger& log) {
  std::shared_ptr<SecurityState> state(
      new SecurityState(std::move(directory), role, std::move(name), log));
  ETALON_RETURN_IF_ERROR(
      state->Load().Annotate("the security directory " + state->directory_ + " is invalid"));
  state->watcher_ = std::thread(&SecurityState::Watch, state.get());
  return state;
}

SecurityState::~SecurityState() {
  {
    const std::scoped_lock lock(mutex_);
    stopping_ = true;
  }
  stopped_.notify_all();
  if (watcher_.joinable()) watcher_.join();
}

std::shared_ptr<const security::ServerConfig> SecurityState::config() const {
  const std::scoped_lock lock(mutex_);
  return config_;
}

std::string SecurityState::load_error() const {
  const std::scoped_lock lock(mutex_);
  return load_error_;
}

Status SecurityState::Load() {
  ETALON_ASSIGN_OR_RETURN(security::Files files, ReadTwice(directory_, loaded_));
  const std::shared_ptr<const security::ServerConfig> current = config();
  if (current && files == loaded_) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(security::ServerConfig next,
                          security::ParseServerConfig(files, role_, name_));
  if (current && current->identity.realm != next.identity.realm) {
    return InvalidArgument("the certificate is for another collection, " + next.identity.realm);
  }
  if (current && CheckValidNow(*current).ok()) ETALON_RETURN_IF_ERROR(CheckValidNow(next));
  log_.Info("security_loaded", {{"identity", security::UriOf(next.identity)},
                                {"not_after", next.leaf.not_after},
                                {"trusted_cas", next.trusted.size()},
                                {"users", next.policy.users.size()},
                                {"accept_plaintext", next.policy.accept_plaintext},
                                {"dial_tls", next.policy.dial_tls}});
  loaded_ = std::move(files);
  const std::scoped_lock lock(mutex_);
  config_ = std::make_shared<const security::ServerConfig>(std::move(next));
  ++version_;
  return OkStatus();
}

void SecurityState::Watch() {
  std::unique_lock lock(mutex_);
  while (!stopped_.wait_for(lock, kReloadInterval, [this] { return stopping_; })) {
    const std::string previous = load_error_;
    lock.unlock();
    const Status loaded = Load();
    if (!loaded.ok() && loaded.message() != previous) {
      log_.Error("security_files_invalid", {{"why", loaded.message()}});
    }
    lock.lock();
    load_error_ = loaded.message();
  }
}

Result<std::shared_ptr<SecurityState>> OpenSecurity(const std::string& directory,
                                                    security::Role role, const std::string& name,
                                                    Logger& log) {
  if (directory.empty()) return std::shared_ptr<SecurityState>();
  return SecurityState::Open(directory, role, name, log);
}

security::SharedCredentials DialCredentials(
    const std::shared_ptr<const security::ServerConfig>& config) {
  if (!config->policy.dial_tls) return nullptr;
  return {config, &config->credentials};
}

}  // namespace etalon::rpc
