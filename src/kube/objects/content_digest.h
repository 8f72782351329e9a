// Detects changes to an object that its metadata does not reveal.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>

namespace etalon::kube {

// A digest of the spec, the data and the app.kubernetes.io labels of an object. It leaves out what
// other controllers set legitimately: a replica count, and everything in a Service but its type,
// selector, port mapping and the settings that select its endpoints. It is never used as an
// identity.
std::uint64_t ContentDigest(const nlohmann::json& object);

}  // namespace etalon::kube
