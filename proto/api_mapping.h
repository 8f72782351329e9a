// Translates calls of the typed API (etalon.api.v1) to those of Router (etalon.v1), and results
// and errors back. It has no state and does not use gRPC.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"
#include "etalon/api/v1/store.pb.h"
#include "etalon/v1/router.pb.h"

namespace etalon {

// More than any valid call carries. A larger one is rejected before it can fill a router's queues.
inline constexpr std::size_t kMaxApiRequestBytes = std::size_t{8} << 20;

// ---- Requests ----

// The equivalent call, with the request's ID and timeout.
//   INVALID_ARGUMENT/MALFORMED      an unset oneof, `delete: false`, an unknown read mode, a
//                                   string that is not UTF-8, or an unknown field in a mutate or
//                                   scan_page
//   INVALID_ARGUMENT/TOO_LARGE      above kMaxApiRequestBytes
//   UNIMPLEMENTED/UNKNOWN_FUNCTION  a function name that is not "module.function"
Result<v1::ClientCall> ToClientCall(const api::v1::Request& request);
// The same, serialized into *call, whose memory is reused. *call is unspecified after a failure.
Status EncodeClientCall(const api::v1::Request& request, std::string* call);

// Whether the call can change records. Any stored function on the leader can.
bool MayWrite(const api::v1::Request& request);

// These fail as ToClientCall does.
Result<v1::Target> ToTarget(const api::v1::ShardingKey& key);
Result<v1::Mode> ToMode(api::v1::ReadMode mode);
Status CheckStoredCall(std::string_view function, std::string_view args_json);

// ---- Results ----

// The response to a request of this kind. It holds the error if the call failed, and INTERNAL if
// the result is not of the expected type.
api::v1::Response ToApiResponse(api::v1::Request::CallCase kind, const v1::ClientReply& reply);
// The same, serialized into *response, whose memory is reused.
void EncodeApiResponse(std::uint64_t id, api::v1::Request::CallCase kind, const Status& status,
                       std::string_view result, std::string* response);

// Each reads ClientReply.result. INTERNAL if it is not of that type.
Status ReadApiResult(std::string_view result, api::v1::GetResponse* response);
Status ReadApiResult(std::string_view result, api::v1::WriteResponse* response);
Status ReadApiResult(std::string_view result, api::v1::CallResponse* response);
Status ReadApiResult(std::string_view result, api::v1::MutateResponse* response);
Status ReadApiResult(std::string_view result, api::v1::ScanPageResponse* response);

api::v1::Record ToApiRecord(v1::Record record);
api::v1::MapResult ToApiMapResult(v1::MapResult result);

// ---- Errors ----

// `failure` is not OK. The message and the metadata become valid UTF-8 of about 1 KiB at most.
api::v1::Error ToApiError(const Status& failure);
// A serialized google.rpc.Status with one ErrorInfo, for the trailer grpc-status-details-bin.
std::string EncodeErrorDetails(const api::v1::Error& error);

}  // namespace etalon
