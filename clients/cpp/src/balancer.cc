#include "balancer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "errors.h"
#include "requests.h"

namespace etalon::client::internal {
namespace {

// Few calls live until a sweep, so sweeping is cheaper than ordering all calls by deadline.
constexpr std::chrono::milliseconds kSweepInterval{20};
// The router's own response at the deadline names the cause, so it is worth a short wait.
constexpr std::chrono::milliseconds kResponseGrace{50};
// Calls that travel together tend to stay together. Dividing them into a few batches keeps the
// client, the router and the storages busy at the same time.
constexpr std::size_t kBatchesInFlight = 4;
constexpr std::size_t kSmallestBatchLimit = 32;
constexpr std::size_t kRetriesPerBatch = 256;

}  // namespace

Balancer::Balancer(Session* session, grpc::CompletionQueue* queue, Completion completion,
                   BackoffListener on_backoff)
    : session_(session),
      queue_(queue),
      completion_(std::move(completion)),
      on_backoff_(std::move(on_backoff)),
      turn_(session->NextTurn()) {}

void Balancer::Add(CallPtr call) {
  ++calls_;
  queued_.push_back(std::move(call));
}

void Balancer::UpdateRouters() {
  Routers::List list = session_->routers().Get();
  lookup_failure_ = std::move(list.failure);
  std::vector<Link> links;
  for (const std::shared_ptr<Router>& router : list.routers) {
    const auto old = std::find_if(links_.begin(), links_.end(),
                                  [&](const Link& link) { return link.router == router; });
    links.push_back(old == links_.end() ? Link{router} : std::exchange(*old, {}));
  }
  for (const Link& removed : std::exchange(links_, std::move(links))) {
    if (removed.stream != nullptr) removed.stream->Drain();
  }
}

TimePoint Balancer::Advance() {
  const TimePoint now = Clock::now();
  while (!delayed_.empty() && delayed_.begin()->first <= now)
    retries_.push_back(std::move(delayed_.extract(delayed_.begin()).mapped()));
  if (links_.size() > 1) CheckHealth(now);
  if (now >= next_sweep_) {
    ExpireCalls(now);
    if (links_.size() > 1) LeaveFrozenRouters(now);
    next_sweep_ = now + kSweepInterval;
  }
  TimePoint next = TimePoint::max();
  if (!queued_.empty() || !retries_.empty()) {
    FollowSecret();
    next = OpenStreams(now);
    SendQueued();
    FailQueuedIfHopeless();
  }
  if (!delayed_.empty()) next = std::min(next, delayed_.begin()->first);
  return NeedsSweep() ? std::min(next, next_sweep_) : next;
}

void Balancer::Close() {
  links_.clear();
  for (const auto& stream : streams_) {
    stream->Cancel();
    for (CallPtr& call : stream->TakeCalls()) {
      call->retry.MarkLost();
      Fail(std::move(call), ClosedError());
    }
  }
  for (auto& [time, call] : std::exchange(delayed_, {})) Fail(std::move(call), ClosedError());
  FailQueued(ClosedError());
}

void Balancer::OnResponse(CallPtr call, api::v1::Response& response) {
  if (response.outcome_case() == call->expected) {
    call->retry.Succeed();
    return Complete(std::move(call), std::move(response));
  }
  if (!response.has_error()) {
    call->retry.MarkLost();
    return Fail(std::move(call), MismatchError());
  }
  const Error error = FromMessage(response.error());
  if (IsRetryable(error)) return RetryLater(std::move(call), error);
  if (call->retry.CorrectExpiry(error, Clock::now()))
    return RetryWithNewExpiry(std::move(call), error);
  if (error.code == grpc::INTERNAL || error.code == grpc::UNKNOWN) call->retry.MarkLost();
  Fail(std::move(call), error);
}

void Balancer::OnClosing(BatchStream& stream) {
  if (Link* link = Detach(stream)) link->failure.reset();
}

void Balancer::OnEnd(BatchStream& stream, const Error& error) {
  const bool rejected = !stream.accepted() && IsRejection(error);
  if (Link* link = Detach(stream)) {
    link->failure = rejected || !stream.ready() ? std::optional(error) : std::nullopt;
    if (link->failure && link->secret)
      link->failure = session_->secrets()->Explain(error, link->router->ip(), *link->secret);
  }
  for (CallPtr& call : stream.TakeCalls()) {
    if (rejected) {
      // The call was not executed, so another router may take it at once.
      queued_.push_front(std::move(call));
    } else {
      // Whatever the stream's status says, the router may have executed the call.
      call->retry.MarkLost();
      RetryLater(std::move(call), error);
    }
  }
  std::erase_if(streams_, [&](const auto& owned) { return owned.get() == &stream; });
  if (rejected) FailQueuedIfHopeless();
}

Balancer::Link* Balancer::Detach(const BatchStream& stream) {
  const auto link = std::find_if(links_.begin(), links_.end(),
                                 [&](const Link& each) { return each.stream == &stream; });
  if (link == links_.end()) return nullptr;
  link->stream = nullptr;
  stream.health().OnDisconnect();
  link->router->Discard(stream.channel());
  if (stream.responded()) {
    link->backoff.Reset();
  } else {
    link->reopen = Clock::now() + link->backoff.Next();
  }
  session_->routers().Refresh();
  return &*link;
}

void Balancer::FollowSecret() {
  const SharedSecret current = session_->CurrentSecret();
  for (Link& link : links_) {
    if (link.secret == current) continue;
    if (link.stream != nullptr) link.stream->Drain();
    link = {.router = link.router, .secret = current};
  }
}

TimePoint Balancer::OpenStreams(TimePoint now) {
  TimePoint next = TimePoint::max();
  for (Link& link : links_) {
    if (link.stream != nullptr) {
      if (link.stream->ready()) link.failure.reset();
    } else if (link.reopen > now) {
      next = std::min(next, link.reopen);
    } else {
      BatchStream::Observer* observer = this;
      streams_.push_back(
          std::make_unique<BatchStream>(session_, link.router, link.secret, queue_, observer));
      link.stream = streams_.back().get();
    }
  }
  return next;
}

void Balancer::CheckHealth(TimePoint now) {
  for (const auto& stream : streams_) {
    if (stream->has_calls()) stream->health().Expect(now);
  }
  TimePoint latest = TimePoint::min();
  for (const Link& link : links_) {
    if (!link.failure || (link.stream != nullptr && link.stream->accepted()))
      latest = std::max(latest, link.router->health().last_response());
  }
  bool probing = false;
  bool compare = false;  // Only a response of another router shows that the fault is not here.
  for (const Link& link : links_) {
    RouterHealth& health = link.router->health();
    if (link.router->waiting_streams() > 0) health.Expect(now);
    health.Advance(latest, now);
    if (const std::optional<TimePoint>& probed = health.probed()) {
      probing = true;
      if (latest <= *probed && now - *probed >= kSweepInterval) compare = true;
    }
  }
  if (!probing) return;
  FollowSecret();
  OpenStreams(now);
  for (const Link& link : links_) {
    if (compare) link.router->health().Probe(now);
    if (link.stream != nullptr && link.router->health().probed()) link.stream->Probe();
  }
}

void Balancer::LeaveFrozenRouters(TimePoint now) {
  for (const auto& stream : streams_) {
    if (stream->health().state() != RouterHealth::State::kFrozen) continue;
    for (CallPtr& call : stream->TakeMovableCalls(now))
      RetryLater(std::move(call), FrozenRouterError());
  }
}

bool Balancer::NeedsSweep() const {
  return calls_ > 0 ||
         std::any_of(streams_.begin(), streams_.end(),
                     [](const auto& stream) { return stream->draining(); }) ||
         std::any_of(links_.begin(), links_.end(),
                     [](const Link& link) { return link.router->waiting_streams() > 0; });
}

void Balancer::SendQueued() {
  const std::size_t max_calls = std::max(kSmallestBatchLimit, calls_ / kBatchesInFlight);
  for (std::size_t tried = 0; tried < links_.size() && !(queued_.empty() && retries_.empty());) {
    const bool retry = queued_.empty() || (retries_next_ && !retries_.empty());
    std::deque<CallPtr>& queue = retry ? retries_ : queued_;
    const TimePoint now = ExpireFront(&queue);
    if (queue.empty()) continue;
    ++tried;
    BatchStream* stream = links_[turn_++ % links_.size()].stream;
    if (stream == nullptr || !stream->writable()) continue;
    if (links_.size() > 1 && stream->health().state() != RouterHealth::State::kResponsive) continue;
    stream->Send(&queue, retry ? kRetriesPerBatch : max_calls, now);
    retries_next_ = !retry;
  }
}

TimePoint Balancer::ExpireFront(std::deque<CallPtr>* queue) {
  while (true) {
    // A callback or a Secret's source may have taken any time since the clock was last read.
    const TimePoint now = Clock::now();
    if (queue->empty() || queue->front()->retry.send_limit() > now) return now;
    Expire(std::move(queue->front()));
    queue->pop_front();
  }
}

void Balancer::FailQueued(const Error& error) {
  for (std::deque<CallPtr>* queue : {&retries_, &queued_}) {
    for (CallPtr& call : std::exchange(*queue, {})) Fail(std::move(call), error);
  }
}

void Balancer::FailQueuedIfHopeless() {
  const Error* cause = lookup_failure_ ? &*lookup_failure_ : nullptr;
  SharedSecret rejected;
  for (const Link& link : links_) {
    if (!link.failure || link.stream != nullptr) return;
    if (link.failure->code == grpc::UNAUTHENTICATED) rejected = link.secret;
    if (cause == nullptr || IsRejection(*link.failure)) cause = &*link.failure;
  }
  if (rejected && session_->secrets()->OnRejected(rejected)) return;
  if (!links_.empty() && links_.front().secret != session_->CurrentSecret()) return;
  if (cause == nullptr || (session_->options().wait_for_router && !IsRejection(*cause))) return;
  FailQueued(*cause);
}

void Balancer::ExpireCalls(TimePoint now) {
  for (std::deque<CallPtr>* queue : {&retries_, &queued_}) {
    for (CallPtr& call : *queue) {
      if (call->retry.send_limit() <= now) Expire(std::move(call));
    }
    std::erase(*queue, nullptr);
  }
  for (const auto& stream : streams_) {
    for (CallPtr& call : stream->TakeCalls(now - kResponseGrace)) {
      call->retry.MarkLost();
      const Error error = call->retry.Expired();
      Complete(std::move(call), error);
    }
    stream->CancelIfDrained(now);
  }
}

void Balancer::RetryWithNewExpiry(CallPtr call, const Error& error) {
  api::v1::Request request;
  if (!request.ParseFromString(call->body)) return Fail(std::move(call), error);
  call->retry.id()->CopyTo(WriteFieldsOf(&request).id);
  request.SerializeToString(&call->body);
  session_->CountRetry(error);
  queued_.push_back(std::move(call));
}

void Balancer::RetryLater(CallPtr call, const Error& error) {
  const TimePoint time = call->retry.Schedule(error, /*sent=*/true, Clock::now());
  if (time < call->retry.send_limit()) session_->CountRetry(error);
  on_backoff_(*call);
  delayed_.emplace(time, std::move(call));
}

void Balancer::Expire(CallPtr call) {
  const auto failed = [](const Link& link) { return link.failure.has_value(); };
  if (lookup_failure_) {
    call->retry.Note(*lookup_failure_);
  } else if (!links_.empty() && std::all_of(links_.begin(), links_.end(), failed)) {
    const Error& failure = *links_.front().failure;
    if (failure.code == grpc::UNAUTHENTICATED) return Fail(std::move(call), failure);
    call->retry.Note(failure);
  }
  const Error error = call->retry.Expired();
  Complete(std::move(call), error);
}

void Balancer::Fail(CallPtr call, const Error& error) {
  Error final = call->retry.Final(error);
  Complete(std::move(call), std::move(final));
}

void Balancer::Complete(CallPtr call, Result<api::v1::Response> result) {
  --calls_;
  completion_(std::move(call), std::move(result));
}

}  // namespace etalon::client::internal
