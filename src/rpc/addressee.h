// How the addressee of a call (see common/deployment.h) travels in gRPC metadata.
#pragma once

#include <grpcpp/server_context.h>

#include <map>
#include <string>

#include "common/deployment.h"
#include "common/status.h"

namespace etalon::rpc {

using Metadata = std::map<std::string, std::string>;

// The metadata of a call to `addressee`.
Metadata MetadataFor(const Addressee& addressee);

// FAILED_PRECONDITION if the call names a collection, deployment or process other than `self`.
Status CheckAddressee(const grpc::ServerContextBase& context, const Addressee& self);

}  // namespace etalon::rpc
