// Reads spec.storage.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/manifest/yaml_reader.h"

namespace etalon::controller {

void ReadStorage(YamlReader reader, CollectionSpec* spec);

}  // namespace etalon::controller
