#include "proto/api_mapping.h"

#include <fmt/format.h>
#include <google/protobuf/unknown_field_set.h>

#include <initializer_list>
#include <map>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "common/text/utf8.h"
#include "proto/elements.h"
#include "proto/functions.h"
#include "proto/request_ttl.h"
#include "proto/wire.h"

namespace etalon {
namespace {

using protozero::pbf_writer;
using ApiRequest = api::v1::Request;
using ApiResponse = api::v1::Response;

// Most clients limit trailers to 8 KiB. They hold the message percent-encoded, and the message and
// two metadata values in base64.
constexpr std::size_t kMaxErrorText = 1024;

Status CheckUtf8(std::string_view field, std::string_view value) {
  if (text::IsUtf8(value)) return OkStatus();
  return InvalidArgument(fmt::format("{} is not valid UTF-8", field));
}

Status CheckRequestSize(std::size_t bytes) {
  if (bytes <= kMaxApiRequestBytes) return OkStatus();
  return InvalidArgument(
      fmt::format("a request of {} bytes is over the limit of {}", bytes, kMaxApiRequestBytes),
      Reason::kTooLarge);
}

// Writes the fields of a v1::Target.
Status WriteTarget(const api::v1::ShardingKey& key, pbf_writer& target) {
  switch (key.value_case()) {
    case api::v1::ShardingKey::kInt:
      target.add_sint64(v1::Target::kIntKeyFieldNumber, key.int_());
      return OkStatus();
    case api::v1::ShardingKey::kText:
      target.add_bytes(v1::Target::kStringKeyFieldNumber, key.text());
      return CheckUtf8("sharding_key.text", key.text());
    case api::v1::ShardingKey::kRaw:
      target.add_bytes(v1::Target::kStringKeyFieldNumber, key.raw());
      return OkStatus();
    case api::v1::ShardingKey::kRoutingValue:
      target.add_uint64(v1::Target::kRoutingValueFieldNumber, key.routing_value());
      return OkStatus();
    case api::v1::ShardingKey::VALUE_NOT_SET:
      break;
  }
  return InvalidArgument("sharding_key is missing: set its int, text or raw");
}

// Writes the fields of a v1::ClientCall, other than the arguments, that `request` has.
template <class Request>
Status WriteHeader(std::string_view function, const Request& request, pbf_writer& call) {
  call.add_string(v1::ClientCall::kFunctionFieldNumber, function.data(), function.size());
  if constexpr (requires { request.read(); }) {
    ETALON_ASSIGN_OR_RETURN(const v1::Mode mode, ToMode(request.read().mode()));
    if (mode != v1::MODE_RW) {
      call.add_enum(v1::ClientCall::kModeFieldNumber, mode);
      call.add_uint32(v1::ClientCall::kMaxStalenessMillisFieldNumber,
                      request.read().max_staleness_millis());
    }
  }
  if constexpr (requires { request.request_id(); }) {
    const api::v1::RequestId& id = request.request_id();
    ETALON_RETURN_IF_ERROR(CheckRequestId(id));
    if (id.client() != 0) {
      pbf_writer out(call, v1::ClientCall::kRequestFieldNumber);
      out.add_fixed64(v1::RequestId::kClientFieldNumber, id.client());
      out.add_uint64(v1::RequestId::kSequenceFieldNumber, id.sequence());
      out.add_uint32(v1::RequestId::kTtlMillisFieldNumber, id.ttl_millis());
      if (id.expires_at_millis() != 0) {
        out.add_uint64(v1::RequestId::kExpiresAtMillisFieldNumber, id.expires_at_millis());
      }
    }
  }
  pbf_writer target(call, v1::ClientCall::kTargetFieldNumber);
  return WriteTarget(request.sharding_key(), target);
}

// Writes the space and key of the v1 message `Args`.
template <class Args, class Request>
Status WriteRecordName(const Request& request, pbf_writer& args) {
  args.add_string(Args::kSpaceFieldNumber, request.space());
  args.add_bytes(Args::kKeyFieldNumber, request.key());
  return CheckUtf8("space", request.space());
}

// Inlining the writer turns the encoding of each field's tag into a constant.
template <class Args, class Request>
[[gnu::flatten]] Status WriteRecordCall(std::string_view function, const Request& request,
                                        pbf_writer& call) {
  ETALON_RETURN_IF_ERROR(WriteHeader(function, request, call));
  pbf_writer args(call, v1::ClientCall::kArgsFieldNumber);
  ETALON_RETURN_IF_ERROR(WriteRecordName<Args>(request, args));
  if constexpr (requires { request.value(); }) {
    args.add_bytes(Args::kValueFieldNumber, request.value());
  }
  return OkStatus();
}

Status WriteCondition(const api::v1::Condition& condition, pbf_writer& args) {
  pbf_writer out(args, v1::TxnArgs::kConditionsFieldNumber);
  ETALON_RETURN_IF_ERROR(WriteRecordName<v1::Condition>(condition, out));
  if (condition.has_equals()) {
    out.add_enum(v1::Condition::kKindFieldNumber, v1::Condition::EQUALS);
    out.add_bytes(v1::Condition::kValueFieldNumber, condition.equals());
  } else if (!condition.has_exists()) {
    return InvalidArgument("set exists or equals");
  } else if (!condition.exists()) {
    out.add_enum(v1::Condition::kKindFieldNumber, v1::Condition::ABSENT);
  }
  return OkStatus();
}

Status WriteMutation(const api::v1::Mutation& mutation, pbf_writer& args) {
  pbf_writer out(args, v1::TxnArgs::kMutationsFieldNumber);
  ETALON_RETURN_IF_ERROR(WriteRecordName<v1::Mutation>(mutation, out));
  if (mutation.has_put()) {
    out.add_bytes(v1::Mutation::kPutFieldNumber, mutation.put());
  } else if (mutation.delete_()) {
    out.add_bool(v1::Mutation::kDeleteFieldNumber, true);
  } else {
    return InvalidArgument("set put, or set delete to true");
  }
  return OkStatus();
}

Status WriteTxnCall(const api::v1::TxnRequest& txn, pbf_writer& call) {
  ETALON_RETURN_IF_ERROR(WriteHeader("txn", txn, call));
  pbf_writer args(call, v1::ClientCall::kArgsFieldNumber);
  for (int i = 0; i < txn.conditions_size(); ++i) {
    const Status status = WriteCondition(txn.conditions(i), args);
    if (!status.ok()) return status.Annotate(fmt::format("condition {}", i));
  }
  for (int i = 0; i < txn.mutations_size(); ++i) {
    const Status status = WriteMutation(txn.mutations(i), args);
    if (!status.ok()) return status.Annotate(fmt::format("mutation {}", i));
  }
  return OkStatus();
}

// An option of a newer client must not be ignored. Nested messages are not checked.
Status CheckFieldsKnown(std::initializer_list<const google::protobuf::Message*> messages) {
  for (const google::protobuf::Message* message : messages) {
    const auto& unknown = message->GetReflection()->GetUnknownFields(*message);
    if (unknown.empty()) continue;
    return InvalidArgument(
        fmt::format("this router does not support field {} of {}: upgrade the collection",
                    unknown.field(0).number(), message->GetTypeName()));
  }
  return OkStatus();
}

// v1::Change has the same fields, and the storage checks their values.
Status WriteChange(const api::v1::Change& change, pbf_writer& args) {
  ETALON_RETURN_IF_ERROR(CheckFieldsKnown({&change, &change.expiry(), &change.delete_range()}));
  ETALON_RETURN_IF_ERROR(CheckUtf8("space", change.space()));
  args.add_message(v1::MutateArgs::kChangesFieldNumber, change.SerializeAsString());
  return OkStatus();
}

Status WriteMutateCall(const ApiRequest& request, pbf_writer& call) {
  static_assert(int{v1::TxnArgs::kConditionsFieldNumber} == v1::MutateArgs::kConditionsFieldNumber);
  const api::v1::MutateRequest& mutate = request.mutate();
  ETALON_RETURN_IF_ERROR(
      CheckFieldsKnown({&request, &mutate, &mutate.sharding_key(), &mutate.request_id()}));
  ETALON_RETURN_IF_ERROR(WriteHeader("mutate", mutate, call));
  pbf_writer args(call, v1::ClientCall::kArgsFieldNumber);
  for (int i = 0; i < mutate.conditions_size(); ++i) {
    Status status = CheckFieldsKnown({&mutate.conditions(i)});
    if (status.ok()) status = WriteCondition(mutate.conditions(i), args);
    if (!status.ok()) return status.Annotate(fmt::format("condition {}", i));
  }
  for (int i = 0; i < mutate.changes_size(); ++i) {
    const Status status = WriteChange(mutate.changes(i), args);
    if (!status.ok()) return status.Annotate(fmt::format("change {}", i));
  }
  return OkStatus();
}

Status WritePageCall(const ApiRequest& request, pbf_writer& call) {
  const api::v1::ScanPageRequest& page = request.scan_page();
  ETALON_RETURN_IF_ERROR(
      CheckFieldsKnown({&request, &page, &page.sharding_key(), &page.range(), &page.read()}));
  ETALON_RETURN_IF_ERROR(CheckUtf8("space", page.space()));
  ETALON_RETURN_IF_ERROR(CheckUtf8("page_token", page.page_token()));
  ETALON_RETURN_IF_ERROR(WriteHeader("page", page, call));
  pbf_writer args(call, v1::ClientCall::kArgsFieldNumber);
  args.add_string(v1::PageArgs::kSpaceFieldNumber, page.space());
  if (page.has_range()) {
    args.add_message(v1::PageArgs::kRangeFieldNumber, page.range().SerializeAsString());
  }
  args.add_bool(v1::PageArgs::kReverseFieldNumber, page.reverse());
  args.add_bool(v1::PageArgs::kKeysOnlyFieldNumber, page.keys_only());
  args.add_uint32(v1::PageArgs::kLimitFieldNumber, page.limit());
  args.add_string(v1::PageArgs::kPageTokenFieldNumber, page.page_token());
  return OkStatus();
}

Status WriteStoredCall(const api::v1::CallRequest& request, pbf_writer& call) {
  ETALON_RETURN_IF_ERROR(CheckStoredCall(request.function(), request.args_json()));
  ETALON_RETURN_IF_ERROR(WriteHeader(request.function(), request, call));
  call.add_bytes(v1::ClientCall::kArgsFieldNumber, request.args_json());
  return OkStatus();
}

Status WriteAnyCall(const ApiRequest& request, pbf_writer& call) {
  switch (request.call_case()) {
    case ApiRequest::kGet:
      return WriteRecordCall<v1::GetArgs>("get", request.get(), call);
    case ApiRequest::kPut:
      return WriteRecordCall<v1::PutArgs>("put", request.put(), call);
    case ApiRequest::kInsert:
      return WriteRecordCall<v1::PutArgs>("insert", request.insert(), call);
    case ApiRequest::kUpdate:
      return WriteRecordCall<v1::PutArgs>("update", request.update(), call);
    case ApiRequest::kDelete:
      return WriteRecordCall<v1::DeleteArgs>("delete", request.delete_(), call);
    case ApiRequest::kTxn:
      return WriteTxnCall(request.txn(), call);
    case ApiRequest::kMutate:
      return WriteMutateCall(request, call);
    case ApiRequest::kScanPage:
      return WritePageCall(request, call);
    case ApiRequest::kFunction:
      return WriteStoredCall(request.function(), call);
    case ApiRequest::CALL_NOT_SET:
      break;
  }
  return InvalidArgument("the request has no call, or one that this router does not support");
}

Status BadResult() { return Internal("the storage's result cannot be parsed"); }

// The results of get, mutate and page have the fields of their typed responses, so values are
// copied only once.
Status PassResult(protozero::pbf_tag_type field, std::string_view result, pbf_writer& response) {
  if (!ForEachElement(result, field, [](std::string_view) {})) return BadResult();
  response.add_message(field, result.data(), result.size());
  return OkStatus();
}

Status ParseResult(std::string_view result, google::protobuf::MessageLite* response) {
  return response->ParseFromArray(result.data(), static_cast<int>(result.size())) ? OkStatus()
                                                                                  : BadResult();
}

Status CheckJsonResult(std::string_view result) {
  return text::IsUtf8(result) ? OkStatus() : Internal("the function's result is not valid UTF-8");
}

// Writes the outcome of a successful call into an api::v1::Response, or nothing if it fails.
Status WriteOutcome(ApiRequest::CallCase kind, std::string_view result, pbf_writer& response) {
  switch (kind) {
    case ApiRequest::kGet:
      return PassResult(ApiResponse::kGetFieldNumber, result, response);
    case ApiRequest::kMutate:
      return PassResult(ApiResponse::kMutateFieldNumber, result, response);
    case ApiRequest::kScanPage:
      return PassResult(ApiResponse::kScanPageFieldNumber, result, response);
    case ApiRequest::kFunction:
      ETALON_RETURN_IF_ERROR(CheckJsonResult(result));
      pbf_writer(response, ApiResponse::kFunctionFieldNumber)
          .add_string(api::v1::CallResponse::kResultJsonFieldNumber, result.data(), result.size());
      break;
    case ApiRequest::kPut:
    case ApiRequest::kInsert:
    case ApiRequest::kUpdate:
    case ApiRequest::kDelete:
    case ApiRequest::kTxn:
    case ApiRequest::CALL_NOT_SET:
      response.add_message(ApiResponse::kWriteFieldNumber, "", 0);
      break;
  }
  return OkStatus();
}

// Cuts valid UTF-8 between two characters.
std::string ShortErrorText(const std::string& text) {
  if (text.size() <= kMaxErrorText) return text;
  std::size_t end = kMaxErrorText;
  while ((static_cast<unsigned char>(text[end]) & 0xc0) == 0x80) --end;
  return text.substr(0, end) + "...";
}

}  // namespace

Status EncodeClientCall(const ApiRequest& request, std::string* call) {
  ETALON_RETURN_IF_ERROR(CheckRequestSize(request.ByteSizeLong()));
  call->clear();
  pbf_writer out(*call);
  out.add_uint64(v1::ClientCall::kIdFieldNumber, request.id());
  out.add_uint32(v1::ClientCall::kTimeoutMillisFieldNumber, request.timeout_millis());
  return WriteAnyCall(request, out);
}

Result<v1::ClientCall> ToClientCall(const ApiRequest& request) {
  std::string bytes;
  ETALON_RETURN_IF_ERROR(EncodeClientCall(request, &bytes));
  v1::ClientCall call;
  if (!call.ParseFromString(bytes)) return Internal("the translated call cannot be parsed");
  return call;
}

bool MayWrite(const ApiRequest& request) {
  switch (request.call_case()) {
    case ApiRequest::kPut:
    case ApiRequest::kInsert:
    case ApiRequest::kUpdate:
    case ApiRequest::kDelete:
    case ApiRequest::kTxn:
    case ApiRequest::kMutate:
      return true;
    case ApiRequest::kFunction:
      return request.function().read().mode() == api::v1::READ_MODE_LEADER;
    case ApiRequest::kGet:
    case ApiRequest::kScanPage:
    case ApiRequest::CALL_NOT_SET:
      break;
  }
  return false;
}

Result<v1::Target> ToTarget(const api::v1::ShardingKey& key) {
  ETALON_RETURN_IF_ERROR(CheckRequestSize(key.ByteSizeLong()));
  std::string bytes;
  pbf_writer out(bytes);
  ETALON_RETURN_IF_ERROR(WriteTarget(key, out));
  v1::Target target;
  if (!target.ParseFromString(bytes)) return Internal("the translated key cannot be parsed");
  return target;
}

Result<v1::Mode> ToMode(api::v1::ReadMode mode) {
  switch (mode) {
    case api::v1::READ_MODE_LEADER:
      return v1::MODE_RW;
    case api::v1::READ_MODE_NEAREST:
      return v1::MODE_RO;
    case api::v1::READ_MODE_NEAREST_FOLLOWER:
      return v1::MODE_RE;
    case api::v1::READ_MODE_BALANCED:
      return v1::MODE_BRO;
    case api::v1::READ_MODE_BALANCED_FOLLOWER:
      return v1::MODE_BRE;
    default:
      return InvalidArgument(fmt::format("unknown read mode {}", static_cast<int>(mode)));
  }
}

Status CheckStoredCall(std::string_view function, std::string_view args_json) {
  ETALON_RETURN_IF_ERROR(CheckRequestSize(function.size() + args_json.size()));
  ETALON_RETURN_IF_ERROR(CheckUtf8("function", function));
  if (FunctionNamed(function) != Function::kStored) {
    return {Code::kUnimplemented, Reason::kUnknownFunction,
            fmt::format("unknown function \"{}\": a stored function is named \"module.function\"",
                        text::Printable(function))};
  }
  return CheckUtf8("args_json", args_json);
}

void EncodeApiResponse(std::uint64_t id, ApiRequest::CallCase kind, const Status& status,
                       std::string_view result, std::string* response) {
  response->clear();
  pbf_writer out(*response);
  out.add_uint64(ApiResponse::kIdFieldNumber, id);
  const Status failure = status.ok() ? WriteOutcome(kind, result, out) : status;
  if (!failure.ok()) {
    out.add_message(ApiResponse::kErrorFieldNumber, Serialize(ToApiError(failure)));
  }
}

ApiResponse ToApiResponse(ApiRequest::CallCase kind, const v1::ClientReply& reply) {
  std::string bytes;
  EncodeApiResponse(reply.id(), kind, FromProto(reply.status()), reply.result(), &bytes);
  ApiResponse response;
  if (!response.ParseFromString(bytes)) {
    response.set_id(reply.id());
    *response.mutable_error() = ToApiError(BadResult());
  }
  return response;
}

Status ReadApiResult(std::string_view result, api::v1::GetResponse* response) {
  return ParseResult(result, response);
}

Status ReadApiResult(std::string_view result, api::v1::MutateResponse* response) {
  return ParseResult(result, response);
}

Status ReadApiResult(std::string_view result, api::v1::ScanPageResponse* response) {
  return ParseResult(result, response);
}

Status ReadApiResult(std::string_view, api::v1::WriteResponse*) { return OkStatus(); }

Status ReadApiResult(std::string_view result, api::v1::CallResponse* response) {
  ETALON_RETURN_IF_ERROR(CheckJsonResult(result));
  response->set_result_json(std::string(result));
  return OkStatus();
}

api::v1::Record ToApiRecord(v1::Record record) {
  api::v1::Record out;
  api::v1::ShardingKey& key = *out.mutable_sharding_key();
  if (record.has_int_key()) {
    key.set_int_(record.int_key());
  } else if (!record.has_string_key()) {
    key.set_routing_value(record.routing_value());
  } else if (text::IsUtf8(record.string_key())) {
    key.set_text(std::move(*record.mutable_string_key()));
  } else {
    key.set_raw(std::move(*record.mutable_string_key()));
  }
  out.set_space(std::move(*record.mutable_space()));
  out.set_key(std::move(*record.mutable_key()));
  out.set_value(std::move(*record.mutable_value()));
  out.set_expires_at_millis(record.expires_at_millis());
  return out;
}

api::v1::MapResult ToApiMapResult(v1::MapResult result) {
  api::v1::MapResult out;
  out.set_bucket(result.bucket());
  out.set_level(result.level());
  const Status status =
      result.status().code() != 0 ? FromProto(result.status()) : CheckJsonResult(result.result());
  if (status.ok()) {
    out.set_result_json(std::move(*result.mutable_result()));
  } else {
    *out.mutable_error() = ToApiError(status);
  }
  return out;
}

api::v1::Error ToApiError(const Status& failure) {
  const v1::Status valid = ToProto(failure);  // Its strings are UTF-8.
  api::v1::Error error;
  // Router was released with INVALID_ARGUMENT for an unknown space.
  const Code code = failure.reason() == Reason::kUnknownSpace ? Code::kNotFound : failure.code();
  error.set_code(static_cast<std::uint32_t>(code));
  if (failure.reason() != Reason::kNone) {
    error.set_reason(std::string(ReasonName(failure.reason())));
  }
  error.set_message(ShortErrorText(valid.message()));
  if (failure.reason() == Reason::kConditionFailed && failure.hint().number) {
    (*error.mutable_metadata())["condition"] = std::to_string(*failure.hint().number);
  }
  if ((failure.reason() == Reason::kRequestExpired || failure.reason() == Reason::kClockSkew) &&
      failure.hint().number) {
    (*error.mutable_metadata())["time_millis"] = std::to_string(*failure.hint().number);
  }
  if (failure.reason() == Reason::kFunctionFailed && !valid.hint().text().empty()) {
    (*error.mutable_metadata())["code"] = ShortErrorText(valid.hint().text());
  }
  if (!valid.hint().traceback().empty()) {
    (*error.mutable_metadata())["traceback"] = ShortErrorText(valid.hint().traceback());
  }
  return error;
}

// The generated classes of google/rpc/ are not used, because protobuf aborts a program in which
// another library registers the same descriptors.
std::string EncodeErrorDetails(const api::v1::Error& error) {
  enum : protozero::pbf_tag_type { kStatusCode = 1, kStatusMessage = 2, kStatusDetails = 3 };
  enum : protozero::pbf_tag_type { kAnyTypeUrl = 1, kAnyValue = 2 };
  enum : protozero::pbf_tag_type { kInfoReason = 1, kInfoDomain = 2, kInfoMetadata = 3 };
  enum : protozero::pbf_tag_type { kEntryKey = 1, kEntryValue = 2 };
  std::string bytes;
  {
    pbf_writer status(bytes);
    status.add_int32(kStatusCode, static_cast<std::int32_t>(error.code()));
    status.add_string(kStatusMessage, error.message());
    pbf_writer any(status, kStatusDetails);
    any.add_string(kAnyTypeUrl, "type.googleapis.com/google.rpc.ErrorInfo");
    pbf_writer info(any, kAnyValue);
    info.add_string(kInfoReason, error.reason());
    info.add_string(kInfoDomain, "etalon.dev");
    const std::map<std::string, std::string> sorted(error.metadata().begin(),
                                                    error.metadata().end());
    for (const auto& [key, value] : sorted) {
      pbf_writer entry(info, kInfoMetadata);
      entry.add_string(kEntryKey, key);
      entry.add_string(kEntryValue, value);
    }
  }
  return bytes;
}

}  // namespace etalon
