// Reads spec.security and spec.users.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "operator/manifest/collection_spec.h"
#include "operator/manifest/yaml_reader.h"

namespace etalon::controller {

// Whether it has lowercase letters and digits, and `punctuation` only between those.
bool IsObjectName(std::string_view name, std::size_t max_size, std::string_view punctuation);

// Reads the optional name of a Kubernetes object of that kind.
std::string ReadObjectName(YamlReader* reader, const std::string& key, std::string_view kind);

// `spec` must already have its spaces, which grants refer to.
void ReadSecurityAndUsers(YamlReader* spec_reader, CollectionSpec* spec);

}  // namespace etalon::controller
