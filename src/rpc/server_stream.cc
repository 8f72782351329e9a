#include "rpc/server_stream.h"

#include <grpc/grpc.h>

#include <utility>

#include "rpc/status_mapping.h"

namespace etalon::rpc {

ServerStream::ServerStream(std::shared_ptr<Endpoint> endpoint, std::unique_ptr<Incoming> call,
                           NodeName from, Lane lane, Duration patience)
    : FrameStream(endpoint->limits(), endpoint->limits().reply_queue, endpoint->counters(),
                  std::move(call)),
      endpoint_(std::move(endpoint)),
      lane_(lane),
      patience_(patience),
      from_(std::move(from)) {}

void ServerStream::Begin() {
  self_ = shared_from_this();
  address_ = endpoint_->Register("pipe", self_);
  if (address_.empty()) return Refuse(endpoint_->Stopping());
  if (from_.empty()) from_ = address_;
  StartSendInitialMetadata();  // tells the peer that the connection is good
  std::lock_guard lock(mutex_);
  ReadLocked();
}

void ServerStream::BeginForWrites() {
  carries_writes_ = true;
  if (CloseConnectionIfStale(*endpoint_)) return Refuse(DroppedAfterStall());
  Begin();
}

void ServerStream::OnStall() {
  if (!carries_writes_) return;
  CloseConnectionIfStale(*endpoint_);
  std::lock_guard lock(mutex_);
  abandoned_ = true;  // A read may have completed already.
  EndLocked(DroppedAfterStall());
}

void ServerStream::Refuse(const Status& why) {
  self_ = shared_from_this();
  std::lock_guard lock(mutex_);
  EndLocked(why);
}

void ServerStream::Later(UniqueFunction<void()> task) {
  endpoint_->Later([self = shared_from_this(), task = std::move(task)]() mutable { task(); });
}

SendResult ServerStream::Push(std::string_view message) {
  std::lock_guard lock(mutex_);
  const SendResult result = AnswerLocked(message);
  ReadLocked();
  return result;
}

SendResult ServerStream::AnswerLocked(std::string_view message) {
  if (message.size() + kFrameOverhead <= limits_.message) return EnqueueLocked(message);
  // The peer would refuse it and the stream with it.
  ++counters_.refused_full;
  endpoint_->Log(LogLevel::kError, "message_too_large",
                 {{"to", address_}, {"bytes", message.size()}});
  return SendResult::kFull;
}

void ServerStream::BeginClose() {
  std::lock_guard lock(mutex_);
  if (closed_) return;
  closing_due_ = true;
  WriteLocked();
}

void ServerStream::Received(Frame frame, std::size_t bytes) {
  CountIfPlaintext(frame.messages());
  const auto deliver = carries_writes_ ? &Endpoint::DeliverWrites : &Endpoint::Deliver;
  ((*endpoint_).*deliver)(from_, lane_, ForNode(std::move(frame)),
                          [self = shared_from_this(), bytes] { self->Handled(bytes); });
}

void ServerStream::MalformedLocked() {
  ++counters_.streams_cut;
  EndLocked(
      InvalidArgument("a message on this stream is not a valid frame: check that both sides run "
                      "compatible versions"));
}

void ServerStream::FullLocked() {
  // Without a write in flight it is only that much was said in one turn.
  if (!writing_ || std::chrono::steady_clock::now() - write_began_ < patience_) return;
  ++counters_.streams_cut;
  EndLocked(ResourceExhausted(
      "the stream was closed because its responses are not being read: read them or send less"));
}

void ServerStream::IdleLocked() {
  if (finished_ || writing_) return;
  if (end_) {
    FinishLocked(*end_);
  } else if (reads_ended_ && outbox_.empty() && !closing_due_ && QuietLocked()) {
    FinishLocked(OkStatus());
  }
}

void ServerStream::OnCancel() {
  std::lock_guard lock(mutex_);
  EndLocked(Status(Code::kCancelled, Reason::kNone, "the stream broke"));
}

void ServerStream::OnDone() {
  if (!address_.empty()) endpoint_->Unregister(address_);
  const std::shared_ptr<ServerStream> self = std::move(self_);
}

void ServerStream::EndLocked(Status why) {
  StopWritingLocked();
  reads_ended_ = true;
  if (finished_ || end_) return;
  if (!writing_) {
    FinishLocked(why);
    return;
  }
  // The peer may never read what is being written, and a status in turn would wait for it for ever:
  // it goes past it.
  grpc_call_cancel_with_status(context().c_call(), static_cast<grpc_status_code>(why.code()),
                               why.message().c_str(), nullptr);
  end_ = std::move(why);
}

void ServerStream::FinishLocked(const Status& why) {
  StopWritingLocked();
  reads_ended_ = true;
  finished_ = true;
  Finish(FinishingLocked(why));
}

grpc::Status ServerStream::FinishingLocked(const Status& why) { return ToGrpc(why, context()); }

}  // namespace etalon::rpc
