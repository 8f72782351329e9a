#include "rpc/unary.h"

#include <grpc/support/time.h>

#include <algorithm>

#include "rpc/status_mapping.h"

namespace etalon::rpc {

std::chrono::milliseconds TimeLeft(const grpc::ServerContextBase& context,
                                   std::uint32_t named_millis) {
  const std::chrono::milliseconds named(named_millis);
  const auto deadline = context.deadline();
  if (deadline == std::chrono::system_clock::time_point::max()) {
    return named_millis == 0 ? kDefaultCallTimeout : named;
  }
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::system_clock::now());
  return named_millis == 0 ? left : std::min(left, named);
}

UnaryCall::UnaryCall(std::shared_ptr<Endpoint> endpoint, std::unique_ptr<Incoming> call, Ask ask,
                     EncodeStatus encode)
    : ServerCall(std::move(call)),
      endpoint_(std::move(endpoint)),
      ask_(std::move(ask)),
      encode_(encode) {}

void UnaryCall::Start(std::shared_ptr<Endpoint> endpoint, std::unique_ptr<Incoming> incoming,
                      Ask ask, EncodeStatus encode) {
  auto call =
      std::make_shared<UnaryCall>(std::move(endpoint), std::move(incoming), std::move(ask), encode);
  call->self_ = call;
  call->StartRead(&call->request_);
  call->AtLast([call = call.get()] { call->AwaitRequest(); });
}

void UnaryCall::AwaitRequest() {
  if (read_) return;
  Hold();
  // A time span is independent of the wall clock, which may jump.
  const auto wait = std::chrono::ceil<std::chrono::milliseconds>(endpoint_->limits().request_wait);
  request_alarm_.emplace().Set(queue(), gpr_time_from_millis(wait.count(), GPR_TIMESPAN),
                               overdue_.tag());
}

void UnaryCall::Overdue(bool in_time) {
  if (in_time && !read_) Answer(DeadlineExceeded("timed out waiting for the request message"));
  Release();
}

void UnaryCall::OnReadDone(bool ok) {
  read_ = true;
  if (request_alarm_) request_alarm_->Cancel();
  if (answered_) return;
  Result<Question<std::string>> question = ok ? ask_(context(), caller(), &request_)
                                              : InvalidArgument("the call has no request message");
  if (!question.ok()) {
    answered_ = true;
    return Finish(encode_(question.status(), context()));
  }
  question_ = std::move(question).value();
  Post(question_.message, question_.timeout);
}

void UnaryCall::Post(const v1::NodeMessage& message, std::chrono::milliseconds timeout) {
  if (timeout <= timeout.zero()) {
    Answer(DeadlineExceeded("the deadline had passed when the call arrived"));
    return;
  }
  const bool writes = question_.kind == QuestionKind::kWrite;
  if (writes && CloseConnectionIfStale(*endpoint_)) {
    Answer(DroppedAfterStall());
    return;
  }
  admitted_ = endpoint_->AdmitUnary(question_.kind == QuestionKind::kStatus);
  if (!admitted_) {
    endpoint_->NoteRejection("unary calls in flight");
    Answer(ResourceExhausted("too many calls are in progress: try again later"));
    return;
  }
  address_ = endpoint_->Register("call", self_);
  if (address_.empty()) {
    Answer(endpoint_->Stopping());
    return;
  }
  Hold();
  alarm_.Set(queue(), std::chrono::system_clock::now() + timeout, expired_.tag());
  const auto deliver = writes ? &Endpoint::DeliverWrites : &Endpoint::Deliver;
  ((*endpoint_).*deliver)(address_, Lane::kControl, Frame(message.SerializeAsString()), [] {});
}

void UnaryCall::OnStall() {
  if (question_.kind == QuestionKind::kWrite) Answer(DroppedAfterStall());
}

void UnaryCall::SetParked(std::size_t calls, std::size_t, std::string_view) {
  if (calls != 0 && !answered_ && std::exchange(admitted_, false)) endpoint_->ReleaseUnary();
}

void UnaryCall::Expired(bool in_time) {
  if (in_time)
    Answer(DeadlineExceeded("timed out waiting for a response: the call may still take effect"));
  Release();
}

SendResult UnaryCall::Push(std::string_view message) {
  v1::NodeMessage reply;
  const bool good = reply.ParseFromArray(message.data(), static_cast<int>(message.size()));
  const bool first =
      good ? Answer(std::move(reply)) : Answer(Internal("the node's response cannot be parsed"));
  return first ? SendResult::kQueued : SendResult::kUnknown;
}

bool UnaryCall::Answer(Result<v1::NodeMessage> reply) {
  if (std::exchange(answered_, true)) return false;
  alarm_.Cancel();
  if (admitted_) endpoint_->ReleaseUnary();  // before the caller can know and ask again
  std::string response;
  // Without a question it broke before it was read.
  const Status status =
      question_.fill ? question_.fill(std::move(reply), &response) : reply.status();
  if (status.ok()) {
    const grpc::Slice slice(response);
    Finish(grpc::ByteBuffer(&slice, 1));
  } else {
    Finish(encode_(status, context()));
  }
  return true;
}

void UnaryCall::OnCancel() {
  Answer(Status(Code::kCancelled, Reason::kNone, "the client cancelled the call"));
}

void UnaryCall::OnDone() {
  if (!address_.empty()) endpoint_->Unregister(address_);
  const std::shared_ptr<UnaryCall> self = std::move(self_);
}

}  // namespace etalon::rpc
