#pragma once

#include <grpcpp/security/server_credentials.h>

#include <memory>

#include "rpc/security_state.h"

namespace etalon::rpc {

// TLS whose handshakes use the current certificate and trust bundle of `state`. A client
// certificate is optional, but the handshake fails if one is presented and cannot be verified.
std::shared_ptr<grpc::ServerCredentials> ReloadingServerCredentials(
    std::shared_ptr<const SecurityState> state);

}  // namespace etalon::rpc
