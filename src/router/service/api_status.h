// What all methods of the typed API have in common: their failures and their timeouts.
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/status.h"

namespace etalon::router {

// The gRPC status, with a google.rpc.ErrorInfo in its details. The context is not used; the
// signature is that of rpc::ToGrpc.
grpc::Status ToApiStatus(const Status& status, grpc::ServerContextBase& context);

// How long the node may work on the call from now, or nothing if the call has no gRPC deadline.
// Zero means that the deadline has passed. It ends a little early, so that the node's explanation
// reaches the client before the client's own timer fires.
std::optional<std::uint32_t> MillisForNode(const grpc::ServerContextBase& context);

}  // namespace etalon::router
