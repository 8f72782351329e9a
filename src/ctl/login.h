#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "security/credentials.h"

namespace etalon::ctl {

// When etalonctl connects with a user's Secret rather than in plaintext.
enum class SecretUse : std::uint8_t {
  kAfterRejection,  // Only once a process has rejected plaintext.
  kIfReadable,
  kAlways,
};

// What suits a collection with this Platform::OperatorStatus, if the user has chosen no Secret.
SecretUse SecretUseFor(const nlohmann::json& operator_status);

// Whether `failure` is a rejected login or method, or a server certificate that is not accepted.
bool IsSecurityFailure(const Status& failure);

struct SecretSource {
  std::string name = {};  // For messages.
  // Empty if there is no Secret to look for.
  std::function<Result<security::Files>()> read = {};
  Duration poll_interval = std::chrono::seconds(1);
  Duration recheck_interval = {};  // The shortest time between the reads that failures cause.
};

// The credentials that a command connects with. It reads the Secret when it is first needed and
// follows its rotations. An unusable version never replaces a good one. Threads: any.
class Login {
 public:
  // The default is always plaintext.
  explicit Login(SecretSource source = {}, SecretUse use = SecretUse::kAfterRejection);

  // Also forgets that plaintext was rejected.
  void SetUse(SecretUse use);

  // Null means plaintext. The pointer changes only when the credentials do. Fails only with
  // kAlways, if the Secret has never been usable.
  Result<security::SharedCredentials> Current();
  // Reads the Secret again because a call with `used` has failed. Returns whether Current now
  // differs, so that another attempt may succeed.
  bool Recheck(const security::SharedCredentials& used);
  // Adds the Secret's name and advice to a rejected login or a failed handshake.
  Status Explain(const Status& failure);

  const std::string& name() const { return source_.name; }

 private:
  // These require the mutex.
  bool WantsSecret() const { return use_ != SecretUse::kAfterRejection || plaintext_rejected_; }
  void ReadIfOlderThan(Duration age);

  const SecretSource source_;
  std::mutex mutex_;
  SecretUse use_;
  bool plaintext_rejected_ = false;
  std::optional<std::chrono::steady_clock::time_point> read_at_;
  security::SharedCredentials credentials_;
  Status problem_;  // Of the last read.
};

}  // namespace etalon::ctl
