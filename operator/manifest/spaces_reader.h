// Reads spec.spaces and spec.dropGraceSeconds.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/manifest/yaml_reader.h"

namespace etalon::controller {

// Errors go to `spec_reader`.
void ReadSpaces(YamlReader* spec_reader, CollectionSpec* spec);

}  // namespace etalon::controller
