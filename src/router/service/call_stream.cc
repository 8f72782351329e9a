#include "router/service/call_stream.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "rpc/channel.h"

namespace etalon::router {
namespace {

// A client's gRPC library enlarges its receive window even if the application reads nothing, and
// announces that with the next keepalive ping. The write in flight then completes, so a limit that
// reaches the ping would start again each time.
constexpr auto kStuckAfter = rpc::kKeepaliveInterval - std::chrono::seconds(1);

}  // namespace

CallStream::CallStream(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
                       std::shared_ptr<ReplyReserve> reserve)
    : ServerStream(std::move(endpoint), std::move(call), NodeName(), Lane::kControl),
      reserve_(reserve ? std::move(reserve) : std::make_shared<ReplyReserve>()) {}

void CallStream::SetParked(std::size_t calls, std::size_t bytes, std::string_view) {
  const std::lock_guard lock(mutex_);
  parked_ = calls;
  parked_bytes_ = bytes;
  ReadLocked();
}

std::size_t CallStream::UnreadBytes() {
  const std::lock_guard lock(mutex_);
  return outbox_.bytes();
}

bool CallStream::BusyLocked() const {
  return unanswered_ >= limits_.client_calls + parked_ ||
         unanswered_bytes_ >= limits_.client_bytes + parked_bytes_ ||
         outbox_.bytes() >= limits_.reply_queue / 2;
}

bool CallStream::IsStuckLocked(std::chrono::steady_clock::time_point now) const {
  return writing_ && now - write_began_ >= kStuckAfter;
}

bool CallStream::MakeSpaceLocked(std::size_t bytes) {
  const std::size_t queued = outbox_.bytes() + bytes;
  if (outbox_.empty() || queued <= own_bytes() + borrowed_bytes_) return true;
  return !IsStuckLocked(std::chrono::steady_clock::now()) && BorrowForLocked(queued);
}

bool CallStream::BorrowForLocked(std::size_t queued_bytes) {
  const std::size_t needed = queued_bytes - std::min(queued_bytes, own_bytes());
  const std::size_t available = reserve_->free_bytes + borrowed_bytes_;
  if (needed > available) return false;
  reserve_->free_bytes = available - needed;
  borrowed_bytes_ = needed;
  outbox_.set_bound(limits_.reply_queue + needed);
  return true;
}

void CallStream::WrittenLocked() {
  if (borrowed_bytes_ != 0) BorrowForLocked(outbox_.bytes());
  ReadLocked();
}

void CallStream::RespondOrEndLocked(std::string_view response) {
  if (EnqueueLocked(response) == SendResult::kFull) EndUnreadLocked();
}

void CallStream::EndUnreadLocked() {
  NoteUnreadLimit();
  if (closed_) return;
  ++counters_.streams_cut;
  EndLocked(ResourceExhausted(
      "the stream has too many responses that are not being read: send less at once"));
}

grpc::Status CallStream::FinishingLocked(const Status& why) {
  BorrowForLocked(0);
  return FinalStatusLocked(why);
}

}  // namespace etalon::router
