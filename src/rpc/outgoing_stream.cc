#include "rpc/outgoing_stream.h"

#include <utility>

#include "rpc/status_mapping.h"

namespace etalon::rpc {

OutgoingStream::OutgoingStream(Options options)
    : FrameStream(options.limits, options.queue_bound, *options.counters),
      options_(std::move(options)) {}

std::shared_ptr<OutgoingStream> OutgoingStream::Open(Options options) {
  auto stream = std::make_shared<OutgoingStream>(std::move(options));
  stream->self_ = stream;
  for (const auto& [name, value] : stream->options_.metadata) {
    stream->context_.AddMetadata(name, value);
  }
  stream->writing_ = true;
  stream->reading_ = true;  // not before OnAccepted
  stream->StartCall(stream->options_.channel, stream->options_.method, &stream->context_,
                    stream->options_.loop.completions.main());
  return stream;
}

void OutgoingStream::Later(UniqueFunction<void()> task) {
  options_.loop.executor.Post(
      [self = shared_from_this(), task = std::move(task)]() mutable { task(); });
}

void OutgoingStream::Cancel() {
  {
    std::lock_guard lock(mutex_);
    StopWritingLocked();
    abandoned_ = true;
  }
  context_.TryCancel();
  // What still comes in is read and dropped, so that the end of the stream is seen.
  Later([this] {
    std::lock_guard lock(mutex_);
    ReadLocked();
  });
}

bool OutgoingStream::usable() {
  std::lock_guard lock(mutex_);
  return !closed_ && !peer_closes_;
}

bool OutgoingStream::peer_closes() {
  std::lock_guard lock(mutex_);
  return peer_closes_;
}

bool OutgoingStream::established() {
  std::lock_guard lock(mutex_);
  return established_;
}

void OutgoingStream::Received(Frame frame, std::size_t bytes) {
  if (frame.closing()) {
    std::lock_guard lock(mutex_);
    peer_closes_ = true;
    IdleLocked();
  }
  options_.on_frame(std::move(frame), [self = shared_from_this(), bytes] { self->Handled(bytes); });
}

void OutgoingStream::MalformedLocked() {
  malformed_ = true;
  ++counters_.streams_cut;
  context_.TryCancel();
}

void OutgoingStream::ReadsEndedLocked() {
  StopWritingLocked();
  EndCall();
}

void OutgoingStream::IdleLocked() {
  if (!peer_closes_ || half_closed_ || writing_ || !outbox_.empty() || reads_ended_) return;
  half_closed_ = true;
  closed_ = true;
  StartWritesDone();
}

void OutgoingStream::OnAccepted(bool ok) {
  std::lock_guard lock(mutex_);
  established_ = ok;
  reading_ = false;
  ReadLocked();
}

void OutgoingStream::OnDone(const grpc::Status& status) {
  ++counters_.streams_broken;
  const std::shared_ptr<OutgoingStream> self = std::move(self_);
  options_.on_end(
      self,
      malformed_
          ? InvalidArgument(
                "the peer sent an invalid frame: check that both sides run compatible versions")
          : FromGrpc(status, context_));
}

}  // namespace etalon::rpc
