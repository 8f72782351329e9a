#pragma once

#include <chrono>
#include <functional>

#include "backup/export/selection.h"
#include "backup/format/gaps.h"
#include "backup/routers.h"
#include "backup/runtime.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/call.pb.h"

namespace etalon::backup {

struct ExportOptions {
  bool allow_partial = false;  // Skips the buckets that stay unavailable, instead of failing.
  // How long it waits for a router or a bucket while it can read nothing else.
  Duration patience = std::chrono::seconds(30);
};

using RecordSink = std::function<Status(v1::Record)>;

// Scans the selection through the routers, and takes only pages that a ComparisonGate admits.
// Some records of a missing bucket may have reached `sink`. It fails if `sink` does, if no router
// responds, or if none of the selected buckets can be read.
Result<Gaps> ExportRecords(Routers& routers, Runtime& runtime, const Selection& selection,
                           const ExportOptions& options, const RecordSink& sink);

}  // namespace etalon::backup
