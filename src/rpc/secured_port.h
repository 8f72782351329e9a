// Connects a Listener to the gRPC server that is being built.
#pragma once

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>

#include <memory>

#include "rpc/connection_table.h"
#include "rpc/listener.h"

namespace etalon::rpc {

// Prepares `builder` for connections from a Listener, with the limits that gRPC itself enforces.
// Start the listener with the result once the server has started, and stop it before the server
// begins to shut down. Without `tls`, every connection is taken for plaintext.
Listener::HandOver AcceptFromListener(grpc::ServerBuilder& builder, const ConnectionLimits& limits,
                                      const std::shared_ptr<grpc::ServerCredentials>& tls);

}  // namespace etalon::rpc
