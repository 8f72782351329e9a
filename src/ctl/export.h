// etalonctl export (docs/operate/import-export.md).
#pragma once

#include <string>

#include "backup/export/export.h"
#include "backup/export/selection.h"
#include "backup/repository/catalog.h"
#include "backup/stores/s3_options.h"
#include "common/status.h"
#include "ctl/output.h"
#include "ctl/target.h"

namespace etalon::ctl {

struct ExportOptions {
  std::string file;  // Empty and "-" mean standard output.
  backup::SelectionOptions selection;
  backup::ExportOptions read;

  // Only ExportFromBackup uses these.
  std::string location;
  backup::S3Options s3;
  backup::Selector selector;
  bool skip_damaged = false;
};

Status Export(Target& target, Format format, const ExportOptions& options);

// Needs no collection. After SIGINT, SIGTERM or SIGPIPE, it releases the backup and then ends the
// process by that signal.
Status ExportFromBackup(Format format, const ExportOptions& options);

}  // namespace etalon::ctl
