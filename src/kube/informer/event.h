// Lines of a watch, and the versions in them.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string_view>

#include "common/status.h"
#include "kube/api/resource.h"

namespace etalon::kube {

// The resourceVersion as a number, 0 if there is none. Versions of one API server grow with each
// change of any object; this is the only place that knows.
std::uint64_t VersionOf(const nlohmann::json& object);

struct WatchEvent {
  enum class Kind : std::uint8_t { kPut, kRemoved, kBookmark };
  Kind kind = Kind::kBookmark;
  std::uint64_t version = 0;  // never 0
  ObjectKey key;              // empty: of a bookmark
  nlohmann::json object;
};

// DATA_LOSS for what is no event; the server's own failure, if it tells one.
Result<WatchEvent> ParseEvent(std::string_view line);

}  // namespace etalon::kube
