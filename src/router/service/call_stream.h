// The flow control that Store.Batch and Router.Pipe share.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string_view>

#include "rpc/server_stream.h"

namespace etalon::router {

// Memory that streams borrow when results turn out larger than the node expected while it paced
// the reads. It is used only on the loop.
struct ReplyReserve {
  std::size_t free_bytes = 0;
};

// The stream is not read while too many calls or bytes are unanswered, or while the client does not
// read the responses. Calls that the node has parked do not count. Threads: the loop.
class CallStream : public rpc::ServerStream {
 public:
  // `reserve` may be null.
  CallStream(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
             std::shared_ptr<ReplyReserve> reserve);

  void SetParked(std::size_t calls, std::size_t bytes, std::string_view shard) override;

  // These implement router::Clients.
  virtual bool Retries() const = 0;
  std::size_t UnreadBytes();
  virtual void OnReadsHeld(std::chrono::steady_clock::time_point /*now*/,
                           std::size_t /*expected_bytes*/) {}

 protected:
  // Makes space for a result, from the reserve if necessary. If it returns false, the result would
  // take the space that is kept for errors and small results.
  bool MakeSpaceLocked(std::size_t bytes);
  // Whether the client has taken nothing for several seconds.
  bool IsStuckLocked(std::chrono::steady_clock::time_point now) const;
  // Queues a response, or ends the stream: the client must not wait for a response that is lost.
  void RespondOrEndLocked(std::string_view response);
  void EndUnreadLocked();
  void NoteUnreadLimit() const { endpoint_->NoteRejection("unread responses per stream"); }
  // Called once, when the stream finishes.
  virtual grpc::Status FinalStatusLocked(const Status& why) = 0;

  std::size_t unanswered_ = 0;
  std::size_t unanswered_bytes_ = 0;

 private:
  bool BusyLocked() const override;
  bool QuietLocked() const override { return unanswered_ == 0 && ServerStream::QuietLocked(); }
  void WrittenLocked() override;
  grpc::Status FinishingLocked(const Status& why) final;
  // Borrows or returns memory, so that `queued_bytes` fit. False if the reserve has too little.
  bool BorrowForLocked(std::size_t queued_bytes);
  std::size_t own_bytes() const { return limits_.reply_queue / 4 * 3; }

  const std::shared_ptr<ReplyReserve> reserve_;
  std::size_t borrowed_bytes_ = 0;
  std::size_t parked_ = 0;
  std::size_t parked_bytes_ = 0;
};

}  // namespace etalon::router
