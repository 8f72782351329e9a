#include "router/service/batch_get_pager.h"

#include <fmt/format.h>

#include <utility>

#include "proto/api_mapping.h"

namespace etalon::router {

Result<std::unique_ptr<Pager>> BatchGetPager::Create(const api::v1::BatchGetRequest& request) {
  if (request.requests_size() > kMaxReads) {
    return InvalidArgument(fmt::format("a batch of {} reads is over the limit of {}",
                                       request.requests_size(), kMaxReads),
                           Reason::kTooLarge);
  }
  std::unique_ptr<BatchGetPager> pager(new BatchGetPager);
  api::v1::Request one;
  for (const api::v1::GetRequest& get : request.requests()) {
    const std::size_t index = pager->reads_.size();
    *one.mutable_get() = get;
    Result<v1::ClientCall> call = ToClientCall(one);
    if (!call.ok()) return call.status().Annotate(fmt::format("read {}", index));
    v1::ClientRequest& read = pager->reads_.emplace_back();
    read.set_id(index);
    *read.mutable_call() = *std::move(call);
    pager->response_.add_responses();
  }
  return std::unique_ptr<Pager>(std::move(pager));
}

std::vector<v1::ClientRequest> BatchGetPager::TakeRequests(SteadyTime) {
  std::vector<v1::ClientRequest> requests;
  while (!end() && sent_ < reads_.size() && sent_ - answered_ < kMaxInFlight) {
    requests.push_back(std::move(reads_[sent_++]));
  }
  return requests;
}

void BatchGetPager::OnResponse(SteadyTime, v1::ClientResponse response) {
  if (end()) return;
  if (Status status = Accept(std::move(response)); !status.ok()) End(std::move(status));
}

Status BatchGetPager::Accept(v1::ClientResponse response) {
  if (response.id() >= sent_) return Internal("the router answered a read that was not sent");
  const Result<std::string> result = TakeCallResult(&response);
  if (!result.ok()) return result.status().Annotate(fmt::format("read {}", response.id()));
  api::v1::GetResponse* get = response_.mutable_responses(static_cast<int>(response.id()));
  ETALON_RETURN_IF_ERROR(ReadApiResult(*result, get));
  value_bytes_ += get->value().size();
  if (value_bytes_ > kMaxValueBytes) {
    return InvalidArgument(
        fmt::format("the values exceed {} bytes: read fewer records at once", kMaxValueBytes),
        Reason::kTooLarge);
  }
  ++answered_;
  return OkStatus();
}

std::optional<std::string> BatchGetPager::TakeMessage() {
  if (end() || answered_ < reads_.size()) return std::nullopt;
  End(OkStatus());
  value_bytes_ = 0;
  return std::exchange(response_, {}).SerializeAsString();
}

void BatchGetPager::Abort(const Status& why) {
  End(why);
  value_bytes_ = 0;
  api::v1::BatchGetResponse().Swap(&response_);  // Clear would keep the memory.
}

}  // namespace etalon::router
