#include "router/watch/confirmation.h"

#include <utility>

#include "proto/wire.h"

namespace etalon::router {
namespace {

constexpr std::uint64_t kTopologyStep = 1;

}  // namespace

Result<std::unique_ptr<Pager>> Confirmation::Create(const api::v1::WatchRequest& request) {
  if (request.consumer().empty() || request.resume_token().empty()) {
    return InvalidArgument("ConfirmWatch needs a consumer and a resume_token");
  }
  ETALON_ASSIGN_OR_RETURN(WatchScope scope, WatchScope::Create(request));
  return std::unique_ptr<Pager>(std::make_unique<Confirmation>(std::move(scope)));
}

Confirmation::Confirmation(WatchScope scope)
    : scope_(std::move(scope)), unsent_{scope_.NewTopologyStep(kTopologyStep, 0)} {}

std::vector<v1::ClientRequest> Confirmation::TakeRequests(SteadyTime /*now*/) {
  return std::exchange(unsent_, {});
}

Status Confirmation::OnTopology(v1::WatchStepResult result) {
  ETALON_ASSIGN_OR_RETURN(const bool current, scope_.SetTopology(std::move(result)));
  if (!current) return Unavailable(Reason::kStaleTopology, "this router is behind the token");
  for (const v1::JournalCursor& cursor : scope_.resumed().cursors()) {
    if (!cursor.has_history() || scope_.IsRemoved(ShardUid(cursor.shard()))) continue;
    unsent_.push_back(scope_.NewStep(kTopologyStep + ++unanswered_));
    v1::JournalRequest& request = *unsent_.back().mutable_watch()->mutable_request();
    request.set_kind(v1::JournalRequest::CONFIRM);
    request.set_consumer(scope_.consumer());
    *request.mutable_cursor() = cursor;
    *request.mutable_filter() = scope_.filter();
  }
  return OkStatus();
}

void Confirmation::OnResponse(SteadyTime /*now*/, v1::ClientResponse response) {
  --unanswered_;
  Status status = FromProto(response.status());
  if (status.ok() && response.id() == kTopologyStep) {
    status = OnTopology(std::move(*response.mutable_watch()));
  } else if (status.ok()) {
    status = FromProto(response.watch().response().status());
    if (!status.ok()) {
      status =
          Unavailable(Reason::kNone, "a shard has not recorded the token: " + status.message());
    }
  }
  if (failure_.ok()) failure_ = std::move(status);
}

std::optional<std::string> Confirmation::TakeMessage() {
  if (end() || unanswered_ > 0) return std::nullopt;
  End(failure_);
  if (!failure_.ok()) return std::nullopt;
  return api::v1::ConfirmWatchResponse().SerializeAsString();
}

}  // namespace etalon::router
