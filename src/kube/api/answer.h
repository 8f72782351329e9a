// What an answer of the API server means. kube/api/client.h has the list of codes; the message is
// the server's own sentence.
#pragma once

#include <nlohmann/json.hpp>

#include "common/status.h"
#include "kube/http/transport.h"

namespace etalon::kube {

// Success for 2xx. UNAVAILABLE: the same request may succeed later.
Status StatusOf(const HttpOutcome& outcome);

// Of an object of the kind Status that tells a failure, e.g. an ERROR in a watch.
Status StatusOfFailure(const nlohmann::json& failure);

}  // namespace etalon::kube
