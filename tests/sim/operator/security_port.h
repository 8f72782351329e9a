// The simulated network has no TLS. This port reports what a pod would have loaded from its Secret,
// so that the operator can take its steps.
#pragma once

#include <string>
#include <utility>

#include "operator/security/security_port.h"
#include "sim/kube/api_server.h"

namespace etalon::sim {

class SimSecurityPort final : public controller::SecurityPort {
 public:
  // `server` outlives this. The pods are in the namespace `ns`.
  SimSecurityPort(const ApiServer& server, std::string ns) : server_(server), ns_(std::move(ns)) {}

  void SetCredentials(DeploymentId /*deployment*/, const std::string& /*process*/,
                      security::SharedCredentials /*credentials*/) override {}
  void AskSecurity(const std::string& /*address*/, const Addressee& addressee, security::Role role,
                   security::SharedCredentials /*credentials*/, Duration /*timeout*/,
                   UniqueFunction<void(Result<v1::SecurityInfo>)> done) override {
    done(InfoOf(addressee.name, role));
  }

 private:
  Result<v1::SecurityInfo> InfoOf(const std::string& pod, security::Role role) const;

  const ApiServer& server_;
  const std::string ns_;
};

}  // namespace etalon::sim
