#include "ctl/login.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

namespace etalon::ctl {
namespace {

// gRPC reports these only as text.
bool IsHandshakeFailure(const Status& failure) {
  return failure.code() == Code::kUnavailable &&
         (failure.message().find("Ssl handshake failed") != std::string::npos ||
          failure.message().find("is not in peer certificate") != std::string::npos);
}

Result<security::ClientCredentials> ReadCredentials(const SecretSource& source) {
  ETALON_ASSIGN_OR_RETURN(const security::Files files, source.read());
  return security::ParseClientCredentials(files);
}

}  // namespace

SecretUse SecretUseFor(const nlohmann::json& operator_status) {
  for (const auto& condition : operator_status.value("conditions", nlohmann::json::array())) {
    if (condition.value("type", "") != "Secure") continue;
    if (condition.value("status", "") == "True") return SecretUse::kAlways;
    // While security is being turned off, the Secret outlives the processes' certificates.
    const std::string reason = condition.value("reason", "");
    if (reason != "Plaintext" && reason != "Disabling") return SecretUse::kIfReadable;
  }
  return SecretUse::kAfterRejection;
}

bool IsSecurityFailure(const Status& failure) {
  return failure.code() == Code::kUnauthenticated || failure.code() == Code::kPermissionDenied ||
         IsHandshakeFailure(failure);
}

Login::Login(SecretSource source, SecretUse use) : source_(std::move(source)), use_(use) {}

void Login::SetUse(SecretUse use) {
  const std::lock_guard lock(mutex_);
  if (use != use_) read_at_.reset();
  use_ = use;
  plaintext_rejected_ = false;
}

Result<security::SharedCredentials> Login::Current() {
  const std::lock_guard lock(mutex_);
  if (!WantsSecret()) return security::SharedCredentials();
  ReadIfOlderThan(source_.poll_interval);
  if (!credentials_ && use_ == SecretUse::kAlways) ETALON_RETURN_IF_ERROR(problem_);
  return credentials_;
}

bool Login::Recheck(const security::SharedCredentials& used) {
  const std::lock_guard lock(mutex_);
  if (!used) plaintext_rejected_ = true;
  if (!WantsSecret()) return true;
  if (used == credentials_) ReadIfOlderThan(source_.recheck_interval);
  return used != credentials_;
}

Status Login::Explain(const Status& failure) {
  if (failure.code() != Code::kUnauthenticated && !IsHandshakeFailure(failure)) return failure;
  const std::lock_guard lock(mutex_);
  std::string message = failure.message();
  if (!problem_.ok() && message != problem_.message()) message += "; " + problem_.message();
  if (!credentials_ || !WantsSecret()) {
    message += "; pass --secret DIR with the files of a user's Secret";
  } else if (IsHandshakeFailure(failure)) {
    message += "; check that the collection has security on, and that the Secret " + name() +
               " is its current one";
  } else if (message.find(name()) == std::string::npos) {
    message += "; the credentials are from the Secret " + name();
  }
  return {failure.code(), failure.reason(), std::move(message), failure.hint()};
}

void Login::ReadIfOlderThan(Duration age) {
  if (!source_.read || (read_at_ && std::chrono::steady_clock::now() - *read_at_ < age)) return;
  Result<security::ClientCredentials> read = ReadCredentials(source_);
  read_at_ = std::chrono::steady_clock::now();
  if (read.ok()) {
    problem_ = OkStatus();
    if (!credentials_ || *credentials_ != *read)
      credentials_ = std::make_shared<const security::ClientCredentials>(*std::move(read));
    return;
  }
  // The exit code of NOT_FOUND would tell a script that a record is absent.
  const Status cause = read.status();
  problem_ = {cause.code() == Code::kNotFound ? Code::kUnauthenticated : cause.code(),
              Reason::kNone, "cannot use the Secret " + name() + ": " + cause.message()};
}

}  // namespace etalon::ctl
