#include "errors.h"

#include <google/protobuf/unknown_field_set.h>

#include <array>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace etalon::client {
namespace {

struct KnownType {
  ErrorType type;
  std::string_view name;
  std::string_view reason;  // Empty if the code selects the type.
};

constexpr std::array<KnownType, 18> kKnownTypes = {{
    {ErrorType::kKeyExists, "KeyExists", "KEY_EXISTS"},
    {ErrorType::kKeyNotFound, "KeyNotFound", "KEY_NOT_FOUND"},
    {ErrorType::kConditionFailed, "ConditionFailed", "CONDITION_FAILED"},
    {ErrorType::kFunctionFailed, "FunctionFailed", "FUNCTION_FAILED"},
    {ErrorType::kFunctionLimit, "FunctionLimit", "FUNCTION_LIMIT"},
    {ErrorType::kUnknownFunction, "UnknownFunction", "UNKNOWN_FUNCTION"},
    {ErrorType::kUnknownSpace, "UnknownSpace", "UNKNOWN_SPACE"},
    {ErrorType::kTooLarge, "TooLarge", "TOO_LARGE"},
    {ErrorType::kOutcomeUnknown, "OutcomeUnknown", "OUTCOME_UNKNOWN"},
    {ErrorType::kCursorExpired, "CursorExpired", "CURSOR_EXPIRED"},
    {ErrorType::kHistoryChanged, "HistoryChanged", "HISTORY_CHANGED"},
    {ErrorType::kChangesDisabled, "ChangesDisabled", "CHANGES_DISABLED"},
    {ErrorType::kNotANumber, "NotANumber", "NOT_A_NUMBER"},
    {ErrorType::kCounterOverflow, "CounterOverflow", "COUNTER_OVERFLOW"},
    {ErrorType::kInvalidArgument, "InvalidArgument", ""},
    {ErrorType::kDeadlineExceeded, "DeadlineExceeded", ""},
    {ErrorType::kUnauthenticated, "Unauthenticated", ""},
    {ErrorType::kPermissionDenied, "PermissionDenied", ""},
}};

constexpr std::array<std::string_view, 17> kCodeNames = {
    "OK",        "CANCELLED",      "UNKNOWN",           "INVALID_ARGUMENT",   "DEADLINE_EXCEEDED",
    "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION",
    "ABORTED",   "OUT_OF_RANGE",   "UNIMPLEMENTED",     "INTERNAL",           "UNAVAILABLE",
    "DATA_LOSS", "UNAUTHENTICATED"};

ErrorType TypeOf(int code, std::string_view reason) {
  // A timeout carries the reason of the last failed attempt, which is not its type.
  if (code == grpc::DEADLINE_EXCEEDED && reason != "OUTCOME_UNKNOWN")
    return ErrorType::kDeadlineExceeded;
  for (const KnownType& known : kKnownTypes) {
    if (!reason.empty() && known.reason == reason) return known.type;
  }
  if (code == grpc::UNAUTHENTICATED) return ErrorType::kUnauthenticated;
  if (code == grpc::PERMISSION_DENIED) return ErrorType::kPermissionDenied;
  const bool invalid = code == grpc::INVALID_ARGUMENT || code == grpc::OUT_OF_RANGE;
  return invalid ? ErrorType::kInvalidArgument : ErrorType::kOther;
}

// The values of a string or message field. Reading google.rpc.Status this way avoids linking its
// generated code, which would collide with an application's own copy.
std::vector<std::string> FieldValues(const std::string& message, int number) {
  std::vector<std::string> values;
  google::protobuf::UnknownFieldSet fields;
  if (!fields.ParseFromString(message)) return values;
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == number &&
        field.type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED) {
      values.emplace_back(field.length_delimited());
    }
  }
  return values;
}

std::string FieldValue(const std::string& message, int number) {
  std::vector<std::string> values = FieldValues(message, number);
  return values.empty() ? std::string() : std::move(values.back());
}

// The serialized ErrorInfo of Etalon in a serialized google.rpc.Status, or an empty string.
std::string FindErrorInfo(const std::string& status) {
  constexpr int kStatusDetails = 3, kAnyTypeUrl = 1, kAnyValue = 2, kInfoDomain = 2;
  for (const std::string& any : FieldValues(status, kStatusDetails)) {
    if (!FieldValue(any, kAnyTypeUrl).ends_with("/google.rpc.ErrorInfo")) continue;
    std::string info = FieldValue(any, kAnyValue);
    if (FieldValue(info, kInfoDomain) == "etalon.dev") return info;
  }
  return {};
}

}  // namespace

std::string_view ErrorTypeName(ErrorType type) {
  for (const KnownType& known : kKnownTypes) {
    if (known.type == type) return known.name;
  }
  return "Error";
}

std::optional<int> Error::condition() const {
  const auto found = metadata.find("condition");
  if (found == metadata.end()) return std::nullopt;
  const std::string& text = found->second;
  int index = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), index).ec != std::errc())
    return std::nullopt;
  return index;
}

std::string Error::function_code() const {
  const auto found = metadata.find("code");
  return found == metadata.end() ? std::string() : found->second;
}

std::string Error::traceback() const {
  const auto found = metadata.find("traceback");
  return found == metadata.end() ? std::string() : found->second;
}

std::string Error::ToString() const { return internal::CauseOf(*this) + ": " + message; }

namespace internal {

Error MakeError(int code, std::string reason, std::string message) {
  const ErrorType type = TypeOf(code, reason);
  return {type, code, std::move(reason), std::move(message), {}};
}

Error FromMessage(const api::v1::Error& message) {
  // This client sends no call without a kind, so the router does not know the kind.
  if (message.reason() == "MALFORMED" && message.message().starts_with("the request has no call")) {
    return MakeError(grpc::UNIMPLEMENTED, "",
                     "this operation or option needs routers of version 0.3.0 or later");
  }
  Error error = MakeError(static_cast<int>(message.code()), message.reason(), message.message());
  for (const auto& [key, value] : message.metadata()) error.metadata[key] = value;
  return error;
}

Error FromGrpc(const grpc::Status& status) {
  constexpr int kInfoReason = 1, kInfoMetadata = 3, kEntryKey = 1, kEntryValue = 2;
  const std::string info = FindErrorInfo(status.error_details());
  Error error =
      MakeError(status.error_code(), FieldValue(info, kInfoReason), status.error_message());
  for (const std::string& entry : FieldValues(info, kInfoMetadata))
    error.metadata[FieldValue(entry, kEntryKey)] = FieldValue(entry, kEntryValue);
  if (error.code == grpc::UNIMPLEMENTED && error.reason.empty())
    error.message = "the server does not offer etalon.api.v1.Store; use a router of 0.2.0 or later";
  return error;
}

Error MismatchError() {
  return MakeError(grpc::INTERNAL, "", "the router's response does not match the call");
}

Error MalformedError(std::string message) {
  return MakeError(grpc::INVALID_ARGUMENT, "MALFORMED", std::move(message));
}

Error ClosedError() { return MakeError(grpc::CANCELLED, "", "the client is closed"); }

Error ForkedError() {
  return MakeError(grpc::FAILED_PRECONDITION, "",
                   "the parent process has created a client, and gRPC does not survive fork(); "
                   "connect only after fork(), not before, or call exec() in the child");
}

Error FrozenRouterError() {
  return MakeError(grpc::UNAVAILABLE, "", "the router does not respond");
}

std::string CauseOf(const Error& error) {
  const auto code = static_cast<std::size_t>(error.code);
  std::string cause(code < kCodeNames.size() ? kCodeNames[code] : "UNKNOWN");
  if (!error.reason.empty()) cause.append("/").append(error.reason);
  return cause;
}

}  // namespace internal
}  // namespace etalon::client
