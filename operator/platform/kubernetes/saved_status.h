// Saves the status of a CollectionBackup in an annotation. Tools that copy a resource keep its
// annotations and drop its status, whereas `kubectl replace` does the opposite. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "operator/resources/resources.h"

namespace etalon::controller {

inline constexpr char kSavedStatusAnnotation[] = "etalon.dev/saved-status";

std::string SaveStatus(const Json& status);
// Returns nothing unless the text describes a backup that has had a Job. A user can write the
// annotation, so the result has `recovered` set, and must not select an image or an ID to delete.
std::optional<Json> RecoverStatus(std::string_view saved);

}  // namespace etalon::controller
