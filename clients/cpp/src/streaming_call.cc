#include "streaming_call.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "errors.h"

namespace etalon::client::internal {
namespace {

constexpr std::chrono::milliseconds kFinishWait{100};
constexpr std::chrono::milliseconds kFirstLookupPoll{1};

// A map call that fails in any other way may have run on some of its buckets.
bool IsInvalidRequest(const Error& error) {
  return error.code == grpc::INVALID_ARGUMENT || error.code == grpc::OUT_OF_RANGE ||
         error.code == grpc::UNIMPLEMENTED;
}

}  // namespace

// One gRPC call. Every wait cancels it at the given deadline.
class StreamingCall::Attempt {
 public:
  Attempt(Session* session, std::shared_ptr<Router> router)
      : session_(session),
        router_(std::move(router)),
        secret_(session->CurrentSecret()),
        channel_(router_->Channel(secret_)) {}

  ~Attempt() {
    if (stream_ && !status_) {
      context_.TryCancel();
      Finish(TimePoint::max());
    }
    session_->Unregister(&context_);
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) continue;
  }

  // `call_deadline` is the deadline that the router sees.
  void Start(const std::string& method, const std::string& request, TimePoint call_deadline,
             TimePoint deadline) {
    if (!session_->Register(&context_)) {
      status_ = grpc::Status::CANCELLED;
      return;
    }
    session_->AddMetadata(secret_, &context_);
    context_.set_deadline(ToSystemTime(call_deadline));
    stream_ = grpc::GenericStub(channel_).PrepareCall(&context_, method, &queue_);
    stream_->StartCall(this);
    connected_ = Wait(deadline);
    if (!connected_) return Finish(deadline);
    const grpc::Slice slice(request);
    stream_->WriteLast(grpc::ByteBuffer(&slice, 1), {}, this);
    // If the write fails, so does the first read.
    Wait(deadline);
  }

  // Returns false once the call has ended.
  Result<bool> Read(google::protobuf::MessageLite* response, TimePoint deadline) {
    if (!status_) {
      grpc::ByteBuffer buffer;
      stream_->Read(&buffer, this);
      if (Wait(deadline)) {
        if (grpc::SerializationTraits<google::protobuf::MessageLite>::Deserialize(&buffer, response)
                .ok()) {
          if (secret_) session_->secrets()->OnAccepted(secret_);
          return true;
        }
        return MakeError(grpc::INTERNAL, "", "cannot parse the router's response");
      }
      Finish(deadline);
    }
    if (status_->ok()) return false;
    Error error = FromGrpc(*status_);
    if (!secret_ || (connected_ && error.code != grpc::UNAUTHENTICATED)) return error;
    return session_->secrets()->Explain(std::move(error), router_->ip(), *secret_);
  }

  void Finish(TimePoint deadline) {
    if (status_) return;
    stream_->Finish(&status_.emplace(), this);
    Wait(deadline);
  }

  bool connected() const { return connected_; }
  bool timed_out() const { return timed_out_; }
  // Whether `error` rejects a Secret that has changed since, or may be about to.
  bool MayLogInLater(const Error& error) {
    return secret_ && error.code == grpc::UNAUTHENTICATED &&
           session_->secrets()->OnRejected(secret_);
  }
  void DiscardChannel() { router_->Discard(channel_); }

 private:
  bool Wait(TimePoint deadline) {
    void* tag = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&tag, &ok, ToSystemTime(deadline)) == grpc::CompletionQueue::TIMEOUT) {
      timed_out_ = true;
      context_.TryCancel();
      queue_.Next(&tag, &ok);
    }
    return ok;
  }

  Session* const session_;
  const std::shared_ptr<Router> router_;
  const SharedSecret secret_;
  const std::shared_ptr<grpc::Channel> channel_;
  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  std::optional<grpc::Status> status_;
  bool connected_ = false;
  bool timed_out_ = false;
};

StreamingCall::StreamingCall(Session* session, const std::string& method,
                             const CallOptions& options, bool whole)
    : session_(session),
      method_("/etalon.api.v1.Store/" + method),
      whole_(whole),
      retry_(whole ? session->Deadline(options, Clock::now()) : TimePoint::max()),
      turn_(session->NextTurn()) {}

StreamingCall::~StreamingCall() = default;

void StreamingCall::MarkWrite(const CallOptions& options, api::v1::RequestId* id) {
  session_->AssignRequestId(options, id);
  retry_.MarkWrite(id, Clock::now());
}

Result<bool> StreamingCall::Read(const google::protobuf::MessageLite& request,
                                 google::protobuf::MessageLite* response) {
  retry_.Restart(whole_ ? retry_.deadline() : session_->Deadline({}, Clock::now()));
  while (true) {
    std::optional<Error> error;
    if (!attempt_) {
      if (Clock::now() >= retry_.send_limit()) return retry_.Expired();
      error = Start(request);
    }
    if (attempt_) {
      Result<bool> read = attempt_->Read(response, retry_.deadline());
      if (read.ok()) {
        retry_.MarkLost();  // A map call runs on further buckets while this page is consumed.
        unusable_ = 0;
        rejection_.reset();
        return read;
      }
      error = read.error();
    }
    if (error) error = Recover(*error);
    if (error) return *std::move(error);
  }
}

void StreamingCall::Finish() {
  if (attempt_) attempt_->Finish(Clock::now() + kFinishWait);
  attempt_.reset();
}

std::optional<Error> StreamingCall::Start(const google::protobuf::MessageLite& request) {
  const Routers::List list = session_->routers().Get();
  routers_ = list.routers.size();
  if (list.failure) return list.failure;
  if (list.routers.empty()) {
    // The first lookup has not finished.
    if (session_->SleepUntil(Clock::now() + kFirstLookupPoll)) return std::nullopt;
    return ClosedError();
  }
  attempt_ = std::make_unique<Attempt>(session_, list.routers[turn_++ % routers_]);
  attempt_->Start(method_, request.SerializeAsString(),
                  std::min(whole_ ? retry_.deadline() : TimePoint::max(), retry_.stream_limit()),
                  retry_.deadline());
  return std::nullopt;
}

std::optional<Error> StreamingCall::Recover(const Error& error) {
  const std::unique_ptr<Attempt> attempt = std::move(attempt_);
  const bool rejected = IsRejection(error);
  const bool sent = attempt && attempt->connected() && !rejected;
  // An error without a reason comes from gRPC. These two also mean that the stream broke.
  const bool broken =
      error.reason.empty() && (error.code == grpc::INTERNAL || error.code == grpc::UNKNOWN);
  if (attempt && attempt->connected() && !IsInvalidRequest(error)) retry_.MarkLost();
  if (session_->closed()) return retry_.Final(ClosedError());
  if (attempt && attempt->timed_out()) {
    if (sent) retry_.MarkLost();
    return retry_.Expired();
  }
  if (!rejected && !broken && !IsRetryable(error)) return retry_.Final(error);

  if (!sent) {
    if (attempt) attempt->DiscardChannel();
    session_->routers().Refresh();
    const bool later = attempt && attempt->MayLogInLater(error);
    if (rejected && !later) rejection_ = error;
    retry_.Note(error);
    // The other routers are tried without a delay.
    if (++unusable_ < routers_) return std::nullopt;
    if (rejection_) return retry_.Final(*rejection_);
    if (!later && !session_->options().wait_for_router) return retry_.Final(error);
  }
  unusable_ = 0;
  rejection_.reset();
  const TimePoint time = retry_.Schedule(error, sent, Clock::now());
  if (time < retry_.send_limit()) session_->CountRetry(error);
  if (!session_->SleepUntil(time)) return retry_.Final(ClosedError());
  return std::nullopt;
}

}  // namespace etalon::client::internal
