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
constexpr std::chrono::milliseconds kHealthPoll{50};

// A map call that fails in any other way may have run on some of its buckets.
bool IsInvalidRequest(const Error& error) {
  return error.code == grpc::INVALID_ARGUMENT || error.code == grpc::OUT_OF_RANGE ||
         error.code == grpc::UNIMPLEMENTED;
}

}  // namespace

// One gRPC call. Every wait cancels it at the given deadline.
class StreamingCall::Attempt {
 public:
  // Before `move_limit`, a wait also cancels the call if the router is frozen.
  Attempt(Session* session, std::shared_ptr<Router> router, TimePoint move_limit)
      : session_(session),
        router_(std::move(router)),
        secret_(session->CurrentSecret()),
        channel_(router_->Channel(secret_)),
        move_limit_(move_limit) {}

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

  // `call_deadline` is the deadline that the router sees. Nothing is sent after `send_limit`.
  void Start(const std::string& method, const std::string& request, TimePoint call_deadline,
             TimePoint send_limit) {
    if (!session_->Register(&context_)) {
      status_ = grpc::Status::CANCELLED;
      return;
    }
    session_->AddMetadata(secret_, &context_);
    context_.set_deadline(ToSystemTime(call_deadline));
    stream_ = grpc::GenericStub(channel_).PrepareCall(&context_, method, &queue_);
    stream_->StartCall(this);
    const bool started = Wait(send_limit);
    if (Clock::now() >= send_limit) Cancel(&timed_out_);
    connected_ = started && !timed_out_ && !left_;
    if (!connected_) return Finish(send_limit);
    const grpc::Slice slice(request);
    stream_->WriteLast(grpc::ByteBuffer(&slice, 1), {}, this);
    // If the write fails, so does the first read.
    Wait(send_limit);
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
    if (left_) return FrozenRouterError();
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
  bool left() const { return left_; }
  // Whether `error` rejects a Secret that has changed since, or may be about to.
  bool MayLogInLater(const Error& error) {
    return secret_ && error.code == grpc::UNAUTHENTICATED &&
           session_->secrets()->OnRejected(secret_);
  }
  // Later responses are not due at once, so waiting for them causes no probes.
  void StopProbing() { move_limit_ = TimePoint::min(); }
  void DiscardChannel() { router_->Discard(channel_); }

 private:
  // Returns whether the pending operation has succeeded, or nullopt if it is pending at `time`.
  std::optional<bool> Poll(TimePoint time) {
    void* tag = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&tag, &ok, ToSystemTime(time)) == grpc::CompletionQueue::TIMEOUT)
      return std::nullopt;
    return ok;
  }

  // As Poll, but it has the router probed meanwhile, and returns early if that is frozen.
  std::optional<bool> PollWhileResponsive(TimePoint deadline) {
    const TimePoint start = Clock::now();
    std::optional<bool> ok = Poll(std::min(deadline, start + kHealthPoll));
    if (ok) return ok;
    if (router_->waiting_streams()++ == 0) session_->RequestHealthCheck();
    for (TimePoint now = Clock::now(); !ok && now < deadline; now = Clock::now()) {
      if (router_->health().state() == RouterHealth::State::kFrozen &&
          now - start >= RouterHealth::kProbeAfter + RouterHealth::kFirstPatience) {
        break;
      }
      ok = Poll(std::min(deadline, now + kHealthPoll));
    }
    --router_->waiting_streams();
    return ok;
  }

  bool Wait(TimePoint deadline) {
    const bool movable = Clock::now() < move_limit_;
    if (const auto ok = movable ? PollWhileResponsive(deadline) : Poll(deadline)) return *ok;
    Cancel(movable && Clock::now() < deadline ? &left_ : &timed_out_);
    return Poll(TimePoint::max()).value_or(false);
  }

  void Cancel(bool* cause) {
    *cause = true;
    context_.TryCancel();
  }

  Session* const session_;
  const std::shared_ptr<Router> router_;
  const SharedSecret secret_;
  const std::shared_ptr<grpc::Channel> channel_;
  TimePoint move_limit_;
  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  std::optional<grpc::Status> status_;
  bool connected_ = false;
  bool timed_out_ = false;
  bool left_ = false;
};

StreamingCall::StreamingCall(Session* session, const std::string& method,
                             const CallOptions& options, bool whole)
    : session_(session),
      method_("/etalon.api.v1.Store/" + method),
      whole_(whole),
      retry_(whole ? session->Deadline(options, Clock::now()) : TimePoint::max()),
      turn_(session->NextTurn()) {}

StreamingCall::~StreamingCall() = default;

void StreamingCall::PrepareWrite() {
  if (is_unstarted_write()) {
    retry_.MarkWrite(write_->mutable_request_id(), {}, Instant::Now());
    // A renewal makes the call unrepeatable, so only a call that may need one allows it.
    const bool may_outlast_id = !whole_ || retry_.deadline() > retry_.LastRetry();
    write_->set_renewable(retry_.id()->chose_expiry() && may_outlast_id);
  } else if (std::exchange(renew_, false)) {
    write_->set_renewable(write_->renewable() && retry_.Renew(Instant::Now()));
    retry_.id()->CopyTo(write_->mutable_request_id());
  }
}

Result<bool> StreamingCall::Read(const google::protobuf::MessageLite& request,
                                 google::protobuf::MessageLite* response) {
  if (write_ != nullptr) PrepareWrite();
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

std::optional<Error> StreamingCall::ListenFirst(const google::protobuf::MessageLite& request,
                                                google::protobuf::MessageLite* response,
                                                TimePoint deadline) {
  retry_.Restart(deadline);
  return Resume(request, response, std::nullopt);
}

std::optional<Error> StreamingCall::Listen(const google::protobuf::MessageLite& request,
                                           google::protobuf::MessageLite* response,
                                           const WatchLimits& limits) {
  listening_ = true;
  std::optional<Error> error;
  if (attempt_) {
    error = Receive(response, Clock::now() + limits.silence);
    if (!error) {
      // Only here, because streams that fail right after their first response must back off too.
      retry_.Restart(TimePoint::max());
      return std::nullopt;
    }
  }
  retry_.set_deadline(Clock::now() + limits.outage);
  if (error) error = Recover(*error);
  return error ? error : Resume(request, response, limits.silence);
}

std::optional<Error> StreamingCall::Resume(const google::protobuf::MessageLite& request,
                                           google::protobuf::MessageLite* response,
                                           std::optional<Clock::duration> silence) {
  while (Clock::now() < retry_.deadline()) {
    std::optional<Error> error = Start(request);
    if (attempt_) {
      error = Receive(response, silence ? Clock::now() + *silence : retry_.deadline());
      if (!error) return std::nullopt;
    }
    if (error) error = Recover(*error);
    if (error) return error;
  }
  return retry_.Expired();
}

std::optional<Error> StreamingCall::Receive(google::protobuf::MessageLite* response,
                                            TimePoint deadline) {
  const Result<bool> read = attempt_->Read(response, deadline);
  if (!read.ok()) {
    if (listening_ && attempt_->connected() && attempt_->timed_out())
      retry_.Note(FrozenRouterError());
    Error error = read.error();
    if (error.code == grpc::RESOURCE_EXHAUSTED && !IsRetryable(error))
      error.code = grpc::UNAVAILABLE;
    return error;
  }
  if (!*read) return MakeError(grpc::UNAVAILABLE, "", "the router ended the stream");
  attempt_->StopProbing();
  moved_ = false;
  unusable_ = 0;
  rejection_.reset();
  return std::nullopt;
}

void StreamingCall::Finish() {
  EndAttempt();
  retry_.Succeed();
}

void StreamingCall::Renew() {
  EndAttempt();
  renew_ = true;
}

void StreamingCall::EndAttempt() {
  if (attempt_) attempt_->Finish(Clock::now() + kFinishWait);
  attempt_.reset();
}

const std::shared_ptr<Router>& StreamingCall::NextRouter(
    const std::vector<std::shared_ptr<Router>>& routers) {
  // After a router has refused the call, even a suspect one is worth an attempt.
  for (std::size_t skipped = 0; unusable_ == 0 && skipped + 1 < routers.size(); ++skipped) {
    if (routers[turn_ % routers.size()]->health().state() == RouterHealth::State::kResponsive)
      break;
    // Without single calls, nothing else would reconnect to the router.
    session_->RequestHealthCheck();
    ++turn_;
  }
  return routers[turn_++ % routers.size()];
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
  TimePoint limit = whole_ ? retry_.deadline() : TimePoint::max();
  if (write_ != nullptr && !write_->renewable()) limit = std::min(limit, retry_.stream_limit());
  attempt_ =
      std::make_unique<Attempt>(session_, NextRouter(list.routers),
                                routers_ > 1 && !moved_ ? retry_.LastRetry() : TimePoint::min());
  attempt_->Start(method_, request.SerializeAsString(), limit, retry_.send_limit());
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
  if (attempt && attempt->connected()) {
    if (write_ != nullptr) write_->set_renewable(false);
    if (attempt->left()) moved_ = true;
  }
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
    if (!later && !listening_ && !session_->options().wait_for_router) return retry_.Final(error);
  }
  unusable_ = 0;
  rejection_.reset();
  const TimePoint time = retry_.Schedule(error, sent, Clock::now());
  if (time < retry_.send_limit()) session_->CountRetry(error);
  if (!session_->SleepUntil(time)) return retry_.Final(ClosedError());
  return std::nullopt;
}

}  // namespace etalon::client::internal
