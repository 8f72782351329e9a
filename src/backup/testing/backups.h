// Writes and reads whole backups without a collection.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "backup/create/backup_writer.h"
#include "backup/format/index.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

using Records = std::map<std::string, std::string>;  // Values by store key.

// Adds those of `records` that are in `buckets` to a backup, in files of `per_file` records.
Result<Index> AddBuckets(BackupWriter& writer, const Records& records,
                         const std::vector<BucketId>& buckets, std::uint32_t bucket_count,
                         std::uint64_t per_file);

// Writes a whole backup that is described by `manifest`, apart from its ID, times and sizes.
// If it is packed, `per_file` is only a rough guide. After a failure, it abandons the backup.
Result<Manifest> WriteBackup(ObjectStore& store, Runtime& runtime, Manifest manifest,
                             const Records& records, const std::vector<BucketId>& buckets,
                             std::uint64_t per_file, const Checks& checks = {});

std::vector<BucketCopy> BucketsOf(const Index& index);

// DATA_LOSS if a file is damaged or a record occurs twice.
Result<Records> ReadRecords(ObjectStore& store, const Manifest& manifest);

}  // namespace etalon::backup
