// What both ends of a stream of frames do alike: all that is queued in one turn of the loop is one
// frame, and so is all that queues while a write is in flight; reading stops while too much of what
// was read is not handled yet.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "common/unique_function.h"
#include "env/transport.h"
#include "rpc/frames.h"
#include "rpc/limits.h"

namespace etalon::rpc {

// Base: ClientCall or ServerCall. Messages are raw bytes, so that a malformed frame can be told
// from the end of the stream.
//
// Threads: everything on the loop, but for Enqueue.
template <class Base>
class FrameStream : public Base {
 protected:
  template <class... BaseArgs>
  FrameStream(const Limits& limits, std::size_t queue_bound, Counters& counters, BaseArgs&&... args)
      : Base(std::forward<BaseArgs>(args)...),
        limits_(limits),
        counters_(counters),
        outbox_(queue_bound, limits.frame, limits.frame_messages) {}

  SendResult Enqueue(std::string_view message) {
    std::lock_guard lock(mutex_);
    return EnqueueLocked(message);
  }

  SendResult EnqueueLocked(std::string_view message) {
    if (closed_) return SendResult::kUnknown;
    if (!outbox_.Push(message)) {
      ++counters_.refused_full;
      FullLocked();
      return SendResult::kFull;
    }
    WriteLocked();
    return SendResult::kQueued;
  }

  // The node is done with `bytes` of what was received. On the loop.
  void Handled(std::size_t bytes) {
    std::lock_guard lock(mutex_);
    unhandled_ -= bytes;
    ReadLocked();
    IdleLocked();
  }

  bool HasToWriteLocked() const {
    return !writing_ && !closed_ && (!outbox_.empty() || closing_due_);
  }

  // The next write begins at the end of the loop's turn, with all that was queued in it.
  void WriteLocked() {
    if (!HasToWriteLocked() || std::exchange(write_due_, true)) return;
    Later([this] {
      std::lock_guard lock(mutex_);
      write_due_ = false;
      WriteNowLocked();
      IdleLocked();
    });
  }

  void WriteNowLocked() {
    if (!HasToWriteLocked() || !MayWriteLocked()) return;
    // Of calls, whichever end this is: each message of one side is answered by one of the other. Of
    // what is no call it says little, but frames are bounded in bytes, too.
    const std::uint64_t unanswered = sent_ > received_ ? sent_ - received_ : received_ - sent_;
    Frame frame = outbox_.Take((unanswered + outbox_.messages()) / kFramesAtWork);
    sent_ += frame.messages();
    if (std::exchange(closing_due_, false)) frame.SetClosing();
    ++counters_.frames_sent;
    counters_.messages_sent += frame.messages();
    outgoing_ = EncodeFrame(std::move(frame));
    writing_ = true;
    write_began_ = std::chrono::steady_clock::now();
    this->StartWrite(&outgoing_);
  }

  // Starts the next read if none is in flight and there is room for what it brings. On the loop.
  void ReadLocked() {
    if (reading_ || reads_ended_) return;
    if (!abandoned_ && (unhandled_ > limits_.unhandled || BusyLocked())) return;
    reading_ = true;
    this->StartReadLast(&incoming_);
  }

  // No message goes out any more; what waits is dropped.
  void StopWritingLocked() {
    closed_ = true;
    closing_due_ = false;
    outbox_.Clear();
  }

  // ---- what the two ends do differently ----

  // Runs `task` on the loop, after all that is queued there now. The stream stays until then.
  virtual void Later(UniqueFunction<void()> task) = 0;

  // A frame came. Without the mutex. Handled(bytes) must follow, from anywhere.
  virtual void Received(Frame frame, std::size_t bytes) = 0;
  virtual void MalformedLocked() = 0;
  virtual void ReadsEndedLocked() = 0;  // the peer half-closed, or the stream broke
  virtual void FullLocked() {}
  virtual bool BusyLocked() const { return false; }
  virtual bool MayWriteLocked() const { return true; }
  virtual void WrittenLocked() {}  // The queue has become shorter.
  virtual void IdleLocked() = 0;   // something ended: perhaps all did

  void OnReadDone(bool ok) final {
    const std::size_t bytes = ok ? incoming_.Length() : 0;
    std::optional<Frame> frame;
    if (ok) frame = DecodeFrame(&incoming_);
    bool wanted = true;
    {
      std::lock_guard lock(mutex_);
      reading_ = false;
      if (!frame) {
        reads_ended_ = true;
        if (ok) {
          ++counters_.malformed;
          MalformedLocked();
        }
        ReadsEndedLocked();
        return;
      }
      wanted = !abandoned_;
      received_ += frame->messages();
      if (wanted) unhandled_ += bytes;
    }
    if (wanted) {
      ++counters_.frames_received;
      Received(*std::move(frame), bytes);  // before the next read starts: frames stay in order
    }
    std::lock_guard lock(mutex_);
    ReadLocked();
  }

  void OnWriteDone(bool ok) final {
    std::lock_guard lock(mutex_);
    writing_ = false;
    outgoing_.Clear();
    if (!ok) StopWritingLocked();
    WriteNowLocked();
    WrittenLocked();
    IdleLocked();
  }

  const Limits limits_;
  Counters& counters_;

  std::mutex mutex_;
  Outbox outbox_;
  grpc::ByteBuffer outgoing_;
  grpc::ByteBuffer incoming_;
  std::size_t unhandled_ = 0;
  std::uint64_t sent_ = 0;      // messages
  std::uint64_t received_ = 0;  // the same
  bool write_due_ = false;
  bool writing_ = false;
  std::chrono::steady_clock::time_point write_began_;  // the one in flight
  bool reading_ = false;
  bool reads_ended_ = false;
  bool abandoned_ = false;
  bool closed_ = false;       // for writing
  bool closing_due_ = false;  // the next frame says `closing`
};

}  // namespace etalon::rpc
