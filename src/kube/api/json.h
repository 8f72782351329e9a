// JSON of the API server, read and written without exceptions.
#pragma once

#include <initializer_list>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "common/status.h"
#include "kube/api/resource.h"

namespace etalon::kube {

// An object, a list of them or an event of a watch, without metadata.managedFields: they are half
// of an object and nobody here reads them. DATA_LOSS if it is anything else than a JSON object, or
// nested so deeply that walking it would need an endless stack.
Result<nlohmann::json> ParseJson(std::string_view text);

// Bytes that are not UTF-8 (ends of logs are cut anywhere) are replaced.
std::string ToText(const nlohmann::json& json);

// The text at the end of the path; empty if there is none, or something else.
const std::string& TextAt(const nlohmann::json& json, std::initializer_list<const char*> path);

ObjectKey KeyOf(const nlohmann::json& object);

}  // namespace etalon::kube
