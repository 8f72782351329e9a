#include "watcher.h"

#include <chrono>
#include <future>
#include <optional>
#include <utility>
#include <vector>

#include "errors.h"
#include "pager.h"
#include "requests.h"

namespace etalon::client::internal {
namespace {

constexpr std::chrono::seconds kConfirmTimeout{5};

Result<ChangeBatch> TakeBatch(api::v1::WatchResponse* response) {
  const auto& shards = response->unavailable_shards();
  const auto& spaces = response->dropped_spaces();
  ChangeBatch batch = {.token = response->resume_token(),
                       .unavailable_shards = {shards.begin(), shards.end()},
                       .dropped_spaces = {spaces.begin(), spaces.end()}};
  batch.events.reserve(response->events_size());
  for (api::v1::ChangeEvent& event : *response->mutable_events()) {
    ChangeEvent& taken = batch.events.emplace_back(ChangeEvent{{}, event.time_millis()});
    for (api::v1::RecordChange& change : *event.mutable_changes()) {
      if (change.action_case() == api::v1::RecordChange::ACTION_NOT_SET ||
          std::cmp_greater_equal(change.sharding_key_index(), event.sharding_keys_size())) {
        return MakeError(
            grpc::UNIMPLEMENTED, "",
            "the router sent a change that this client cannot read; upgrade the client");
      }
      const int index = static_cast<int>(change.sharding_key_index());
      taken.changes.push_back({event.sharding_keys(index), std::move(change)});
    }
  }
  return batch;
}

struct Watcher {
  Watcher(std::shared_ptr<Dispatcher> owner, api::v1::WatchRequest first,
          const CallOptions& call_options, const WatchLimits& watch_limits)
      : dispatcher(std::move(owner)),
        request(std::move(first)),
        options(call_options),
        limits(watch_limits),
        call(&dispatcher->session(), "Watch", {}, /*whole=*/false) {}

  Result<std::vector<ChangeBatch>> Fetch() {
    if (auto error = dispatcher->CheckMayBlock()) return *std::move(error);
    if (auto error = started ? std::nullopt : CheckRequest(request)) return *std::move(error);
    if (must_confirm) Confirm();
    api::v1::WatchResponse response;
    std::optional<Error> error =
        started ? call.Listen(request, &response, limits)
                : call.ListenFirst(request, &response,
                                   dispatcher->session().Deadline(options, Clock::now()));
    std::vector<ChangeBatch> batches;
    if (!error) {
      Result<ChangeBatch> batch = TakeBatch(&response);
      if (!batch.ok()) return batch.error();
      started = true;
      must_confirm = must_confirm || response.confirm();
      request.set_resume_token(batch->token);
      batches.push_back(*std::move(batch));
    } else if (started && error->type == ErrorType::kDeadlineExceeded) {
      batches.push_back({.token = request.resume_token(), .outage = std::move(error)});
    } else {
      if (error->code == grpc::UNIMPLEMENTED)
        error->message = "Watch needs routers of version 0.4.0 or later";
      return *std::move(error);
    }
    batches.back().confirms = must_confirm;
    return batches;
  }

  // It runs in the background, because an unavailable shard must not delay the others' events.
  void Confirm() {
    if (confirming.valid() &&
        confirming.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
      return;
    }
    must_confirm = false;
    confirming = std::async(std::launch::async, [session = &dispatcher->session(), sent = request] {
      StreamingCall confirm(session, "ConfirmWatch", {.timeout = kConfirmTimeout}, /*whole=*/true);
      api::v1::ConfirmWatchResponse response;
      // After a failure, a later response asks again.
      if (confirm.Read(sent, &response).ok()) confirm.Finish();
    });
  }

  const std::shared_ptr<Dispatcher> dispatcher;  // Keeps the session alive.
  api::v1::WatchRequest request;                 // With the last token.
  const CallOptions options;
  const WatchLimits limits;
  std::future<void> confirming;  // Its destructor waits.
  StreamingCall call;
  bool started = false;
  bool must_confirm = false;
};

}  // namespace

Cursor<ChangeBatch> OpenWatch(const std::shared_ptr<Dispatcher>& dispatcher,
                              api::v1::WatchRequest request, const CallOptions& options,
                              const WatchLimits& limits) {
  return CursorOf<ChangeBatch>(
      std::make_unique<Watcher>(dispatcher, std::move(request), options, limits));
}

}  // namespace etalon::client::internal
