#include "ctl/backup/archiver_command.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "backup/archive/archiver.h"
#include "backup/stores/open_store.h"
#include "common/text/utf8.h"
#include "common/zoned_time/zoned_time.h"
#include "ctl/backup/archiver_log.h"
#include "ctl/backup/runtime.h"
#include "ctl/backup/storages.h"

namespace etalon::ctl {
namespace {

// The archiver runs for months, so it logs changes of its state instead of every retry.
class ArchiverRuntime final : public BackupRuntime {
 public:
  void OnProgress(const backup::Progress& /*progress*/) override {}
  void OnRetry(const Status& /*why*/, const std::string& /*limit*/) override {}

  void OnWarning(const Status& fault) override {
    const std::lock_guard lock(log_mutex_);
    Print(log_.OnWarning(fault.message(), Now()));
  }

  void OnReport(const v1::ArchiveReport& report) {
    if (!Interrupted().ok()) return;
    const std::lock_guard lock(log_mutex_);
    Print(log_.OnReport(report, Now()));
  }

  void OnProblem(const Status& problem) {
    v1::ArchiveReport report;
    report.set_problem(problem.message());
    OnReport(report);
  }

  void Print(const std::optional<std::string>& line) const {
    constexpr std::size_t kMaxBytes = 2000;
    if (!line) return;
    std::fprintf(stderr, "%s %s\n", FormatUtcTime(UnixMillis()).c_str(),
                 text::Printable(*line, kMaxBytes).c_str());
  }

 private:
  std::mutex log_mutex_;
  ArchiverLog log_;
};

class ArchiverCommand {
 public:
  ArchiverCommand(const BackupOptions& options, const TargetOptions& target, Duration timeout)
      : options_(options), target_(target), timeout_(timeout) {}

  Status Run() {
    const Status status = Archive();
    return runtime_.Interrupted().ok() ? status : OkStatus();
  }

 private:
  Status Archive() {
    ETALON_ASSIGN_OR_RETURN(const OpenedStorages collection, AwaitCollection());
    Result<std::unique_ptr<backup::ObjectStore>> store = OpenLocation();
    if (store.status().code() == Code::kInvalidArgument) return store.status();
    // After any other failure the archiver starts, because its reports tell the operator the cause.
    if (!store.ok()) runtime_.OnProblem(store.status());
    runtime_.Print("the archiver has started for " +
                   (store.ok() ? (*store)->Describe() : options_.location));
    const auto open = [&]() -> Result<backup::ObjectStore*> {
      if (!store.ok()) store = OpenLocation();
      ETALON_RETURN_IF_ERROR(store.status());
      return store->get();
    };
    return backup::RunArchiver(
        *collection.storages, open, runtime_,
        {.interval = options_.interval,
         .on_report = [this](const v1::ArchiveReport& report) { runtime_.OnReport(report); }});
  }

  Result<OpenedStorages> AwaitCollection() {
    constexpr Duration kLongestPause = std::chrono::seconds(10);
    for (Duration pause = std::chrono::milliseconds(250);;
         pause = std::min(2 * pause, kLongestPause)) {
      Result<OpenedStorages> opened = OpenStorages(target_, options_.storages, timeout_);
      if (opened.ok() || opened.status().code() == Code::kInvalidArgument) return opened;
      runtime_.OnProblem(opened.status());
      runtime_.Sleep(pause);
      ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
    }
  }

  Result<std::unique_ptr<backup::ObjectStore>> OpenLocation() {
    backup::S3Options s3 = options_.s3;
    // The archiver retries by itself, and cannot report a failure while the store is retrying.
    s3.patience = std::min(s3.patience, options_.interval);
    s3.on_warning = [this](const Status& risk) { runtime_.OnWarning(risk); };
    s3.on_retry = s3.on_warning;  // A store that hangs takes minutes to fail for good.
    s3.interrupted = [this] { return runtime_.Interrupted(); };
    return backup::OpenStore(options_.location, std::move(s3), /*create=*/true);
  }

  const BackupOptions& options_;
  const TargetOptions& target_;
  const Duration timeout_;
  ArchiverRuntime runtime_;
};

}  // namespace

Status RunArchiverCommand(const BackupOptions& options, const TargetOptions& target,
                          Duration timeout) {
  return ArchiverCommand(options, target, timeout).Run();
}

}  // namespace etalon::ctl
