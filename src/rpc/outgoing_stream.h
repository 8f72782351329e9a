#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/unique_function.h"
#include "rpc/client_call.h"
#include "rpc/frame_stream.h"

namespace etalon::rpc {

// A stream of frames that this side opened. It lives until gRPC is done with it, whoever else holds
// it; an ended stream is never reused.
class OutgoingStream final : public FrameStream<ClientCall>,
                             public std::enable_shared_from_this<OutgoingStream> {
 public:
  struct Options {
    Loop loop;
    std::shared_ptr<grpc::Channel> channel;
    std::string method;                           // "/etalon.v1.Peer/Pipe"
    std::map<std::string, std::string> metadata;  // of the call
    std::size_t queue_bound = 0;
    Limits limits;
    std::shared_ptr<Counters> counters;
    // On the loop; `handled` is to be called there when the frame's messages are done with.
    UniqueFunction<void(Frame frame, UniqueFunction<void()> handled)> on_frame;
    // Last of all, on the loop.
    UniqueFunction<void(const std::shared_ptr<OutgoingStream>& stream, const Status& why)> on_end;
    // If set, it is asked before each frame, on the loop. After false, the owner cancels the
    // stream.
    std::function<bool()> may_write = nullptr;
  };

  // Any thread, as everything that is public here.
  static std::shared_ptr<OutgoingStream> Open(Options options);
  explicit OutgoingStream(Options options);  // for Open

  // kFull over the bound; kUnknown when the stream ended or the peer closes it.
  SendResult Push(std::string_view message) { return Enqueue(message); }
  // Ends the stream at once.
  void Cancel();

  // False: a new stream is needed.
  bool usable();
  // The peer stops: it takes no new messages here.
  bool peer_closes();
  // The peer answered: it was a good connection.
  bool established();

 private:
  void Received(Frame frame, std::size_t bytes) override;
  void MalformedLocked() override;
  void ReadsEndedLocked() override;
  void IdleLocked() override;
  bool MayWriteLocked() const override { return !options_.may_write || options_.may_write(); }
  void Later(UniqueFunction<void()> task) override;
  void OnAccepted(bool ok) override;
  void OnDone(const grpc::Status& status) override;

  Options options_;
  grpc::ClientContext context_;
  std::shared_ptr<OutgoingStream> self_;  // until OnDone
  bool established_ = false;
  bool peer_closes_ = false;
  bool half_closed_ = false;
  bool malformed_ = false;
};

}  // namespace etalon::rpc
