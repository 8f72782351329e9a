// The meeting point of one node and its gRPC streams: where received messages go, and where reply
// addresses lead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/logger.h"
#include "common/status.h"
#include "common/unique_function.h"
#include "env/transport.h"
#include "rpc/completions.h"
#include "rpc/frames.h"
#include "rpc/limits.h"
#include "rpc/stall_detector.h"

namespace etalon::rpc {

// Where messages to one reply address go: an incoming stream or an incoming unary call. On the
// loop, but for BeginClose.
class Sink {
 public:
  virtual ~Sink() = default;
  virtual SendResult Push(std::string_view message) = 0;
  // The server stops: end as soon as nothing that was received waits for an answer.
  virtual void BeginClose() = 0;
  // The process stood still. A sink that uses Endpoint::DeliverWrites must end, because some of its
  // messages may be dropped.
  virtual void OnStall() {}
  // The node has parked this many of the sink's calls, the latest for `shard`. It bounds them
  // itself, so they do not count against the sink's limits.
  virtual void SetParked(std::size_t /*calls*/, std::size_t /*bytes*/, std::string_view /*shard*/) {
  }
  // The name of the authenticated caller, or empty if it has none.
  virtual std::string User() const = 0;
};

// Threads: any. Held by shared_ptr by all streams and calls, so it outlives the node; after Close
// it reaches neither the node nor its executor.
class Endpoint {
 public:
  // The node's entry point; runs on the core executor.
  using Receiver = std::function<void(const NodeName& from, Lane lane, std::string_view message)>;
  // A stream to a named node has ended, and everything that came over it was handed on: what was
  // sent on it and is not answered will not be. Runs on the core executor.
  using EndWatcher = std::function<void(const NodeName& peer, Lane lane)>;

  // `stopping`: why calls are refused while the process stops, as a reason of its kind.
  Endpoint(Loop loop, Logger& log, const Limits& limits = {},
           Reason stopping = Reason::kStorageIsDisabled);

  // Before the first message can arrive.
  void SetReceiver(Receiver receiver);
  void SetEndWatcher(EndWatcher watcher);  // optional; before the first stream is opened

  // Posts one task that hands the frame's messages to the receiver, in order, and then runs
  // `handled`.
  void Deliver(NodeName from, Lane lane, Frame frame, UniqueFunction<void()> handled);

  // Like Deliver, but drops the messages that have not reached the receiver when a stall is
  // noticed. On the loop.
  void DeliverWrites(NodeName from, Lane lane, Frame frame, UniqueFunction<void()> handled);

  // Starts to detect stalls of the loop. After each one, `on_stall` runs, and then Sink::OnStall.
  // Call it on the loop or just before that runs. The endpoint must outlive the loop's run.
  void WatchForStalls(const Clock& clock, std::function<void()> on_stall);
  // Handles a stall, if there was one, and returns the number of stalls so far. On the loop, but
  // neither from the node nor under the mutex of a stream.
  std::uint64_t PollStalls();
  // Whether there was a stall that is not handled yet. Anywhere on the loop.
  bool StallPending() const { return stall_detector_ && stall_detector_->Pending(); }

  // The watcher gets the name of each limit that rejects a call. Set it before the loop runs.
  void SetRejectionWatcher(std::function<void(std::string_view limit)> watcher) {
    rejection_watcher_ = std::move(watcher);
  }
  // On the loop.
  void NoteRejection(std::string_view limit) const {
    if (rejection_watcher_) rejection_watcher_(limit);
  }

  // Posts `task`; not after Close.
  void Later(UniqueFunction<void()> task);

  // Posts one task that runs `first` and then tells the watcher.
  void DeliverEnd(NodeName peer, Lane lane, UniqueFunction<void()> first);

  // Gives `sink` a reply address of its own: "<prefix>-<number>". Empty once BeginClose was called.
  NodeName Register(std::string_view prefix, std::shared_ptr<Sink> sink);
  void Unregister(const NodeName& name);
  std::shared_ptr<Sink> Find(const NodeName& name) const;

  // One more unary call in progress; false when there are too many. Status requests have a few
  // extra places, so that they can report this limit.
  bool AdmitUnary(bool status_request = false);
  void ReleaseUnary();

  // Asks every sink to end, and lets no new one in.
  void BeginClose();
  // Nothing is posted after this returns, and tasks posted before do nothing. To be called before
  // the node or its executor go away, on the core executor or when it does not run.
  void Close();

  Loop loop() const { return loop_; }
  const Limits& limits() const { return limits_; }
  Status Stopping() const {
    return Unavailable(stopping_, "this process is stopping: use another one");
  }
  Counters& counters() { return counters_; }
  void Log(LogLevel level, std::string_view event, std::initializer_list<LogField> fields);

 private:
  struct Inbox {  // shared with posted tasks
    std::mutex mutex;
    bool open = true;  // written under the mutex
    Receiver receiver;
    EndWatcher end_watcher;
  };

  // With `stalls`, only messages that follow no further stall are delivered.
  void Post(NodeName from, Lane lane, Frame frame, std::optional<std::uint64_t> stalls,
            UniqueFunction<void()> handled);
  void PollRegularly(const Clock& clock);
  std::map<NodeName, std::shared_ptr<Sink>> Sinks() const;

  const Loop loop_;
  Logger& log_;
  const Limits limits_;
  const Reason stopping_;
  Counters counters_;
  const std::shared_ptr<Inbox> inbox_;

  // These are used only on the loop.
  std::optional<StallDetector> stall_detector_;
  std::function<void()> on_stall_;
  std::uint64_t stalls_ = 0;
  std::function<void(std::string_view limit)> rejection_watcher_;

  mutable std::mutex mutex_;
  std::map<NodeName, std::shared_ptr<Sink>> sinks_;
  std::uint64_t next_number_ = 1;
  std::size_t unary_calls_ = 0;
  bool closing_ = false;
};

}  // namespace etalon::rpc
