// Reads spec.security and spec.users.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/manifest/yaml_reader.h"

namespace etalon::controller {

// `spec` must already have its spaces, which grants refer to.
void ReadSecurityAndUsers(YamlReader* spec_reader, CollectionSpec* spec);

}  // namespace etalon::controller
