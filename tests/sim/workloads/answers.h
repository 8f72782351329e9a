// What a router's answer to a call says of the call.
#pragma once

#include "common/status.h"
#include "etalon/v1/router.pb.h"
#include "proto/wire.h"

namespace etalon::sim {

// The router's own error if it has one, else what the shard answered.
inline Status StatusOf(const v1::ClientResponse& response) {
  return FromProto(response.status().code() != 0 ? response.status() : response.call().status());
}

// docs/reference/errors.md promises that a call with this answer changed nothing.
inline bool ChangedNothing(const Status& status) {
  return status.code() == Code::kAborted || status.code() == Code::kFailedPrecondition ||
         status.code() == Code::kResourceExhausted;
}

}  // namespace etalon::sim
