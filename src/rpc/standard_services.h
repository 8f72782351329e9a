// The services that every server of ours has beside its own: health, for probes, and reflection,
// for tools. gRPC brings its own ones, with threads that would poll beside our loop.
#pragma once

#include <atomic>
#include <memory>

#include "rpc/methods.h"

namespace etalon::rpc {

inline constexpr char kHealthCheck[] = "/grpc.health.v1.Health/Check";
inline constexpr char kReflection[] =
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";

// What a liveness probe asks for: SERVING as long as the loop turns, whatever it serves.
inline constexpr char kLiveness[] = "live";

// SERVING while *serving. Both outlive the calls.
void AddHealth(Methods* methods, std::shared_ptr<const std::atomic<bool>> serving);

// About all that `methods` has; it must outlive the calls.
void AddReflection(Methods* methods);

}  // namespace etalon::rpc
