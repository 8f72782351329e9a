// Builds the client's errors from those of routers and of gRPC.
#pragma once

#include <grpcpp/support/status.h>

#include <string>

#include "etalon/api/v1/store.pb.h"
#include "etalon/result.h"

namespace etalon::client::internal {

// The type follows from the code and the reason.
Error MakeError(int code, std::string reason, std::string message);
Error FromMessage(const api::v1::Error& message);
// Takes the reason and the metadata from the google.rpc.ErrorInfo in the status details.
Error FromGrpc(const grpc::Status& status);

// For a wrong argument or option, which the client rejects before it sends anything.
Error MalformedError(std::string message);
Error ClosedError();
Error MismatchError();
Error ForkedError();
Error FrozenRouterError();
// "UNAVAILABLE/NON_MASTER", or the code alone.
std::string CauseOf(const Error& error);

}  // namespace etalon::client::internal
