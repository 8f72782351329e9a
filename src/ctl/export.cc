#include "ctl/export.h"

#include <fmt/format.h>

#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <mutex>
#include <set>
#include <stop_token>
#include <thread>
#include <utility>

#include "backup/archive/find_state.h"
#include "backup/export/backup_export.h"
#include "backup/repository/damage_check.h"
#include "backup/salvage/salvage.h"
#include "backup/stores/open_store.h"
#include "common/text/utf8.h"
#include "ctl/backup/listing.h"
#include "ctl/backup/routers.h"
#include "ctl/backup/runtime.h"
#include "ctl/backup/storages.h"
#include "ctl/commands.h"
#include "ctl/files/output_file.h"
#include "ctl/schema.h"

namespace etalon::ctl {
namespace {

Record FromMessage(v1::Record message, bool has_ttl) {
  Record record{RoutingValue(message.routing_value()), message.space(), message.key(),
                std::move(*message.mutable_value())};
  if (message.has_string_key()) record.shard_key = message.string_key();
  if (message.has_int_key()) record.shard_key = message.int_key();
  // Without an explicit "never", an import would give the record the default TTL of its space.
  if (has_ttl) record.expires_at_millis = message.expires_at_millis();
  return record;
}

// The lines and the summary of an export. Without Commit, it ends as an OutputFile does.
class ExportOutput {
 public:
  static Result<ExportOutput> Create(const std::string& file) {
    ExportOutput output;
    output.name_ = file.empty() || file == "/dev/stdout" ? "-" : file;
    ETALON_ASSIGN_OR_RETURN(output.file_, OutputFile::Create(output.name_));
    return output;
  }

  Status Write(v1::Record record, bool has_ttl) {
    ++records_;
    return file_->Write(EnvelopeLine(FromMessage(std::move(record), has_ttl)));
  }

  // `backup_id` is empty for a live collection.
  Status Commit(Format format, const backup::Gaps& gaps, const std::string& backup_id,
                const backup::ReplayPlan* replay = nullptr) {
    ETALON_RETURN_IF_ERROR(file_->Commit());
    nlohmann::json result = {{"records", records_}, {"file", name_}};
    if (!backup_id.empty()) result["backup"] = backup_id;
    std::string line = fmt::format("Exported {}{}.", Count(records_, "record"),
                                   backup_id.empty() ? "" : " from backup " + backup_id);
    if (gaps.partial()) {
      // Unlike a backup, an export has no manifest in which to look the buckets up later.
      const std::string described = DescribeGaps(gaps, /*abbreviate=*/false);
      line +=
          fmt::format(" The export is partial: {}.", text::Printable(described, described.size()));
    }
    DescribeState(replay, &line, &result);
    if (name_ == "-") {
      std::fprintf(stderr, "%s\n", line.c_str());
    } else {
      PrintResult(format, line, WithGaps(std::move(result), gaps));
    }
    return OkStatus();
  }

 private:
  std::string name_;
  std::unique_ptr<OutputFile> file_;
  std::uint64_t records_ = 0;
};

// While it exists, a write of this thread to a closed pipe only fails. SIGPIPE arrives afterwards.
class DeferredPipeSignal {
 public:
  DeferredPipeSignal() {
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &blocked, &previous_);
  }
  DeferredPipeSignal(const DeferredPipeSignal&) = delete;
  DeferredPipeSignal& operator=(const DeferredPipeSignal&) = delete;
  ~DeferredPipeSignal() { pthread_sigmask(SIG_SETMASK, &previous_, nullptr); }

 private:
  sigset_t previous_{};
};

// An export that is blocked on a full pipe cannot notice a signal, so this ends the process for it.
void LimitExportCleanup(const std::stop_token& finished, const BackupRuntime* runtime) {
  constexpr int kGraceSeconds = 10;
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any timer;
  for (int seconds = 0; !finished.stop_requested();) {
    if (!runtime->Interrupted().ok() && ++seconds > kGraceSeconds) ExitIfInterrupted();
    timer.wait_for(lock, finished, std::chrono::seconds(1), [] { return false; });
  }
}

Result<backup::Selection> SelectInBackup(const backup::SelectionOptions& options,
                                         const backup::Manifest& manifest) {
  std::set<std::string> spaces;
  for (const v1::Space& space : manifest.spaces) spaces.insert(space.name());
  if (!options.space.empty()) {
    const Status known = CheckSpace(spaces, options.space);
    if (!known.ok()) return known.Annotate("in the backup " + manifest.id);
  }
  return backup::Selection::Parse(options, manifest.shard_by, manifest.bucket_count);
}

Status CopyBackupToOutput(ExportOutput output, BackupRuntime& runtime, Format format,
                          const ExportOptions& options) {
  const DeferredPipeSignal deferred;
  backup::S3Options s3 = options.s3;
  s3.patience = options.read.patience;
  s3.on_retry = [&](const Status& why) { runtime.OnStoreRetry(why, options.read.patience); };
  s3.on_warning = [&runtime](const Status& risk) { runtime.OnWarning(risk); };
  s3.interrupted = [&runtime] { return runtime.Interrupted(); };
  ETALON_ASSIGN_OR_RETURN(const auto store,
                          backup::OpenStore(options.location, std::move(s3), /*create=*/false));
  ETALON_ASSIGN_OR_RETURN(const backup::Selector selector,
                          SelectState(options.selector, options.state, *store, runtime));
  ETALON_ASSIGN_OR_RETURN(const auto found, backup::FindState(*store, runtime, selector));
  ETALON_RETURN_IF_ERROR(
      backup::WithOtherBackups(found.manifest.status(), *store, runtime.UnixMillis(), found));
  const backup::Manifest& manifest = *found.manifest;
  ETALON_ASSIGN_OR_RETURN(const auto selection, SelectInBackup(options.selection, manifest));
  std::set<std::string> ttl_spaces;
  for (const v1::Space& space : manifest.spaces) {
    if (space.has_default_ttl_millis()) ttl_spaces.insert(space.name());
  }
  const auto write = [&](v1::Record record) -> Status {
    ETALON_RETURN_IF_ERROR(runtime.Interrupted());
    const bool has_ttl = ttl_spaces.contains(record.space());
    return output.Write(std::move(record), has_ttl);
  };
  const Result<backup::Gaps> gaps = backup::ExportBackupRecords(
      *store, runtime, manifest, selection,
      {.allow_partial = options.read.allow_partial, .skip_damaged = options.skip_damaged}, write);
  runtime.EraseProgress();
  ETALON_RETURN_IF_ERROR(backup::WithOtherBackups(gaps.status(), *store, runtime.UnixMillis(),
                                                  found, selection.places()));
  return output.Commit(format, *gaps, manifest.id, manifest.replay.get());
}

}  // namespace

Status Export(Target& target, Format format, const ExportOptions& options) {
  ETALON_ASSIGN_OR_RETURN(ExportOutput output, ExportOutput::Create(options.file));
  ETALON_ASSIGN_OR_RETURN(const Schema schema, FetchSchema(target));
  const std::string& space = options.selection.space;
  if (!space.empty()) ETALON_RETURN_IF_ERROR(CheckSpace(schema.spaces, space));
  ETALON_ASSIGN_OR_RETURN(
      const auto selection,
      backup::Selection::Parse(options.selection, schema.shard_by, schema.bucket_count));
  BackupRuntime runtime(BackupRuntime::Use::kExport);
  for (const std::string& closed : schema.closed_spaces) {
    if (!space.empty()) break;
    runtime.OnWarning(Unavailable(Reason::kUnknownSpace,
                                  "the space " + closed + " is closed, so it is not exported"));
  }
  const auto write = [&](v1::Record record) {
    // A space that was added during the export may have a TTL.
    const bool has_ttl = schema.default_ttl_millis.contains(record.space()) ||
                         !schema.spaces.contains(record.space());
    return output.Write(std::move(record), has_ttl);
  };
  ETALON_ASSIGN_OR_RETURN(
      const backup::Gaps gaps,
      backup::ExportRecords(*RoutersOf(target), runtime, selection, options.read, write));
  runtime.EraseProgress();
  return output.Commit(format, gaps, /*backup_id=*/"");
}

Status ExportSalvage(const TargetOptions& target, Duration timeout, Format format,
                     const ExportOptions& options, bool* complete) {
  ETALON_ASSIGN_OR_RETURN(ExportOutput output, ExportOutput::Create(options.file));
  ETALON_ASSIGN_OR_RETURN(const OpenedStorages collection,
                          OpenStorages(target, options.storages, timeout));
  BackupRuntime runtime(BackupRuntime::Use::kExport);
  const Result<backup::Gaps> gaps =
      backup::ExportSalvage(*collection.storages, runtime, options.salvage, options.selection,
                            options.read.patience, [&output](v1::Record record, bool has_ttl) {
                              return output.Write(std::move(record), has_ttl);
                            });
  runtime.EraseProgress();
  if (!gaps.ok()) return collection.login->Explain(gaps.status());
  *complete = !gaps->partial();
  return output.Commit(format, *gaps, /*backup_id=*/"");
}

Status ExportFromBackup(Format format, const ExportOptions& options) {
  // The output comes first, so that an import behind a pipe learns of any later failure.
  ETALON_ASSIGN_OR_RETURN(ExportOutput output, ExportOutput::Create(options.file));
  BackupRuntime runtime;
  const std::jthread watchdog(LimitExportCleanup, &runtime);
  const Status status = CopyBackupToOutput(std::move(output), runtime, format, options);
  if (status.ok()) return OkStatus();
  ExitIfInterrupted();
  // Messages quote manifests and the responses of object stores.
  constexpr std::size_t kMaxBytes = 4096;
  return {status.code(), status.reason(), text::Printable(status.message(), kMaxBytes)};
}

}  // namespace etalon::ctl
