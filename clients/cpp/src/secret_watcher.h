// Keeps the last usable version of a user's Secret.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "etalon/result.h"
#include "resolver.h"
#include "retry.h"
#include "secret.h"

namespace etalon::client::internal {

// A pointer stands for one version: it changes only when the credentials do.
using SharedSecret = std::shared_ptr<const Secret>;

// Thread-safe. It has no thread: its callers read the files.
class SecretWatcher {
 public:
  SecretWatcher(SecretSource source, Secret first);

  // Reads the files again if that was last done more than a second ago.
  SharedSecret Current();

  void OnAccepted(const SharedSecret& used);
  // A router has rejected `used`. Returns whether to try again, which is so if the files have
  // changed or the rejections began less than a second ago.
  bool OnRejected(const SharedSecret& used);
  // Adds what is known about the cause to the error of a connection or login with `used`.
  Error Explain(Error error, const HostPort& router, const Secret& used);

 private:
  // Requires the mutex.
  void Reload(bool after_failure);
  std::string Diagnosis(const HostPort& router, const Secret& used);

  const SecretSource source_;
  std::mutex mutex_;
  SharedSecret current_;
  TimePoint next_read_;
  std::string unusable_;  // Why the current files are not in force.
  std::optional<TimePoint> rejected_since_;
  std::map<std::string, std::string> diagnoses_;  // By router.
  TimePoint diagnoses_expire_;
};

}  // namespace etalon::client::internal
