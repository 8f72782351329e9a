#include "rpc/security_service.h"

#include <cstdint>
#include <memory>

#include "rpc/access_control.h"
#include "rpc/frames.h"

namespace etalon::rpc {
namespace {

// The request has no fields, so it is not read.
class SecurityInfoCall final : public ServerCall {
 public:
  SecurityInfoCall(std::unique_ptr<Incoming> call, const v1::SecurityInfo& info)
      : ServerCall(std::move(call)) {
    Finish(Encode(info));
  }

 private:
  void OnDone() override { delete this; }
};

}  // namespace

v1::SecurityInfo DescribeSecurity(const Server& server, GrpcTransport& transport) {
  v1::SecurityInfo info;
  const SecurityState* state = server.security();
  if (state == nullptr) return info;
  const std::shared_ptr<const security::ServerConfig> config =
      server.access_control()->ConfigInForce();
  info.set_enabled(true);
  info.set_policy_digest(config->policy_digest);
  for (const security::Certificate& ca : config->trusted) info.add_trusted(ca.fingerprint);
  info.set_issuer(config->issuer.fingerprint);
  info.set_certificate_not_after(config->leaf.not_after);
  info.set_issuer_not_after(config->issuer.not_after);
  info.set_load_error(state->load_error());
  // This comes after the configuration was taken, so it cannot describe an older one.
  info.set_stale_streams(static_cast<std::uint32_t>(transport.StaleStreams()));
  server.access_control()->Report(&info);
  return info;
}

void SecurityService::AddTo(Methods* methods) {
  methods->Add("/etalon.v1.Security/Info", [this](std::unique_ptr<ServerCall::Incoming> call) {
    new SecurityInfoCall(std::move(call), describe_());
  });
}

}  // namespace etalon::rpc
