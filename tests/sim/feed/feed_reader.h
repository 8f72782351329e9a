// An application that reads the change feed through the real Watcher, and checks what it receives.
// It stalls, disconnects and resumes from its token at random times.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "sim/feed/linked_writes.h"
#include "sim/feed/lost_history.h"
#include "sim/feed/mirror.h"
#include "sim/feed/paged_client.h"

namespace etalon::sim {

class FeedReader {
 public:
  struct Options {
    std::string name;
    api::v1::WatchRequest selection = {};
    bool mirrors = false;   // It scans after its first response, and keeps a mirror.
    bool restarts = false;  // It often discards its token, so that there are many starts.
  };
  enum class Mode : std::uint8_t {
    kErratic,
    kSteady,   // It reads all the time.
    kStopped,  // It keeps its token, and has no call.
  };
  struct Counts {
    std::uint64_t events = 0;
    std::uint64_t starts = 0;
    std::uint64_t resumes = 0;
    std::uint64_t expired = 0;  // Failures with CURSOR_EXPIRED.
    std::uint64_t changed = 0;  // Failures with HISTORY_CHANGED.
    std::uint64_t late = 0;     // Those of either kind that came after events beyond the gap.
  };

  // The references must outlive the instance, which lives as long as its world runs.
  FeedReader(Collection& collection, const LinkedWrites& writes, LostHistory& losses,
             Counts& counts, Options options);

  // A new reader is stopped.
  void SetMode(Mode mode);
  // Replaces its call, if it has one.
  void Reconnect();
  // Its scan may have seen writes that are lost without a trace in any journal.
  void DropMirror();

  const Options& options() const { return options_; }
  const std::string& failure() const { return failure_; }
  bool started() const { return stream_.has_value(); }
  const std::vector<std::string>& unavailable_shards() const { return unavailable_; }
  // Whether it has received this write or a later one, or need not receive it.
  bool HasReached(std::size_t key, std::uint64_t number) const;
  // Describes how it differs from the records. Empty if it has caught up.
  std::string Compare(const ScannedRecords& records) const;

 private:
  // What it knows since it last started without a token.
  struct Stream {
    std::string first_token;
    std::uint64_t horizon = 0;  // Writes with higher numbers were sent after the first response.
    std::map<std::size_t, std::uint64_t> heads = {};  // The last write that it has, by key.
    bool scanning = false;
    bool wants_mirror = false;
    std::optional<Mirror> mirror = std::nullopt;
    // A shard learns of its rollback only from its peers, and events can pass in the meantime. So
    // after history is rewritten, a gap is no failure if the stream then ends with an error.
    std::string gap = {};
  };

  void ActLater();
  void Act();
  void ConnectAfter(Duration delay);
  void Connect();
  void OnResponse(const api::v1::WatchResponse& response);
  void Begin();
  void CheckEvent(const api::v1::ChangeEvent& event);
  void Confirm();
  void OnEnd(const Status& status);
  void DiscardToken();
  void Fail(const std::string& what);

  Collection& collection_;
  const LinkedWrites& writes_;
  LostHistory& losses_;
  Counts& counts_;
  const Options options_;
  Random random_;
  PagedClient watch_{collection_};
  PagedClient confirmation_{collection_};
  api::v1::WatchRequest request_ = options_.selection;  // With the latest token.
  Mode mode_ = Mode::kStopped;
  std::uint64_t mode_changes_ = 0;
  std::optional<Stream> stream_;
  std::vector<std::string> unavailable_;
  std::string last_end_;
  std::string failure_;
};

}  // namespace etalon::sim
