#pragma once

#include <cstdint>
#include <vector>

#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/repository/tags.h"
#include "common/status.h"

namespace etalon::backup {

// The state of a backup apart from its damage. `tags` are those of its collection.
BackupState TaggedState(const ListedBackup& backup, const std::vector<Tag>& tags,
                        std::int64_t unix_millis);

// Sets the state of each backup from the tags and damage marks of its collection. It reads indexes
// only if there are marks, or with `read_indexes`.
Status ReadStates(ObjectStore& store, std::int64_t unix_millis, std::vector<ListedBackup>* backups,
                  bool read_indexes = false);

}  // namespace etalon::backup
