#include "sim/kube/transport.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "env/task_scope.h"
#include "sim/kube/watch_feed.h"

namespace etalon::sim {

namespace {

using kube::HttpFailure;
using kube::HttpOutcome;
using std::chrono::seconds;

constexpr Duration kPatience = seconds(60);  // of a call without a deadline
constexpr Duration kBookmarks = seconds(60);
constexpr Duration kLongestWatch = seconds(3600);

HttpOutcome Failed(HttpFailure::Kind kind, bool maybe_sent, const char* text) {
  return {{}, HttpFailure{kind, maybe_sent, text}};
}

// What a call ends with that never reaches the objects.
HttpOutcome TurnedAway(Fault fault) {
  if (fault == Fault::kThrottled) {  // the real one's sentence is no JSON
    return {{429, seconds(1), "Too many requests, please try again later.\n"}, {}};
  }
  if (fault == Fault::kError) {
    const Answer answer = Refusal(500, "InternalError", "etcdserver: request timed out");
    return {{answer.status, {}, answer.body.dump()}, {}};
  }
  return Failed(HttpFailure::Kind::kConnect, false, "connection refused");
}

}  // namespace

// One watch. It reads the server's history when something has changed, a network's time later.
class ApiTransport::Watcher final : public kube::WatchHandle, private ApiServer::Listener {
 public:
  Watcher(ApiTransport& home, kube::HttpRequest request, std::size_t max_line, Duration idle,
          kube::WatchSink& sink)
      : home_(&home),
        number_(home.next_watcher_++),
        max_line_(max_line),
        idle_(idle),
        sink_(sink),
        later_(std::in_place, home.clock_, home.executor_) {
    home.watchers_[number_] = this;
    home.server_.Subscribe(*this);
    heard_ = later_->now();
    const Fault fault = home.Choose(request);
    if (home.line_ == Line::kDead || fault == Fault::kLostRequest || fault == Fault::kLostAnswer) {
      later_->At(heard_ + idle_, [this] { End(Silence()); });
      return;
    }
    later_->In(home.Latency() + home.Latency(), [this, fault, request = std::move(request)] {
      if (fault != Fault::kNone || !home_->server_.up()) {
        End(TurnedAway(fault));
      } else {
        Begin(request);
      }
    });
  }
  ~Watcher() override { Leave(); }

  // No callback runs any more.
  void Leave() {
    if (home_ == nullptr) return;
    home_->server_.Unsubscribe(*this);
    home_->watchers_.erase(number_);
    home_ = nullptr;
    later_.reset();
  }

  void WakeAt(SteadyTime when) {
    if (when >= wake_) return;
    wake_ = when;
    later_->At(when, [this, when] {
      if (when != wake_) return;  // an earlier one came between
      wake_ = SteadyTime::max();
      Turn();
    });
  }

 private:
  static HttpOutcome Silence() {
    return Failed(HttpFailure::Kind::kTimeout, true, "the watch brought nothing for too long");
  }

  void End(HttpOutcome outcome) {
    Leave();
    sink_.OnEnd(std::move(outcome));  // may destroy this
  }

  void Begin(const kube::HttpRequest& request) {
    const auto refuse = [this](const Answer& answer) {
      End({{answer.status, {}, answer.body.dump()}, {}});
    };
    std::optional<Target> target = ParseTarget(request.path);
    if (!target) {
      return refuse(Refusal(404, "NotFound", "the server could not find the requested resource"));
    }
    std::optional<Selector> selector = Selector::Parse(target->Query("labelSelector"));
    const std::string& watch = target->Query("watch");
    if (!selector || (watch != "true" && watch != "1")) {
      return refuse(BadRequest("a watch needs watch=true, and a labelSelector that can be read"));
    }
    const SteadyTime now = later_->now();
    const std::string& timeout = target->Query("timeoutSeconds");
    ends_ = now + (timeout.empty() ? kLongestWatch : seconds(std::atoll(timeout.c_str())));
    if (target->Query("allowWatchBookmarks") == "true") bookmark_ = now + kBookmarks;
    const Store& store = home_->server_.store();
    const std::string revision = target->Query("resourceVersion");
    kind_ = target->kind;
    feed_.emplace(store, *std::move(target), *std::move(selector));
    if (home_->faults_.gone == Faults::Gone::kStatus && !revision.empty() && revision != "0" &&
        !store.Remembers(std::strtoull(revision.c_str(), nullptr, 10))) {
      return refuse(Expired("too old resource version: " + revision));
    }
    Turn();
  }

  void OnChange(const Change& change) override {
    if (change.kind != kind_) return;
    const Faults& faults = home_->faults_;
    const SteadyTime now = later_->now();
    std::uint64_t dice = home_->random_.Below(1000);
    const auto falls_on = [&dice](std::uint32_t rate) {
      if (dice < rate) return true;
      dice -= rate;
      return false;
    };
    if (falls_on(faults.cut)) {
      cut_ = true;
    } else if (falls_on(faults.silent)) {
      quiet_until_ = SteadyTime::max();
    } else if (falls_on(faults.delayed)) {
      quiet_until_ =
          std::max(quiet_until_, now + home_->random_.Between(Duration(0), faults.delay));
    } else if (falls_on(faults.doubled)) {
      doubled_ = true;
    }
    WakeAt(now + home_->Latency());
  }
  void OnStop() override {
    cut_ = true;
    WakeAt(later_->now() + home_->Latency());
  }

  void Turn() {
    if (!feed_) return;
    const SteadyTime now = later_->now();
    const bool hears = home_->line_ == Line::kOpen && now >= quiet_until_;
    if (hears) {
      if (cut_) return End(Failed(HttpFailure::Kind::kClosed, true, "connection reset by peer"));
      std::vector<std::string> lines = feed_->Take();
      if (now >= bookmark_) {
        bookmark_ = now + kBookmarks;
        if (!feed_->over()) lines.push_back(feed_->Bookmark());
      }
      const std::size_t times = std::exchange(doubled_, false) ? 2 : 1;
      for (std::size_t i = 0; i < times * lines.size(); ++i) {
        const std::string& line = lines[i % lines.size()];
        if (line.size() > max_line_) {
          return End(Failed(HttpFailure::Kind::kProtocol, true, "a line is longer than allowed"));
        }
        heard_ = now;
        const TaskScope::Token token = later_->token();
        sink_.OnLine(line);
        if (token.canceled()) return;
      }
      if (feed_->over() || now >= ends_) return End({{200, {}, {}}, {}});
    }
    if (now >= heard_ + idle_) return End(Silence());
    WakeAt(heard_ + idle_);
    if (home_->line_ == Line::kDead) return;  // SetLine wakes it
    WakeAt(now < quiet_until_ ? quiet_until_ : std::min(bookmark_, ends_));
  }

  ApiTransport* home_;  // null when it is over
  const std::uint64_t number_;
  const std::size_t max_line_;
  const Duration idle_;
  kube::WatchSink& sink_;
  const Kind* kind_ = nullptr;  // these two since the server answered
  std::optional<WatchFeed> feed_;
  SteadyTime wake_ = SteadyTime::max();
  SteadyTime heard_{};
  SteadyTime ends_ = SteadyTime::max();
  SteadyTime bookmark_ = SteadyTime::max();
  SteadyTime quiet_until_{};
  bool cut_ = false;
  bool doubled_ = false;
  std::optional<Later> later_;
};

ApiTransport::ApiTransport(ApiServer& server, std::string who, const Clock& clock,
                           Executor& executor, Random random)
    : server_(server),
      who_(std::move(who)),
      clock_(clock),
      executor_(executor),
      random_(random),
      later_(std::make_shared<Later>(clock, executor)) {}

ApiTransport::~ApiTransport() {
  while (!watchers_.empty()) watchers_.begin()->second->Leave();
}

void ApiTransport::Call(kube::HttpRequest request, UniqueFunction<void(HttpOutcome)> done) {
  const SteadyTime now = clock_.Now();
  const SteadyTime ends = std::min(request.deadline.when(), now + kPatience);
  const Duration there = Latency();
  const Duration back = Latency();
  const Fault fault = Choose(request);
  // The answer, or the time-out if that comes first.
  auto answer_at = [ends, done = std::move(done)](Later& later, SteadyTime when,
                                                  HttpOutcome outcome) mutable {
    if (when > ends) {
      when = ends;
      outcome = Failed(HttpFailure::Kind::kTimeout, true, "no answer in time");
    }
    later.At(when, [done = std::move(done), outcome = std::move(outcome)]() mutable {
      done(std::move(outcome));
    });
  };
  if (line_ == Line::kDead || fault == Fault::kLostRequest) {
    return answer_at(*later_, SteadyTime::max(), {});
  }
  if (!server_.up() || (fault != Fault::kNone && fault != Fault::kLostAnswer)) {
    return answer_at(*later_, now + there + back, TurnedAway(fault));
  }
  server_.later().In(
      there, [&server = server_, who = who_, request = std::move(request), back, fault,
              answer_at = std::move(answer_at), home = std::weak_ptr<Later>(later_)]() mutable {
        HttpOutcome outcome = Failed(HttpFailure::Kind::kClosed, true, "connection reset by peer");
        if (server.up()) outcome = {server.Handle(who, request), {}};
        const std::shared_ptr<Later> later = home.lock();
        if (!later) return;
        const bool lost = fault == Fault::kLostAnswer;
        answer_at(*later, lost ? SteadyTime::max() : later->now() + back, std::move(outcome));
      });
}

std::unique_ptr<kube::WatchHandle> ApiTransport::Watch(kube::HttpRequest request,
                                                       std::size_t max_line, Duration idle,
                                                       kube::WatchSink& sink) {
  return std::make_unique<Watcher>(*this, std::move(request), max_line, idle, sink);
}

void ApiTransport::SetLine(Line line) {
  line_ = line;
  for (const auto& [number, watcher] : watchers_) watcher->WakeAt(clock_.Now());
}

Fault ApiTransport::Choose(const kube::HttpRequest& request) {
  if (faults_.script) {
    if (const std::optional<Fault> fault = faults_.script(request)) return *fault;
  }
  std::uint64_t dice = random_.Below(1000);
  const std::pair<std::uint32_t, Fault> rates[] = {{faults_.refused, Fault::kRefused},
                                                   {faults_.lost_requests, Fault::kLostRequest},
                                                   {faults_.lost_answers, Fault::kLostAnswer},
                                                   {faults_.throttled, Fault::kThrottled},
                                                   {faults_.errors, Fault::kError}};
  for (const auto& [rate, fault] : rates) {
    if (dice < rate) return fault;
    dice -= rate;
  }
  return Fault::kNone;
}

}  // namespace etalon::sim
