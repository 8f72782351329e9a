// Answers of the API server: an object, or a Status that says why not, worded like the real one's.
#pragma once

#include <string>

#include "sim/kube/kinds.h"

namespace etalon::sim {

struct Answer {
  int status = 200;
  Json body;

  bool ok() const { return status < 300; }
};

// A Status of kind Failure. `reason` is what programs decide by: "NotFound", "Conflict", ...
Answer Refusal(int status, const std::string& reason, const std::string& message,
               const Json& details = nullptr);

Answer BadRequest(const std::string& message);
Answer NotFound(const Kind& kind, const std::string& name);
Answer Conflict(const Kind& kind, const std::string& name, const std::string& why);
// `why` begins with the field: "spec.selector: Forbidden: field is immutable".
Answer Invalid(const Kind& kind, const std::string& name, const std::string& why);
// The revision is older than what the server remembers.
Answer Expired(const std::string& message);

}  // namespace etalon::sim
