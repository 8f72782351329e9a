#include "sim/feed/paged_client.h"

#include <chrono>
#include <optional>
#include <utility>

#include "proto/wire.h"

namespace etalon::sim {

void PagedClient::Open(std::unique_ptr<router::Pager> pager, Handlers handlers) {
  Close();
  pager_ = std::move(pager);
  handlers_ = std::move(handlers);
  router_ = collection_.AnyRouter();
  if (router_.empty() || !collection_.IsUp(router_)) {
    return End(Unavailable(Reason::kNone, "the router is down"));
  }
  Pump();
}

void PagedClient::Close() {
  ++call_;
  pager_.reset();
  in_flight_ = 0;
  stalled_ = false;
}

void PagedClient::End(const Status& status) {
  const auto on_end = handlers_.on_end;
  Close();
  on_end(status);
}

void PagedClient::Stall(Duration duration) {
  if (!is_open() || std::exchange(stalled_, true)) return;
  collection_.world().After(duration, [this, call = call_] {
    if (call != call_) return;
    stalled_ = false;
    Pump();
  });
}

void PagedClient::Pump() {
  SimWorld& world = collection_.world();
  const std::uint64_t call = call_;
  while (!stalled_) {
    const std::optional<std::string> message = pager_->TakeMessage();
    if (!message && pager_->end()) return End(Status(*pager_->end()));
    if (!message) break;
    const auto on_message = handlers_.on_message;
    on_message(*message);
    if (call != call_) return;
  }
  for (v1::ClientRequest& request : pager_->TakeRequests(world.now())) {
    ++in_flight_;
    const bool starts = request.watch().request().kind() == v1::JournalRequest::START;
    if (!delays_ || !random_.Chance(1, starts ? 3 : 60)) {
      Send(request);
      continue;
    }
    world.After(random_.Between(Duration::zero(), std::chrono::milliseconds(1500)),
                [this, call, request = std::move(request)] {
                  if (call == call_) Send(request);
                });
  }
  if (in_flight_ == 0 && !stalled_) End(Internal("the call neither ends nor requests anything"));
}

void PagedClient::Send(const v1::ClientRequest& request) {
  collection_.Client(router_, request,
                     [this, call = call_, id = request.id()](v1::ClientResponse response) {
                       if (call != call_) return;
                       if (response.status().reason() == v1::REASON_OUTCOME_UNKNOWN) {
                         return End(FromProto(response.status()));
                       }
                       --in_flight_;
                       response.set_id(id);
                       handlers_.on_step(response);
                       pager_->OnResponse(collection_.world().now(), std::move(response));
                       Pump();
                     });
}

}  // namespace etalon::sim
