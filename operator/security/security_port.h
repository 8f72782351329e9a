// The security side of the operator's connections. One port serves all collections.
#pragma once

#include <string>

#include "common/deployment.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "etalon/v1/security.pb.h"
#include "security/credentials.h"
#include "security/identity.h"

namespace etalon::controller {

class SecurityPort {
 public:
  virtual ~SecurityPort() = default;

  // AdminPort calls to the addressee with this deployment and name use `credentials` from now on.
  // Null, the default, is plaintext.
  virtual void SetCredentials(DeploymentId deployment, const std::string& process,
                              security::SharedCredentials credentials) = 0;
  // Calls Security.Info with exactly these credentials. `done` runs as in AdminPort.
  virtual void AskSecurity(const std::string& address, const Addressee& addressee,
                           security::Role role, security::SharedCredentials credentials,
                           Duration timeout,
                           UniqueFunction<void(Result<v1::SecurityInfo>)> done) = 0;
};

}  // namespace etalon::controller
