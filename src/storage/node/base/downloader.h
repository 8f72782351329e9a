// Copies files from another replica part by part, in bounded memory, and verifies them. The owner
// carries the messages and decides when to request more. Core executor only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "env/env.h"
#include "env/task_scope.h"

namespace etalon::storage {

class Downloader {
 public:
  struct File {
    std::string partial_path;
    std::string path;  // The file gets this name once it is durable and verified.
    std::uint64_t size = 0;
    // Of the whole file. If it is set, a part waits in memory for the parts before it.
    std::optional<std::uint32_t> crc = std::nullopt;
  };

  struct Options {
    std::uint64_t part_bytes = 0;
    // A file is synced after this many written bytes, and after its last part.
    std::uint64_t sync_bytes = std::numeric_limits<std::uint64_t>::max();
    Duration first_retry{};
    Duration longest_retry{};
    // Whether a request for a further part postpones the retry of the earlier ones.
    bool requests_postpone_retry = false;
    // Verifies a complete file in the read pool, so it must own what it uses. It may be null.
    std::function<Status(const std::string& path)> check = nullptr;
    ReadPriority check_priority = ReadPriority::kBackground;
  };

  struct Callbacks {
    std::function<void(std::uint32_t file, std::uint64_t offset, std::uint32_t size)> request;
    // A part other than the very last one has been written, so the window has space again.
    std::function<void()> written;
    // One of these two ends the download. It is called from a task of its own, and may destroy the
    // downloader. `done` reports that all files are durable, or that the local disk has failed.
    std::function<void(const Status&)> damaged;
    std::function<void(const Status&)> done;
  };

  // `disk` is env.disk or its bulk lane.
  Downloader(Env& env, Disk& disk, Options options, Callbacks callbacks)
      : env_(env), disk_(disk), options_(std::move(options)), callbacks_(std::move(callbacks)) {}

  // Runs `job` before all later writes, and then `then`. A failure ends the download instead.
  void Submit(DiskJob job, std::function<void()> then);
  // Only before the first RequestMore. Files are requested in the order of their numbers.
  void Add(std::uint32_t number, File file);
  // Requests parts until `requested` of them are not yet submitted to the disk, or `buffered` are
  // not yet written.
  void RequestMore(std::size_t requested, std::size_t buffered);
  // The same for at most one part. Returns whether it requested one.
  bool RequestOne(std::size_t requested, std::size_t buffered);
  // Ignores the part and returns false unless it is requested and has the right size.
  bool OnPart(std::uint32_t file, std::uint64_t offset, std::string data);
  // If the retry delay has passed, doubles it and requests the missing parts again. Each part that
  // arrives resets the delay.
  void OnTick();

  // Whether a requested part is missing.
  bool waiting() const { return !parts_.empty(); }
  // Whether any part is missing.
  bool receiving() const { return waiting() || files_.lower_bound(next_.first) != files_.end(); }

 private:
  // The number of a file and an offset in it.
  using PartId = std::pair<std::uint32_t, std::uint64_t>;
  struct Part {
    std::uint32_t size = 0;
    std::optional<std::string> data = std::nullopt;
  };
  using Parts = std::map<PartId, Part>;
  struct Progress {
    File file;
    std::uint64_t submitted_bytes = 0;
    std::uint32_t crc = 0;
  };

  void RestartRetryTimer() { retry_at_ = env_.clock.Now() + retry_after_; }
  Parts::iterator Write(Parts::iterator part);
  void OnWritten(std::uint32_t number, bool last);
  void Verify(std::uint32_t number);
  void Publish(std::uint32_t number);
  void End(std::function<void(const Status&)>& callback, const Status& status);

  Env& env_;
  Disk& disk_;
  const Options options_;
  Callbacks callbacks_;

  std::map<std::uint32_t, Progress> files_;  // Those that lack their final name.
  PartId next_;                              // All parts before it were requested.
  Parts parts_;                              // Requested, and not yet submitted to the disk.
  std::size_t writing_ = 0;                  // Parts.
  std::uint64_t unsynced_bytes_ = 0;
  SteadyTime retry_at_;
  Duration retry_after_ = options_.first_retry;
  TaskScope tasks_;
};

}  // namespace etalon::storage
