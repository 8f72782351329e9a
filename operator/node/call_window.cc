#include "operator/node/call_window.h"

namespace etalon::controller {

template <class Outcome, class Send>
void CallWindow::Enqueue(std::size_t bytes, UniqueFunction<void(Outcome)> done, Send send) {
  auto finish = tasks_.Bind([this, bytes, done = std::move(done)](Outcome outcome) mutable {
    --calls_in_flight_;
    bytes_in_flight_ -= bytes;
    SendWhatFits();
    done(std::move(outcome));
  });
  waiting_.push_back({bytes, [send = std::move(send), finish = std::move(finish)]() mutable {
                        send(UniqueFunction<void(Outcome)>(std::move(finish)));
                      }});
  SendWhatFits();
}

void CallWindow::SendWhatFits() {
  while (!waiting_.empty() && calls_in_flight_ < limits_.calls) {
    if (calls_in_flight_ > 0 && bytes_in_flight_ + waiting_.front().bytes > limits_.bytes) return;
    Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    ++calls_in_flight_;
    bytes_in_flight_ += next.bytes;
    next.send();
  }
}

void CallWindow::AskStorage(Callee storage, SharedRequest request, Duration timeout,
                            UniqueFunction<void(Result<v1::AdminResponse>)> done) {
  const std::size_t bytes = request.bytes();
  Enqueue(bytes, std::move(done),
          [this, to = std::move(storage), request = std::move(request), timeout](auto finish) {
            port_.AskStorage(to.address, to.addressee, request.get(), timeout, std::move(finish));
          });
}

void CallWindow::AskRouter(Callee router, std::string zone, std::size_t response_bytes,
                           Duration timeout,
                           UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) {
  Enqueue(response_bytes, std::move(done),
          [this, to = std::move(router), zone = std::move(zone), timeout](auto finish) {
            port_.AskRouter(to.address, to.addressee, zone, timeout, std::move(finish));
          });
}

void CallWindow::PushTopology(Callee router, SharedMessage<v1::Topology> topology, Duration timeout,
                              UniqueFunction<void(Status)> done) {
  const std::size_t bytes = topology.bytes();
  Enqueue(bytes, std::move(done),
          [this, to = std::move(router), topology = std::move(topology), timeout](auto finish) {
            port_.PushTopology(to.address, to.addressee, topology.get(), timeout,
                               std::move(finish));
          });
}

}  // namespace etalon::controller
