// An export that reads a backup in place of a collection.
#pragma once

#include <functional>
#include <string_view>

#include "backup/export/export.h"
#include "backup/export/selection.h"
#include "backup/format/gaps.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

struct BackupExportOptions {
  bool allow_partial = false;  // Otherwise a gap within the selection is FAILED_PRECONDITION.
  bool skip_damaged = false;   // Otherwise a damaged file within the selection is DATA_LOSS.
};

// Receives a serialized ChunkPayload.
using PayloadSink = std::function<Status(std::string_view payload)>;

// Passes to `sink` the selected ones of the stored records that `read` produces in key order.
Status DecodeStoredRecords(const Manifest& manifest, const Selection& selection,
                           const std::function<Status(const PayloadSink&)>& read,
                           const RecordSink& sink);

// Passes the records to `sink` as a scan would return them, but also the expired ones, and
// returns what the selection lacks. It downloads only the files that overlap the selection's
// ranges, and fails if `sink` does.
Result<Gaps> ExportBackupRecords(ObjectStore& store, Runtime& runtime, const Manifest& manifest,
                                 const Selection& selection, const BackupExportOptions& options,
                                 const RecordSink& sink);

}  // namespace etalon::backup
