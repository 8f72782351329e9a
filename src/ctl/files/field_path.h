// Finds values inside JSON documents: by a dotted path, and in MongoDB's Extended JSON.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "ctl/files/document.h"

namespace etalon::ctl {

// The top-level fields that FindField needs: "a", "a.b" and "a.b.c" for the path "a.b.c".
std::set<std::string> PathPrefixes(const std::string& path);

// A field whose name contains the dots takes precedence over a nested one. For a wrapper such as
// {"$oid": "5f00"} or {"$numberLong": "7"}, the result is the inner value.
std::optional<Field> FindField(const Document& document, const std::string& path);

}  // namespace etalon::ctl
