#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "common/status.h"
#include "common/time.h"
#include "rpc/endpoint.h"
#include "rpc/frame_stream.h"
#include "rpc/server_call.h"

namespace etalon::rpc {

// A stream of frames that somebody else opened, with a reply address of its own ("pipe-17") for as
// long as it lives.
//
// It ends when the peer half-closed and nothing that it sent waits for an answer; at once when a
// frame is malformed (INVALID_ARGUMENT) or its reply queue is full and stays so
// (RESOURCE_EXHAUSTED: the peer does not read). It belongs to gRPC from Begin on and destroys
// itself. Subclasses translate messages: their hooks run with the mutex held unless said otherwise.
class ServerStream : public FrameStream<ServerCall>,
                     public Sink,
                     public std::enable_shared_from_this<ServerStream> {
 public:
  // `from`: what the node sees as the sender; empty: the stream's reply address. `patience`: for so
  // long a full reply queue may stand still before the stream is cut; Push says kFull meanwhile.
  ServerStream(std::shared_ptr<Endpoint> endpoint, std::unique_ptr<Incoming> call, NodeName from,
               Lane lane, Duration patience = Duration::zero());

  void Begin();
  // Like Begin, for a stream that carries the writes of clients. It ends at a stall.
  void BeginForWrites();
  // Instead of Begin.
  void Refuse(const Status& why);

  SendResult Push(std::string_view message) override;
  void BeginClose() override;
  void OnStall() override;
  std::string User() const override { return caller().name; }

 protected:
  // Without the mutex: what came, as the NodeMessages that the node gets.
  virtual Frame ForNode(Frame frame) { return frame; }
  // Queues what a NodeMessage from the node says to the peer.
  virtual SendResult AnswerLocked(std::string_view message);
  // Nothing that was received waits for an answer.
  virtual bool QuietLocked() const { return unhandled_ == 0; }
  // Called once, when the stream finishes. Returns its gRPC status.
  virtual grpc::Status FinishingLocked(const Status& why);
  // Ends the stream at once, whatever is queued.
  void EndLocked(Status why);

  const std::shared_ptr<Endpoint> endpoint_;

 private:
  void Later(UniqueFunction<void()> task) override;
  void Received(Frame frame, std::size_t bytes) override;
  void MalformedLocked() override;
  void ReadsEndedLocked() override { IdleLocked(); }
  void FullLocked() override;
  void IdleLocked() override;
  void OnCancel() override;
  void OnDone() override;

  void FinishLocked(const Status& why);

  const Lane lane_;
  const Duration patience_;
  NodeName from_;
  NodeName address_;
  std::shared_ptr<ServerStream> self_;  // until OnDone
  std::optional<Status> end_;           // due when the write in flight is over
  bool finished_ = false;
  bool carries_writes_ = false;
};

}  // namespace etalon::rpc
