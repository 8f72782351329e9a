// etalonctl export (docs/operate/import-export.md).
#pragma once

#include <string>
#include <vector>

#include "backup/export/export.h"
#include "backup/export/selection.h"
#include "backup/repository/catalog.h"
#include "backup/stores/s3_options.h"
#include "common/status.h"
#include "ctl/backup/past_state.h"
#include "ctl/open_target.h"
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
  StateFlags state;
  bool skip_damaged = false;

  // Only ExportSalvage uses these: the shard's name, and addresses as in BackupOptions.
  std::string salvage;
  std::vector<std::string> storages;
};

Status Export(Target& target, Format format, const ExportOptions& options);

// Needs no router and no leader. It sets `complete` unless the file may lack records.
Status ExportSalvage(const TargetOptions& target, Duration timeout, Format format,
                     const ExportOptions& options, bool* complete);

// Needs no collection. After SIGINT, SIGTERM or SIGPIPE, it releases the backup and then ends the
// process by that signal.
Status ExportFromBackup(Format format, const ExportOptions& options);

}  // namespace etalon::ctl
