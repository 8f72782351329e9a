// A call of raw messages that somebody else began, on a queue of Completions.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/server.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "common/status.h"
#include "common/unique_function.h"
#include "rpc/completions.h"
#include "security/caller.h"

namespace etalon::rpc {

class Endpoint;
class Listener;

// Ends a call whose writes were dropped after a stall. Some may have been executed before it.
Status DroppedAfterStall();

// What the caller said of itself; empty: nothing.
std::string MetadataOf(const grpc::ServerContextBase& context, const char* name);

// Everything happens on the loop of the queue. Finish is called exactly once, also after OnCancel;
// OnDone follows when everything that was started is over.
class ServerCall {
 public:
  // A call that has arrived, or will, and whom it belongs to from then on.
  class Incoming {
   public:
    Incoming(ServerQueue& its, std::shared_ptr<grpc::Server> whose)
        : queue(its), server(std::move(whose)) {
      context.AsyncNotifyWhenDone(over_.tag());
    }
    ~Incoming() {
      if (on_destroyed) on_destroyed();
    }

    ServerQueue& queue;
    const std::shared_ptr<grpc::Server> server;  // calls use it even after it has stopped
    grpc::GenericServerContext context;
    grpc::GenericServerAsyncReaderWriter stream{&context};
    // Its grants change on the loop when the policy does, so read them for every request.
    security::Caller caller{security::Caller::Kind::kUnrestricted};
    UniqueFunction<void()> on_destroyed;  // May be empty.
    // Set if a secured server has accepted this call without TLS.
    std::shared_ptr<std::atomic<std::uint64_t>> plaintext_calls;
    std::shared_ptr<Listener> listener;  // Null on a port of gRPC's own.
    bool slow_reader = false;            // See Server::Options::slow_readers.

   private:
    friend class ServerCall;
    void Over(bool) { owner_->Over(); }

    ServerCall* owner_ = nullptr;
    Tag<Incoming, &Incoming::Over> over_{this};
  };

 protected:
  explicit ServerCall(std::unique_ptr<Incoming> incoming);
  virtual ~ServerCall() = default;

  grpc::GenericServerContext& context() { return incoming_->context; }
  const security::Caller& caller() const { return incoming_->caller; }
  // Calls on a stream count too, or an application that keeps one open would seem to have moved.
  void CountIfPlaintext(std::uint64_t calls) {
    if (incoming_->plaintext_calls) *incoming_->plaintext_calls += calls;
  }
  grpc::ServerCompletionQueue* queue() { return incoming_->queue.queue.get(); }

  // Returns true if the connection is older than a recent stall, so that a write from it may be
  // too late. The connection is then closed, because the client's retry needs a new one. Call it
  // where Endpoint::PollStalls is allowed.
  bool CloseConnectionIfStale(Endpoint& endpoint);
  // Keeps the connection open while a slow link delivers `bytes`. Writing a large message does so.
  void AllowTimeToRead(std::size_t bytes);

  // One of each at a time; the buffers stay until it is done.
  void StartSendInitialMetadata();
  void StartRead(grpc::ByteBuffer* into);
  // The same, once the loop has done all that follows from what has come. A read that begins tells
  // the peer so, in a message of its own, which wakes it up: its answer should not wait for that.
  void StartReadLast(grpc::ByteBuffer* into);
  void StartWrite(const grpc::ByteBuffer* message);
  void Finish(const grpc::Status& status);
  void Finish(const grpc::ByteBuffer& response);  // the only message, and OK

  virtual void OnReadDone(bool) {}  // false: the caller half-closed, or the call broke
  virtual void OnWriteDone(bool) {}
  virtual void OnCancel() {}
  virtual void OnDone() = 0;  // last of all

  // Once the loop has done all that follows from what has come.
  template <class Task>
  void AtLast(Task task) {
    Hold();
    incoming_->queue.last.push_back([this, task = std::move(task)] {
      task();
      Release();
    });
  }

  // For what else must be over before OnDone.
  void Hold() { ++open_; }
  void Release();

 private:
  void Over();
  void Ended(bool) { Release(); }
  void ReadDone(bool ok);
  void WriteDone(bool ok);

  const std::unique_ptr<Incoming> incoming_;
  int open_ = 2;  // operations under way, Finish, and gRPC's word that the call is over
  Tag<ServerCall, &ServerCall::Ended> ended_{this};
  Tag<ServerCall, &ServerCall::ReadDone> read_{this};
  Tag<ServerCall, &ServerCall::WriteDone> written_{this};
};

}  // namespace etalon::rpc
