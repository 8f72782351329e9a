// What clients ask a router.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "etalon/v1/router.pb.h"

namespace etalon::sim {

// A call to the leader of the bucket that this sharding key is in.
inline v1::ClientRequest CallOf(const std::string& shard_key, const std::string& function,
                                const std::string& args, std::chrono::milliseconds timeout) {
  v1::ClientRequest request;
  v1::ClientCall& call = *request.mutable_call();
  call.mutable_target()->set_string_key(shard_key);
  call.set_mode(v1::MODE_RW);
  call.set_function(function);
  call.set_args(args);
  call.set_timeout_millis(static_cast<std::uint32_t>(timeout.count()));
  return request;
}

// The ID of a call or a map call.
inline v1::RequestId& RequestIdOf(v1::ClientRequest& request) {
  return request.has_call() ? *request.mutable_call()->mutable_request()
                            : *request.mutable_map_call()->mutable_request();
}

}  // namespace etalon::sim
