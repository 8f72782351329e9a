#include "backup/archive/archiver.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "backup/archive/archive_run.h"
#include "backup/archive/seal_chain.h"
#include "backup/journal/journal_replicas.h"
#include "backup/shard_finder.h"
#include "common/random.h"
#include "common/text/utf8.h"

namespace etalon::backup {
namespace {

// A base can be deleted or found damaged.
constexpr Duration kBaseCheckPeriod = std::chrono::minutes(10);
constexpr std::size_t kMaxProblemBytes = 600;

// Starts a new ArchiveRun whenever one has ended, and reports after each interval.
class Archiver {
 public:
  Archiver(Storages& storages, const StoreOpener& open, Runtime& runtime,
           const ArchiveOptions& options)
      : storages_(storages), open_(open), runtime_(runtime), options_(options) {}

  Status Run() {
    const Duration interval = options_.interval;
    Random random(runtime_.RandomId());
    Backoff backoff(std::chrono::milliseconds(250),
                    std::min<Duration>(interval, std::chrono::seconds(30)));
    for (SteadyTime seal_at = runtime_.Now();;) {
      const Status status = SealInterval(seal_at);
      ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
      if (status.ok()) {
        backoff.Reset();
        seal_at = run_->is_hurried() ? runtime_.Now()
                                     : std::max(seal_at + interval, runtime_.Now() + interval / 2);
      } else if (status.code() == Code::kAborted) {
        // The other archiver seals first from now on, for as long as it lives.
        seal_at = runtime_.Now() + interval * 5 / 4;
        run_.reset();
        continue;
      }
      Report(status);
      if (status.ok()) continue;
      if (run_ && !run_->can_continue()) run_.reset();
      runtime_.Sleep(backoff.Next(random));
    }
  }

 private:
  Status SealInterval(SteadyTime seal_at) {
    if (!run_) {
      ETALON_RETURN_IF_ERROR(finder_.AskSeeds().status());
      finder_.AskUnknownSeeds();
      if (store_ == nullptr) {
        ETALON_ASSIGN_OR_RETURN(store_, open_());
      }
      run_.emplace(ArchiveRun::Context{storages_, finder_, replicas_, *store_, runtime_, options_});
      ETALON_RETURN_IF_ERROR(run_->Open());
    }
    return run_->SealInterval(seal_at);
  }

  void Report(const Status& status) {
    std::string problem = status.ok() ? run_->problem() : status.message();
    if (run_ && run_->last().window() != 0) {
      report_.set_archived_millis(static_cast<std::uint64_t>(CompleteMillis(run_->last())));
    }
    if (status.ok()) {
      if (const Status checked = CheckBase(run_->last()); !checked.ok() && problem.empty()) {
        problem = "the backups cannot be listed: " + checked.message();
      }
    }
    report_.set_problem(text::Printable(problem, kMaxProblemBytes));
    if (options_.on_report) options_.on_report(report_);
    const ShardFinder::TopologyPtr topology = finder_.topology();
    if (!topology) return;
    std::vector<v1::JournalRequest> requests;
    for (const v1::ShardInfo& shard : topology->shards()) {
      if (replicas_.IsBackingOff(ShardUid(shard.uid()))) continue;
      v1::JournalRequest& request = requests.emplace_back();
      request.set_kind(v1::JournalRequest::REPORT);
      request.mutable_cursor()->set_shard(shard.uid());
      *request.mutable_archive() = report_;
    }
    replicas_.Send(requests);
  }

  Status CheckBase(const v1::Seal& seal) {
    const SteadyTime now = runtime_.Now();
    if (report_.window() == seal.window() && !report_.needs_base() && now < check_base_at_) {
      return OkStatus();
    }
    ETALON_ASSIGN_OR_RETURN(const bool has_base, WindowHasBase(*store_, runtime_, replicas_,
                                                               finder_.deployment(), seal));
    report_.set_window(seal.window());
    report_.set_needs_base(!has_base);
    check_base_at_ = now + kBaseCheckPeriod;
    return OkStatus();
  }

  Storages& storages_;
  const StoreOpener& open_;
  Runtime& runtime_;
  const ArchiveOptions& options_;
  ShardFinder finder_{storages_};
  JournalReplicas replicas_{storages_, finder_, runtime_};
  ObjectStore* store_ = nullptr;
  std::optional<ArchiveRun> run_;
  v1::ArchiveReport report_;
  SteadyTime check_base_at_;
};

}  // namespace

Status RunArchiver(Storages& storages, const StoreOpener& open, Runtime& runtime,
                   const ArchiveOptions& options) {
  if (options.interval < std::chrono::seconds(1) || options.interval > std::chrono::hours(1)) {
    return InvalidArgument("the archiver's interval must be from 1 to 3600 seconds");
  }
  return Archiver(storages, open, runtime, options).Run();
}

}  // namespace etalon::backup
