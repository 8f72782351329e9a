#include "router/service/api_status.h"

#include <algorithm>
#include <limits>

#include "proto/api_mapping.h"
#include "rpc/unary.h"

namespace etalon::router {

grpc::Status ToApiStatus(const Status& status, grpc::ServerContextBase&) {
  if (status.ok()) return grpc::Status::OK;
  const api::v1::Error error = ToApiError(status);
  return {static_cast<grpc::StatusCode>(error.code()), error.message(), EncodeErrorDetails(error)};
}

std::optional<std::uint32_t> MillisForNode(const grpc::ServerContextBase& context) {
  if (context.deadline() == std::chrono::system_clock::time_point::max()) return std::nullopt;
  const std::int64_t left = rpc::TimeLeft(context).count();
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(left - left / 20, 0, std::numeric_limits<std::uint32_t>::max()));
}

}  // namespace etalon::router
