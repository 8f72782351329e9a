// etalonctl watch.
#include <fmt/format.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <future>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "common/check.h"
#include "ctl/commands.h"
#include "ctl/feed/change_lines.h"
#include "ctl/feed/commands.h"
#include "ctl/files/token_file.h"
#include "ctl/store_client.h"
#include "env/posix/errno_status.h"

namespace etalon::ctl {
namespace {

std::atomic<int> stop_event = -1;  // It stays open, because the signal handlers stay too.

// Closes the client after SIGINT or SIGTERM, or when the reader of standard output has exited.
class WatchStopper {
 public:
  explicit WatchStopper(client::Client* client) {
    stop_event = ::eventfd(0, EFD_CLOEXEC);
    ETALON_CHECK(stop_event >= 0, "cannot create an eventfd");
    thread_ = std::jthread([this, client] { Run(client); });
    std::signal(SIGINT, Wake);
    std::signal(SIGTERM, Wake);
    std::signal(SIGPIPE, SIG_IGN);
  }
  WatchStopper(const WatchStopper&) = delete;
  WatchStopper& operator=(const WatchStopper&) = delete;
  ~WatchStopper() {
    finished_.set_value();
    Wake(0);
  }

  bool stopping() const { return stopping_; }

 private:
  static void Wake(int /*signal*/) { ::eventfd_write(stop_event, 1); }

  void Run(client::Client* client) {
    std::array<pollfd, 2> fds = {{{stop_event, POLLIN, 0}, {STDOUT_FILENO, 0, 0}}};
    while (::poll(fds.data(), fds.size(), -1) < 0 && errno == EINTR) continue;
    stopping_ = true;
    client->Close();
    if (finished_.get_future().wait_for(std::chrono::seconds(10)) == std::future_status::timeout) {
      ::_exit(1);  // The output is blocked. Standard error may be the same pipe.
    }
  }

  std::atomic<bool> stopping_ = false;
  std::promise<void> finished_;
  std::jthread thread_;
};

// Prints batches, and keeps the token file behind the output.
class ChangePrinter {
 public:
  explicit ChangePrinter(const FeedOptions& options) : options_(options) {}

  // CANCELLED means that the reader of the output has exited.
  Status Print(const client::ChangeBatch& batch) {
    ReportDelay(batch);
    const std::string lines = ChangeLines(batch);
    for (std::string_view rest = lines; !rest.empty();) {
      const ssize_t written = ::write(STDOUT_FILENO, rest.data(), rest.size());
      if (written < 0 && errno == EPIPE) return {Code::kCancelled, Reason::kNone, "closed pipe"};
      if (written < 0 && errno != EINTR) return OutputError();
      if (written > 0) rest.remove_prefix(written);
    }
    unsaved_ = batch.token;
    // Three syncs for every batch would not keep up with a stream of small ones.
    return batch.confirms || Clock::now() >= next_save_ ? Save() : OkStatus();
  }

  Status Save() {
    if (options_.token_file.empty() || unsaved_.empty()) return OkStatus();
    next_save_ = Clock::now() + std::chrono::seconds(1);
    const std::string token = std::exchange(unsaved_, {});
    // Pipes and terminals cannot be synced.
    if (::fdatasync(STDOUT_FILENO) != 0 && errno != EINVAL) return OutputError();
    return WriteTokenFile(options_.token_file, token);
  }

 private:
  using Clock = std::chrono::steady_clock;

  static Status OutputError() { return ErrnoStatus(errno, "cannot write to standard output"); }

  void ReportDelay(const client::ChangeBatch& batch) {
    std::string delay;
    if (batch.outage) {
      delay = "retrying: " + batch.outage->message;
    } else if (!batch.unavailable_shards.empty()) {
      delay = fmt::format("the changes of unavailable shards are delayed: {}",
                          fmt::join(batch.unavailable_shards, ", "));
    }
    if (delay == delay_) return;
    delay_ = delay;
    std::fprintf(stderr, "etalonctl: %s\n",
                 delay.empty() ? "all shards are being read again" : delay.c_str());
  }

  const FeedOptions& options_;
  std::string unsaved_;  // The token after all that is printed, unless the file has it.
  Clock::time_point next_save_;
  std::string delay_;
};

Status ExplainWatchError(const client::Error& error, const FeedOptions& options, bool resumed) {
  Status status = ToStatus(error);
  if (ExitCode(status) == kExitFeedGap) {
    const std::string file =
        options.token_file.empty() ? "" : "delete " + options.token_file + ", ";
    return {status.code(), status.reason(),
            fmt::format("{}. To continue, {}take a new token with --token-only, and export again",
                        status.message(), file)};
  }
  if (!resumed || status.code() != Code::kInvalidArgument) return status;
  return status.Annotate("cannot resume from " + options.token_file);
}

}  // namespace

Status WatchChanges(Target& target, const FeedOptions& options) {
  api::v1::WatchRequest request = options.request;
  if (!options.token_file.empty()) {
    ETALON_ASSIGN_OR_RETURN(*request.mutable_resume_token(), ReadTokenFile(options.token_file));
  }
  const bool resumed = !request.resume_token().empty();
  if (resumed && options.token_only) {
    return FailedPrecondition(Reason::kNone, options.token_file +
                                                 " exists; to skip the changes after its token, "
                                                 "delete it first");
  }
  ETALON_RETURN_IF_ERROR(target.Connect());
  if (options.shard_key) {
    if (options.shard_key->starts_with("bucket:")) {
      return InvalidArgument("--shard-key needs a sharding key, not a bucket");
    }
    ETALON_ASSIGN_OR_RETURN(const v1::Target key, ParseKey(target, *options.shard_key));
    *request.mutable_sharding_key() = ToShardingKey(key);
  }
  ETALON_ASSIGN_OR_RETURN(const auto store, StoreClient::Open(target, StoreClient::Use::kBulk));
  client::Cursor<client::ChangeBatch> batches = store->client().Watch(std::move(request));
  if (options.token_only) {
    const client::ChangeBatch* first = batches.Next();
    if (first == nullptr) return ToStatus(batches.error().value());
    return WriteTokenFile(options.token_file, first->token);
  }

  const WatchStopper stopper(&store->client());
  ChangePrinter printer(options);
  for (const client::ChangeBatch& batch : batches) {
    const Status printed = printer.Print(batch);
    if (printed.code() == Code::kCancelled) return printer.Save();
    ETALON_RETURN_IF_ERROR(printed);
  }
  ETALON_RETURN_IF_ERROR(printer.Save());
  const client::Error& error = batches.error().value();
  const bool stopped = stopper.stopping() && ToStatus(error).code() == Code::kCancelled;
  return stopped ? OkStatus() : ExplainWatchError(error, options, resumed);
}

}  // namespace etalon::ctl
