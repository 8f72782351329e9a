// Compares an object with what the collection wants it to be, and computes the patch in between.
// Pure.
//
// The operator owns the whole spec and data of its objects, except for the fields of a Service that
// concern load balancers. Labels and annotations of others stay. After each write it stores the
// ContentDigest of the server's result in an annotation. Defaults and admission webhooks therefore
// cause no further writes, and any later edit shows as a different digest.
#pragma once

#include <cstdint>

#include "kube/objects/objects.h"
#include "operator/resources/resources.h"

namespace etalon::controller {

enum class ReplicaCount : std::uint8_t { kSet, kKeep };

// The JSON merge patch that turns one object into the other.
Json MergePatchBetween(const Json& from, const Json& to);

// Adds the annotations that tie an object to its collection. They are outside the intent digest.
Json Stamped(const OwnerRef& owner, Json object);

// Whether `live` is as `wanted`, which is Stamped, and has not been edited since it was written.
bool IsCurrent(const kube::Meta& live, const Json& wanted);

// A JSON merge patch. It never changes the volume claim templates of a StatefulSet, which are
// immutable.
Json RepairPatch(const Json& live, const Json& wanted, ReplicaCount replicas);

}  // namespace etalon::controller
