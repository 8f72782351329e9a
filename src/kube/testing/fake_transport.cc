#include "kube/testing/fake_transport.h"

#include <utility>

#include "common/check.h"

namespace etalon::kube::testing {
namespace {

class Handle final : public WatchHandle {
 public:
  explicit Handle(std::shared_ptr<WatchSink*> sink) : sink_(std::move(sink)) {}
  ~Handle() override { *sink_ = nullptr; }

 private:
  std::shared_ptr<WatchSink*> sink_;
};

}  // namespace

void FakeTransport::Call(HttpRequest request, UniqueFunction<void(HttpOutcome)> done) {
  calls_.push_back({std::move(request), std::move(done)});
}

std::unique_ptr<WatchHandle> FakeTransport::Watch(HttpRequest request, std::size_t, Duration,
                                                  WatchSink& sink) {
  watch_ = std::move(request);
  sink_ = std::make_shared<WatchSink*>(&sink);
  return std::make_unique<Handle>(sink_);
}

void FakeTransport::Answer(int status, std::string body, std::optional<Duration> retry_after) {
  Done({{status, retry_after, std::move(body)}, {}});
}

void FakeTransport::Fail(HttpFailure::Kind kind) { Done({{}, HttpFailure{kind, true, "as told"}}); }

void FakeTransport::Done(HttpOutcome outcome) {
  ETALON_CHECK(!calls_.empty(), "nobody waits for this answer");
  executor_.Post([done = std::move(calls_.front().done), outcome = std::move(outcome)]() mutable {
    done(std::move(outcome));
  });
  calls_.pop_front();
}

void FakeTransport::Line(std::string line) {
  executor_.Post([sink = sink_, line = std::move(line)]() mutable {
    if (sink != nullptr && *sink != nullptr) (*sink)->OnLine(std::move(line));
  });
}

void FakeTransport::End(int status, std::string body) {
  EndWith({{status, {}, std::move(body)}, {}});
}

void FakeTransport::Cut(HttpFailure::Kind kind) {
  EndWith({{}, HttpFailure{kind, true, "as told"}});
}

void FakeTransport::EndWith(HttpOutcome outcome) {
  executor_.Post([sink = std::exchange(sink_, nullptr), outcome = std::move(outcome)]() mutable {
    if (sink == nullptr) return;
    if (WatchSink* to = std::exchange(*sink, nullptr)) to->OnEnd(std::move(outcome));
  });
}

}  // namespace etalon::kube::testing
