#include "kube/api/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <utility>

#include "kube/api/answer.h"
#include "kube/api/json.h"
#include "kube/api/token_bucket.h"

namespace etalon::kube {
namespace {

using nlohmann::json;

// What a call costs beside its texts.
constexpr std::size_t kCallBytes = 1024;

// Without it the server drops misspelled fields silently. A status is written without it, so that
// an outdated CRD loses only the fields that it lacks.
constexpr const char* kStrict = "&fieldValidation=Strict";

std::size_t SizeOf(const HttpRequest& request) {
  return kCallBytes + request.path.size() + request.body.size();
}

Result<json> Read(const HttpOutcome& outcome) {
  ETALON_RETURN_IF_ERROR(StatusOf(outcome));
  Result<json> body = ParseJson(outcome.response.body);
  if (body.ok()) return body;
  return Unavailable(Reason::kNone,
                     "invalid response from the API server: " + body.status().message());
}

}  // namespace

struct Client::State final : std::enable_shared_from_this<Client::State> {
  enum class Stage : std::uint8_t { kQueued, kUnderWay, kResting };
  struct Open {
    HttpRequest request;  // of each try, without its deadline
    Priority priority;
    Done done;
    Deadline deadline;
    Executor::TimerId timer;  // at the deadline
    Backoff backoff;
    std::string last_failure = {};
    Stage stage = Stage::kQueued;
  };

  State(HttpTransport& to, const Clock& with_clock, Executor& on, Random with_random,
        ClientOptions with_options)
      : transport(to),
        clock(with_clock),
        executor(on),
        random(with_random),
        options(std::move(with_options)),
        tokens(options.calls_per_second, options.burst) {}

  void Submit(HttpRequest request, Priority priority, Done done) {
    const std::size_t size = SizeOf(request);
    if (bytes + size > options.max_bytes) {
      executor.Post([weak = weak_from_this(), done = std::move(done)]() mutable {
        if (!weak.expired())
          done(ResourceExhausted("too many requests are queued for the API server"));
      });
      return;
    }
    bytes += size;
    const std::uint64_t id = ++last_id;
    const auto deadline = Deadline::After(clock.Now(), options.call_timeout);
    const auto timer = executor.PostAt(deadline.when(), Later(&State::Expire, id));
    const auto added =
        calls.emplace(id, Open{std::move(request), priority, std::move(done), deadline, timer,
                               Backoff(options.first_retry, options.last_retry)});
    Enqueue(id);
    if (added.first->second.stage == Stage::kQueued) ++counters.throttled;
  }

  void Enqueue(std::uint64_t id) {
    const auto found = calls.find(id);
    if (found == calls.end()) return;  // its time was up while it rested
    found->second.stage = Stage::kQueued;
    QueueOf(found->second).push_back(id);
    Pump();
  }

  // Sends what may be sent now.
  void Pump() {
    const SteadyTime now = clock.Now();
    for (std::deque<std::uint64_t>& queue : queues) {
      while (!queue.empty()) {
        if (under_way >= options.at_once && &queue != &queues.front()) return;
        if (!tokens.Take(now)) return PumpLater();
        const std::uint64_t id = queue.front();
        queue.pop_front();
        Send(id, calls.at(id), now);
      }
    }
  }

  void PumpLater() {
    if (std::exchange(pump_later, true)) return;
    executor.PostAt(tokens.Next(), [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->pump_later = false;
      self->Pump();
    });
  }

  void Send(std::uint64_t id, Open& call, SteadyTime now) {
    ++counters.requests;
    ++under_way;
    call.stage = Stage::kUnderWay;
    HttpRequest request = call.request;
    request.deadline =
        std::min(call.deadline,
                 Deadline::After(now, call.priority == Priority::kLease ? options.lease_attempt
                                                                        : options.attempt_timeout));
    transport.Call(std::move(request), [weak = weak_from_this(), id](HttpOutcome outcome) {
      if (const auto self = weak.lock()) self->OnOutcome(id, outcome);
    });
  }

  void OnOutcome(std::uint64_t id, const HttpOutcome& outcome) {
    const auto found = calls.find(id);
    if (found == calls.end()) return;  // its time was up
    Result<json> answer = Read(outcome);
    if (outcome.failure) restarting_until = clock.Now() + options.restart_grace;
    const Code code = answer.status().code();
    const bool restarting = code == Code::kPermissionDenied && clock.Now() < restarting_until;
    if (code != Code::kUnavailable && !restarting) return Finish(id, std::move(answer));
    ++counters.failures;
    Open& call = found->second;
    call.last_failure = answer.status().message();
    const Duration wait = std::max(call.backoff.Next(random),
                                   outcome.response.retry_after.value_or(Duration::zero()));
    if (wait >= call.deadline.Left(clock.Now())) return Expire(id);
    --under_way;
    call.stage = Stage::kResting;
    executor.PostAt(clock.Now() + wait, Later(&State::Enqueue, id));
    Pump();
  }

  void Expire(std::uint64_t id) {
    const auto found = calls.find(id);
    if (found == calls.end()) return;
    const std::string& last = found->second.last_failure;
    Finish(id, last.empty() ? DeadlineExceeded("the request to the API server timed out")
                            : Unavailable(Reason::kNone, last));
  }

  void Finish(std::uint64_t id, Result<json> result) {
    auto node = calls.extract(id);
    Open& call = node.mapped();
    executor.Cancel(call.timer);
    bytes -= SizeOf(call.request);
    if (call.stage == Stage::kUnderWay) --under_way;
    if (call.stage == Stage::kQueued) std::erase(QueueOf(call), id);
    Pump();
    call.done(std::move(result));  // the last thing: it may destroy the client
  }

  std::deque<std::uint64_t>& QueueOf(const Open& call) {
    return queues.at(static_cast<std::size_t>(call.priority));
  }

  Task Later(void (State::*step)(std::uint64_t), std::uint64_t id) {
    return [weak = weak_from_this(), step, id] {
      if (const auto self = weak.lock()) (self.get()->*step)(id);
    };
  }

  HttpTransport& transport;
  const Clock& clock;
  Executor& executor;
  Random random;
  const ClientOptions options;
  TokenBucket tokens;
  ClientCounters counters;

  std::map<std::uint64_t, Open> calls;
  std::array<std::deque<std::uint64_t>, 4> queues;  // by priority
  std::uint64_t last_id = 0;
  std::uint32_t under_way = 0;
  std::size_t bytes = 0;
  bool pump_later = false;
  SteadyTime restarting_until = SteadyTime::min();
};

Client::Client(HttpTransport& transport, const Clock& clock, Executor& executor, Random random,
               ClientOptions options)
    : state_(std::make_shared<State>(transport, clock, executor, random, std::move(options))) {}

Client::~Client() = default;

void Client::Get(const Resource& resource, const ObjectKey& key, Done done, Priority priority) {
  state_->Submit({Method::kGet, PathOf(resource, key), "", "", {}}, priority, std::move(done));
}

void Client::List(const Resource& resource, const std::string& ns, const std::string& query,
                  Done done) {
  state_->Submit({Method::kGet, PathOf(resource, {ns, ""}) + "?" + query, "", "", {}},
                 Priority::kRead, std::move(done));
}

void Client::Create(const Resource& resource, const Json& object, Done done, Priority priority) {
  state_->Submit({Method::kPost,
                  PathOf(resource, {KeyOf(object).ns, ""}) +
                      "?fieldManager=" + Encoded(state_->options.field_manager) + kStrict,
                  "application/json",
                  ToText(object),
                  {}},
                 priority, std::move(done));
}

void Client::Patch(const Resource& resource, const ObjectKey& key, const Json& patch,
                   const Preconditions& expected, std::string_view subresource, Done done,
                   Priority priority) {
  Json body = patch;
  Json metadata = Json::object();
  if (!expected.uid.empty()) metadata["uid"] = expected.uid;
  if (!expected.resource_version.empty()) metadata["resourceVersion"] = expected.resource_version;
  if (!metadata.empty()) body.merge_patch({{"metadata", metadata}});
  state_->Submit({Method::kPatch,
                  PathOf(resource, key, subresource) + "?fieldManager=" +
                      Encoded(state_->options.field_manager) + (subresource.empty() ? kStrict : ""),
                  "application/merge-patch+json",
                  ToText(body),
                  {}},
                 priority, std::move(done));
}

void Client::Delete(const Resource& resource, const ObjectKey& key, const Preconditions& expected,
                    Dependents dependents, Done done, bool without_grace) {
  Json body = {{"apiVersion", "v1"},
               {"kind", "DeleteOptions"},
               {"propagationPolicy", dependents == Dependents::kOrphan ? "Orphan" : "Background"}};
  if (without_grace) body["gracePeriodSeconds"] = 0;
  if (!expected.uid.empty()) body["preconditions"]["uid"] = expected.uid;
  if (!expected.resource_version.empty()) {
    body["preconditions"]["resourceVersion"] = expected.resource_version;
  }
  state_->Submit({Method::kDelete, PathOf(resource, key), "application/json", ToText(body), {}},
                 Priority::kChange, [done = std::move(done)](Result<Json> result) mutable {
                   const bool gone = result.ok() ? TextAt(*result, {"kind"}) == "Status"
                                                 : result.status().code() == Code::kNotFound;
                   done(gone ? Result<Json>(Json::object()) : std::move(result));
                 });
}

std::unique_ptr<WatchHandle> Client::Watch(const Resource& resource, const std::string& ns,
                                           const std::string& query, Duration idle,
                                           WatchSink& sink) {
  ++state_->counters.requests;
  return state_->transport.Watch(
      {Method::kGet, PathOf(resource, {ns, ""}) + "?watch=true&" + query, "", "", {}},
      state_->options.max_watch_line, idle, sink);
}

const ClientCounters& Client::counters() const { return state_->counters; }

}  // namespace etalon::kube
