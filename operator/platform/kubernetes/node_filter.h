// Decides whether a node could take a pod, by the pod's nodeSelector, required node affinity and
// tolerations. It knows nothing of free resources. Pure.
#pragma once

#include <nlohmann/json.hpp>

#include "kube/objects/objects.h"

namespace etalon::controller {

// `pod` has the fields of a pod's spec. Those that are malformed match no node or are ignored.
bool TakesPod(const kube::Node& node, const nlohmann::json& pod);

}  // namespace etalon::controller
