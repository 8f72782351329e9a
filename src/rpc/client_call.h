// A stream of raw messages that this side opens, on a queue of Completions.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>

#include <atomic>
#include <memory>
#include <string>

#include "rpc/completions.h"

namespace etalon::rpc {

// Everything happens on the loop of the queue, but for StartCall. Reading begins with OnAccepted
// and ends with a read that fails, or earlier; then EndCall is due, and OnDone follows when
// everything that was started is over.
class ClientCall {
 protected:
  ClientCall() = default;
  virtual ~ClientCall() = default;

  // The start itself counts as a write: OnWriteDone follows once there is a connection.
  void StartCall(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                 grpc::ClientContext* context, ServerQueue& queue);
  // One of each at a time; the buffers stay until it is done.
  void StartReadLast(grpc::ByteBuffer* into);  // as that of ServerCall
  void StartWrite(const grpc::ByteBuffer* message);
  void StartWritesDone();
  // Waits for the server's status, once. A call that is not over by itself must be cancelled
  // before.
  void EndCall();

  virtual void OnAccepted(bool ok) = 0;  // before the first read
  virtual void OnReadDone(bool ok) = 0;
  virtual void OnWriteDone(bool ok) = 0;
  virtual void OnDone(const grpc::Status& status) = 0;  // last of all

 private:
  void Over(bool) { Release(); }
  void Accepted(bool ok);
  void ReadDone(bool ok);
  void WriteDone(bool ok);
  void Release();

  ServerQueue* queue_ = nullptr;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call_;
  grpc::Status status_;
  std::atomic<int> open_ = 1;  // operations under way, and the end of the call
  Tag<ClientCall, &ClientCall::Over> over_{this};
  Tag<ClientCall, &ClientCall::Accepted> accepted_{this};
  Tag<ClientCall, &ClientCall::ReadDone> read_{this};
  Tag<ClientCall, &ClientCall::WriteDone> written_{this};
};

}  // namespace etalon::rpc
