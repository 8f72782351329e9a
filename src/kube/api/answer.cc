#include "kube/api/answer.h"

#include <fmt/format.h>

#include <string>
#include <string_view>

#include "kube/api/json.h"

namespace etalon::kube {
namespace {

using nlohmann::json;

// Whether one of the causes that the server names has this value in this field.
bool HasCause(const json& failure, const char* field, std::string_view value) {
  const auto details = failure.find("details");
  if (details == failure.end()) return false;
  const auto causes = details->find("causes");
  if (causes == details->end() || !causes->is_array()) return false;
  for (const json& cause : *causes) {
    if (TextAt(cause, {field}) == value) return true;
  }
  return false;
}

Code CodeOf(int http, const json& failure) {
  const std::string& reason = TextAt(failure, {"reason"});
  // The second is from a server whose store was set back: the version is of a future that is gone.
  if (http == 410 || reason == "Expired" || reason == "Gone" ||
      HasCause(failure, "reason", "ResourceVersionTooLarge")) {
    return Code::kOutOfRange;
  }
  switch (http) {
    case 401:
      return Code::kUnauthenticated;
    case 403:
      return Code::kPermissionDenied;
    case 404:
      return Code::kNotFound;
    case 409:
      return reason == "AlreadyExists" ? Code::kAlreadyExists : Code::kAborted;
    case 408:
    case 429:
      return Code::kUnavailable;
    default:
      break;
  }
  if (http < 400 || http >= 500) return Code::kUnavailable;
  // A patch that names another UID than the object's is said to change it.
  if (HasCause(failure, "field", "metadata.uid")) return Code::kAborted;
  return Code::kInvalidArgument;
}

Status FailureOf(int http, const json& failure, std::string_view body) {
  std::string message = TextAt(failure, {"message"});
  if (message.empty()) {
    message = fmt::format("the API server returned status {}: {}", http, body.substr(0, 200));
  }
  return Status(CodeOf(http, failure), Reason::kNone, std::move(message));
}

std::string_view Name(HttpFailure::Kind kind) {
  switch (kind) {
    case HttpFailure::Kind::kConnect:
      return "connection failed";
    case HttpFailure::Kind::kTls:
      return "TLS failed";
    case HttpFailure::Kind::kTimeout:
      return "timed out";
    case HttpFailure::Kind::kClosed:
      return "the connection was closed";
    case HttpFailure::Kind::kProtocol:
      return "invalid HTTP response";
    case HttpFailure::Kind::kLocal:
      return "the request could not be sent";
  }
  return "";
}

}  // namespace

Status StatusOf(const HttpOutcome& outcome) {
  if (outcome.failure) {
    return Unavailable(Reason::kNone,
                       fmt::format("no response from the API server: {}: {}",
                                   Name(outcome.failure->kind), outcome.failure->text));
  }
  const HttpResponse& response = outcome.response;
  if (response.status >= 200 && response.status < 300) return OkStatus();
  const Result<json> body = ParseJson(response.body);
  return FailureOf(response.status, body.ok() ? *body : json::object(), response.body);
}

Status StatusOfFailure(const json& failure) {
  const auto code = failure.find("code");
  const bool known = code != failure.end() && code->is_number_integer();
  return FailureOf(known ? code->get<int>() : 500, failure, "");
}

}  // namespace etalon::kube
