// Reads spec.changes.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/manifest/yaml_reader.h"

namespace etalon::controller {

void ReadChanges(YamlReader* spec_reader, CollectionSpec* spec);

}  // namespace etalon::controller
