// How far a record has spread to the Secrets and from there to the processes.
#pragma once

#include <string>

#include "operator/security/drafts.h"
#include "operator/security/facts.h"
#include "operator/security/record.h"

namespace etalon::controller {

// Each string describes the first thing of its kind that is missing, and is empty if none is. A
// process that is down is not waited for, because it loads the current files when it starts.
struct Spread {
  std::string server_secret = {};  // The Secret of the operator, the routers or a shard.
  std::string user_secret = {};
  std::string process = {};  // It has not confirmed its policy, trust bundle and certificate.
  std::string secured_process = {};  // The same among those that can use TLS at all.
  std::string stream = {};  // A process still has streams in plaintext or of a previous CA.
  bool routers_have_policy = false;
  bool storages_have_policy = false;  // Those that respond.

  bool Loaded() const { return server_secret.empty() && process.empty(); }
  bool Complete() const { return Loaded() && user_secret.empty() && stream.empty(); }
};

Spread MeasureSpread(const SecurityRecord& record, const SecretDrafts& drafts,
                     const SecurityFacts& facts);

}  // namespace etalon::controller
