#include "storage/node/salvage/salvage_client.h"

#include <utility>

namespace etalon::storage {

SalvageClient::SalvageClient(Env& env, ShardUid shard, Send send)
    : env_(env),
      shard_(shard),
      send_(std::move(send)),
      read_(env.random.NextId()),
      number_(read_ / 2) {}

void SalvageClient::Ask(v1::SalvageRequest request, Done done) {
  request_ = std::move(request);
  request_.set_shard(shard_.value());
  request_.set_read(read_);
  done_ = std::move(done);
  first_number_ = number_ + 1;
  asked_at_ = heard_at_ = env_.clock.Now();
  after_silence_.Reset();
  after_not_yet_.Reset();
  Repeat();
}

void SalvageClient::Repeat() {
  if (env_.clock.Now() - heard_at_ >= kMaxSilence) {
    return Finish(Unavailable(Reason::kNone, "it does not respond"));
  }
  RepeatAfter(after_silence_.Next(env_.random));
  send_(++number_, request_);
}

void SalvageClient::RepeatAfter(Duration pause) {
  timer_.CancelAll();
  env_.core.PostAt(env_.clock.Now() + pause, timer_.Bind([this] { Repeat(); }));
}

void SalvageClient::OnResponse(std::uint64_t number, Result<v1::SalvageResponse> response) {
  if (!done_ || number < first_number_ || number > number_) return;
  heard_at_ = env_.clock.Now();
  Duration patience{};
  if (response.status().code() == Code::kUnavailable) patience = kMaxWait;
  // The member may be about to receive the entry.
  if (response.status().reason() == Reason::kLogTooShort) patience = kMaxSilence;
  if (heard_at_ - asked_at_ >= patience) return Finish(std::move(response));
  if (number == number_) RepeatAfter(after_not_yet_.Next(env_.random));
}

void SalvageClient::Finish(Result<v1::SalvageResponse> result) {
  timer_.CancelAll();
  std::exchange(done_, nullptr)(std::move(result));
}

void SalvageClient::Release() {
  timer_.CancelAll();
  done_ = nullptr;
  v1::SalvageRequest request;
  request.set_shard(shard_.value());
  request.set_read(read_);
  request.set_release(true);
  send_(++number_, request);
}

}  // namespace etalon::storage
