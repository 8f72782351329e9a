#include "router/service/paged_call.h"

#include <grpc/grpc.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "etalon/v1/peer.pb.h"
#include "proto/wire.h"
#include "router/service/api_status.h"
#include "rpc/frames.h"
#include "rpc/unary.h"
#include "security/access.h"

namespace etalon::router {
namespace {

// How often a call checks whether it has waited too long for its client.
constexpr std::chrono::milliseconds kPagedCallTick{500};
constexpr std::chrono::milliseconds kLongLivedTick{5000};
// Replaces PagedMethod::max_stall while the router stops, or long-lived calls lack memory.
constexpr Duration kShortStall = std::chrono::seconds(1);
// The node finishes a request even if its call is cancelled, so a long deadline is not passed on.
constexpr std::uint32_t kMaxPageMillis = 60'000;
// Longer than an election.
constexpr Duration kParkedWithMemory = std::chrono::seconds(5);

constexpr char kPagedMemoryLimit[] = "the memory of scans, map calls and batch reads";

SteadyTime SteadyNow() { return SteadyTime(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace

PagedCall::PagedCall(std::shared_ptr<rpc::Endpoint> endpoint, std::shared_ptr<PagedMethod> method,
                     std::unique_ptr<Incoming> call)
    : ServerCall(std::move(call)),
      endpoint_(std::move(endpoint)),
      method_(std::move(method)),
      began_(SteadyNow()) {}

void PagedCall::Start(std::shared_ptr<rpc::Endpoint> endpoint, std::shared_ptr<PagedMethod> method,
                      std::unique_ptr<Incoming> incoming) {
  const auto call =
      std::make_shared<PagedCall>(std::move(endpoint), std::move(method), std::move(incoming));
  call->self_ = call;
  call->StartRead(&call->buffer_);
  call->ArmTick();
}

void PagedCall::OnReadDone(bool ok) {
  if (end_) return;
  const Status status = ok ? Admit() : InvalidArgument("the call has no request message");
  if (!status.ok()) return End(status);
  Pump();
}

Status PagedCall::Admit() {
  if (method_->calls >= method_->max_calls) {
    endpoint_->NoteRejection("concurrent calls of " + context().method());
    return ResourceExhausted("too many calls of this method are in progress: back off");
  }
  request_bytes_ = buffer_.Length();
  ETALON_ASSIGN_OR_RETURN(pager_, method_->create(&buffer_));
  ETALON_RETURN_IF_ERROR(CheckGrowth());
  address_ = endpoint_->Register("paged", self_);
  if (address_.empty()) return endpoint_->Stopping();
  ++method_->calls;
  return OkStatus();
}

void PagedCall::CountBytes() {
  const std::size_t bytes =
      (pager_ ? request_bytes_ + pager_->HeldBytes() : 0) + (writing_since_ ? buffer_.Length() : 0);
  method_->memory->bytes -= std::exchange(counted_bytes_, bytes);
  method_->memory->bytes += bytes;
}

Status PagedCall::CheckGrowth() {
  const std::size_t before = counted_bytes_;
  CountBytes();
  const PagedMemory& memory = *method_->memory;
  if (counted_bytes_ <= before || memory.bytes <= memory.max_bytes) return OkStatus();
  endpoint_->NoteRejection(method_->long_lived ? "the memory of watchers" : kPagedMemoryLimit);
  return ResourceExhausted((method_->long_lived ? "watchers" : "scans, map calls and batch reads") +
                           std::string(" hold too much memory: back off"));
}

void PagedCall::Pump() {
  if (end_) return;
  if (!writing_since_) {
    if (std::optional<v1::ClientRequest> permit = pager_->Permit()) {
      const Status allowed = security::AuthorizeRequest(caller(), &*permit);
      if (!allowed.ok()) return End(allowed);
    }
    if (const std::optional<std::string> message = pager_->TakeMessage()) {
      const grpc::Slice slice(*message);
      buffer_ = grpc::ByteBuffer(&slice, 1);
      writing_since_ = SteadyNow();
      CountBytes();
      StartWrite(&buffer_);
    } else if (pager_->end()) {
      return End(Status(*pager_->end()));
    }
  }
  SendRequests();
}

void PagedCall::SendRequests() {
  const std::uint32_t timeout = TimeoutMillis();
  // With a message in flight, the call ends once that is written.
  if (timeout == 0 && writing_since_) return;
  std::vector<v1::ClientRequest> requests = pager_->TakeRequests(SteadyNow());
  if (requests.empty()) return;
  if (timeout == 0) return End(DeadlineExceeded("the deadline passed before the call finished"));
  if (!writes_ && requests.front().map_call().write()) {
    if (CloseConnectionIfStale(*endpoint_)) return End(rpc::DroppedAfterStall());
    writes_ = true;
  }
  rpc::Frame frame;
  v1::NodeMessage message;
  for (v1::ClientRequest& request : requests) {
    if (const Status denied = security::AuthorizeRequest(caller(), &request); !denied.ok()) {
      // The pager reports it after the results that it already has.
      v1::ClientResponse response;
      response.set_id(request.id());
      *response.mutable_status() = ToProto(denied);
      OnResponse(std::move(response));
      continue;
    }
    if (request.has_call()) request.mutable_call()->set_timeout_millis(timeout);
    if (request.has_map_call()) {
      const std::uint32_t cap = request.map_call().timeout_millis();
      request.mutable_map_call()->set_timeout_millis(cap == 0 ? timeout : std::min(cap, timeout));
    }
    message.set_client_request(request.SerializeAsString());
    frame.Add(message.SerializeAsString());
  }
  if (writes_) return endpoint_->DeliverWrites(address_, Lane::kControl, std::move(frame), [] {});
  endpoint_->Deliver(address_, Lane::kControl, std::move(frame), [] {});
}

void PagedCall::OnStall() {
  if (writes_) End(rpc::DroppedAfterStall());
}

void PagedCall::SetParked(std::size_t calls, std::size_t, std::string_view shard) {
  if (end_ || parked_since_.has_value() == (calls != 0)) return;
  if (calls == 0) {
    parked_since_.reset();
    ++method_->calls;
  } else {
    parked_since_ = SteadyNow();
    parked_for_ = shard;
    --method_->calls;
  }
}

void PagedCall::YieldMemoryIfParked(SteadyTime now) {
  const PagedMemory& memory = *method_->memory;
  if (!parked_since_ || now - *parked_since_ < kParkedWithMemory ||
      memory.bytes <= memory.max_bytes / 2) {
    return;
  }
  endpoint_->NoteRejection(kPagedMemoryLimit);
  pager_->Abort(ResourceExhausted("calls that wait for shard " + parked_for_ +
                                  " hold too much memory: back off"));
  CountBytes();
  Pump();
}

std::uint32_t PagedCall::TimeoutMillis() {
  if (const std::optional<std::uint32_t> left = MillisForNode(context())) {
    return method_->unary ? *left : std::min(*left, kMaxPageMillis);
  }
  std::chrono::milliseconds left = rpc::kDefaultCallTimeout;
  if (method_->unary) left -= std::chrono::floor<std::chrono::milliseconds>(SteadyNow() - began_);
  return static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 0));
}

SendResult PagedCall::Push(std::string_view bytes) {
  if (end_) return SendResult::kUnknown;
  v1::NodeMessage message;
  v1::ClientResponse response;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !response.ParseFromString(message.client_reply())) {
    End(Internal("the node's response cannot be parsed"));
    return SendResult::kUnknown;
  }
  OnResponse(std::move(response));
  return SendResult::kQueued;
}

void PagedCall::OnResponse(v1::ClientResponse response) {
  pager_->OnResponse(SteadyNow(), std::move(response));
  if (const Status status = CheckGrowth(); !status.ok()) {
    // Unlike End, this lets a message in flight arrive, and the status keeps its details.
    pager_->Abort(status);
    CountBytes();
  }
  // The responses of one turn of the loop form one message.
  if (!std::exchange(pump_due_, true)) {
    endpoint_->Later([self = self_] {
      self->pump_due_ = false;
      self->Pump();
    });
  }
}

void PagedCall::BeginClose() {
  endpoint_->Later([self = shared_from_this()] {
    if (self->end_) return;
    self->stopping_ = true;
    self->pager_->Stop(self->endpoint_->Stopping());
    self->Pump();
  });
}

void PagedCall::OnWriteDone(bool ok) {
  // The message has only reached the socket, where many small ones can add up.
  if (ok) AllowTimeToRead(buffer_.Length());
  writing_since_.reset();
  buffer_.Clear();
  CountBytes();
  if (end_) return Finish(ToApiStatus(*end_, context()));
  if (!ok) return OnCancel();
  Pump();
}

void PagedCall::ArmTick() {
  Hold();
  const auto tick = method_->long_lived ? kLongLivedTick : kPagedCallTick;
  alarm_.Set(queue(), std::chrono::system_clock::now() + tick, tick_.tag());
}

void PagedCall::OnTick(bool fired) {
  if (fired && !end_) {
    const SteadyTime now = SteadyNow();
    const PagedMemory& memory = *method_->memory;
    const bool tight = method_->long_lived && memory.bytes > memory.max_bytes / 2;
    const Duration max_stall = stopping_ || tight ? kShortStall : method_->max_stall;
    if (!pager_ && now - began_ >= endpoint_->limits().request_wait) {
      End(DeadlineExceeded("timed out waiting for the request message"));
    } else if (writing_since_ && now - *writing_since_ >= max_stall) {
      End(stopping_ ? endpoint_->Stopping()
                    : Unavailable(Reason::kNone, "the responses were not read: resume the call"));
    } else {
      ArmTick();
      YieldMemoryIfParked(now);
    }
  }
  Release();
}

void PagedCall::OnCancel() { End({Code::kCancelled, Reason::kNone, "the call was cancelled"}); }

void PagedCall::End(const Status& why) {
  if (end_) return;
  end_ = why;
  pager_.reset();
  CountBytes();
  alarm_.Cancel();
  if (!address_.empty() && !parked_since_) --method_->calls;
  if (!writing_since_) return Finish(ToApiStatus(why, context()));
  // A status in the ordinary way would wait behind the message. OnWriteDone finishes the call.
  grpc_call_cancel_with_status(context().c_call(), static_cast<grpc_status_code>(why.code()),
                               why.message().c_str(), nullptr);
}

void PagedCall::OnDone() {
  if (!address_.empty()) endpoint_->Unregister(address_);
  const std::shared_ptr<PagedCall> self = std::move(self_);
}

}  // namespace etalon::router
