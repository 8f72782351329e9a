#pragma once

#include <memory>
#include <string>

#include "common/deployment.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/security.pb.h"
#include "security/credentials.h"
#include "security/identity.h"

namespace etalon::rpc {

// A blocking client of the Security service of one storage or router. Threads: any.
class SecurityClient {
 public:
  // Without `credentials`, the connection is plaintext.
  SecurityClient(const std::string& address, security::Role server, const Addressee& addressee,
                 const security::SharedCredentials& credentials);
  ~SecurityClient();

  Result<v1::SecurityInfo> Info(Duration timeout);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace etalon::rpc
