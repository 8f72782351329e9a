#include "router/call/pager.h"

#include <fmt/format.h>

#include "proto/wire.h"

namespace etalon::router {

v1::ClientRequest BucketCountRequest(std::uint64_t id) {
  v1::ClientRequest request;
  request.set_id(id);
  request.mutable_bucket_id()->mutable_target()->set_bucket(0);
  return request;
}

Result<BucketCount> ReadBucketCount(const v1::ClientResponse& response) {
  ETALON_RETURN_IF_ERROR(FromProto(response.status()));
  const std::uint32_t level = response.bucket_id().bucket().level();
  const std::uint64_t count = level < 32 ? response.bucket_id().modulus() >> level : 0;
  if (count == 0) return Internal("the router did not report its bucket count");
  return BucketCount{static_cast<std::uint32_t>(count), level};
}

Status CheckBaseBucket(std::uint32_t bucket, std::uint32_t count) {
  if (bucket < count) return OkStatus();
  return {Code::kOutOfRange, Reason::kBucketOutOfRange,
          fmt::format("bucket {} does not exist: buckets are 0..{}", bucket, count - 1)};
}

Result<std::string> TakeCallResult(v1::ClientResponse* response) {
  ETALON_RETURN_IF_ERROR(FromProto(response->status()));
  if (!response->has_call()) return Internal("the router's response is not that of a call");
  ETALON_RETURN_IF_ERROR(FromProto(response->call().status()));
  return std::move(*response->mutable_call()->mutable_result());
}

}  // namespace etalon::router
