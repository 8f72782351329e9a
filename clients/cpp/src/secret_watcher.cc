#include "secret_watcher.h"

#include <grpcpp/support/status.h>

#include <chrono>
#include <utility>

#include "tls.h"

namespace etalon::client::internal {
namespace {

constexpr std::chrono::seconds kSecretPollInterval{1};
// Files and routers do not change at one instant.
constexpr std::chrono::seconds kRejectionGrace{1};
constexpr std::chrono::seconds kDiagnosisLifetime{5};

}  // namespace

SecretWatcher::SecretWatcher(SecretSource source, Secret first)
    : source_(std::move(source)), current_(std::make_shared<const Secret>(std::move(first))) {}

SharedSecret SecretWatcher::Current() {
  const std::lock_guard lock(mutex_);
  if (Clock::now() >= next_read_) Reload(/*after_failure=*/false);
  return current_;
}

void SecretWatcher::OnAccepted(const SharedSecret& used) {
  const std::lock_guard lock(mutex_);
  if (used == current_) rejected_since_.reset();
}

bool SecretWatcher::OnRejected(const SharedSecret& used) {
  const std::lock_guard lock(mutex_);
  if (used == current_) Reload(/*after_failure=*/true);
  if (used != current_) return true;
  if (!rejected_since_) rejected_since_ = Clock::now();
  return Clock::now() - *rejected_since_ < kRejectionGrace;
}

Error SecretWatcher::Explain(Error error, const HostPort& router, const Secret& used) {
  const auto mentions = [&](const char* text) {
    return error.message.find(text) != std::string::npos;
  };
  if (error.code == grpc::UNAUTHENTICATED) {
    error.message = "the router rejects the credentials in " + source_.name + ": " + error.message;
  } else if (mentions("andshake") || mentions("Socket closed")) {
    std::string cause = Diagnosis(router, used);
    if (cause.empty() && !used.certificate.empty()) cause = "the router may not accept tls.crt";
    if (!cause.empty()) error.message += "; " + cause;
  }
  if (IsOutOfDate(used.certificate)) error.message += "; tls.crt has expired or is not valid yet";
  const std::lock_guard lock(mutex_);
  Reload(/*after_failure=*/true);
  if (!unusable_.empty())
    error.message += "; the current files in " + source_.name + " are ignored: " + unusable_;
  return error;
}

void SecretWatcher::Reload(bool after_failure) {
  next_read_ = Clock::now() + kSecretPollInterval;
  Result<Secret> read = ReadSecret(source_, after_failure);
  unusable_ = read.ok() ? "" : read.error().message;
  if (!read.ok() || *read == *current_) return;
  current_ = std::make_shared<const Secret>(*std::move(read));
  rejected_since_.reset();
  diagnoses_.clear();
}

std::string SecretWatcher::Diagnosis(const HostPort& router, const Secret& used) {
  std::unique_lock lock(mutex_);
  if (Clock::now() >= diagnoses_expire_) {
    diagnoses_.clear();
    diagnoses_expire_ = Clock::now() + kDiagnosisLifetime;
  }
  const auto [known, added] = diagnoses_.try_emplace(router.ToString());
  if (!added) return known->second;
  lock.unlock();
  std::string cause = DiagnoseHandshake(router, used.server_name, used.trust);
  lock.lock();
  return diagnoses_[router.ToString()] = std::move(cause);
}

}  // namespace etalon::client::internal
