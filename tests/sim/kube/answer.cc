#include "sim/kube/answer.h"

#include <fmt/format.h>

namespace etalon::sim {

namespace {
Json Details(const Kind& kind, const std::string& name) {
  Json details = {{"name", name}, {"kind", kind.resource.plural}};
  if (!kind.resource.group.empty()) details["group"] = kind.resource.group;
  return details;
}
}  // namespace

Answer Refusal(int status, const std::string& reason, const std::string& message,
               const Json& details) {
  Json body = {{"kind", "Status"},    {"apiVersion", "v1"}, {"metadata", Json::object()},
               {"status", "Failure"}, {"message", message}, {"code", status}};
  if (!reason.empty()) body["reason"] = reason;
  if (!details.is_null()) body["details"] = details;
  return {status, std::move(body)};
}

Answer BadRequest(const std::string& message) { return Refusal(400, "BadRequest", message); }

Answer NotFound(const Kind& kind, const std::string& name) {
  return Refusal(404, "NotFound", fmt::format("{} \"{}\" not found", kind.Name(), name),
                 Details(kind, name));
}

Answer Conflict(const Kind& kind, const std::string& name, const std::string& why) {
  return Refusal(
      409, "Conflict",
      fmt::format("Operation cannot be fulfilled on {} \"{}\": {}", kind.Name(), name, why),
      Details(kind, name));
}

Answer Invalid(const Kind& kind, const std::string& name, const std::string& why) {
  return Refusal(422, "Invalid",
                 fmt::format("{} \"{}\" is invalid: {}", kind.resource.kind, name, why),
                 Details(kind, name));
}

Answer Expired(const std::string& message) { return Refusal(410, "Expired", message); }

}  // namespace etalon::sim
