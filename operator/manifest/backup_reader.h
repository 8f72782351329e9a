// Reads the parts of a manifest that concern backups.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/manifest/yaml_reader.h"

namespace etalon::controller {

// Reads and checks a location object.
BackupLocation ReadBackupLocation(YamlReader reader);

// Reads spec.restoreFrom and spec.backup. The metadata, spec.maxFormat and spec.changes must have
// been read.
void ReadRestoreAndBackup(YamlReader* spec_reader, CollectionSpec* spec);

}  // namespace etalon::controller
