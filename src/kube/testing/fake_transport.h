// An API server that says what the test tells it: for exact sequences of answers and lines.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "env/executor.h"
#include "kube/http/transport.h"

namespace etalon::kube::testing {

class FakeTransport final : public HttpTransport {
 public:
  explicit FakeTransport(Executor& executor) : executor_(executor) {}

  void Call(HttpRequest request, UniqueFunction<void(HttpOutcome)> done) override;
  std::unique_ptr<WatchHandle> Watch(HttpRequest request, std::size_t max_line, Duration idle,
                                     WatchSink& sink) override;

  // Calls that have no answer, oldest first.
  std::size_t open() const { return calls_.size(); }
  const HttpRequest& call(std::size_t number = 0) const { return calls_.at(number).request; }
  // To the oldest call.
  void Answer(int status, std::string body = "{}", std::optional<Duration> retry_after = {});
  void Fail(HttpFailure::Kind kind = HttpFailure::Kind::kClosed);

  // The newest watch; what is said to one that is over is dropped.
  bool watching() const { return sink_ != nullptr && *sink_ != nullptr; }
  const HttpRequest& watch() const { return watch_; }
  void Line(std::string line);
  void End(int status = 200, std::string body = "");
  void Cut(HttpFailure::Kind kind = HttpFailure::Kind::kClosed);

 private:
  struct Open {
    HttpRequest request;
    UniqueFunction<void(HttpOutcome)> done;
  };
  void Done(HttpOutcome outcome);
  void EndWith(HttpOutcome outcome);

  Executor& executor_;
  std::deque<Open> calls_;
  HttpRequest watch_;
  std::shared_ptr<WatchSink*> sink_;  // null when the watch is over
};

}  // namespace etalon::kube::testing
