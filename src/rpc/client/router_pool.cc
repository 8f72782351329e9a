#include "rpc/client/router_pool.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace etalon::rpc {

namespace {

using SteadyClock = std::chrono::steady_clock;

// Whether the same call may have another answer soon.
bool MaySendAgain(const Status& status) {
  if (status.reason() == Reason::kTooLarge || status.reason() == Reason::kScanRestarted)
    return false;
  switch (status.code()) {
    case Code::kUnavailable:
    case Code::kAborted:
    case Code::kResourceExhausted:
      return true;
    default:
      return false;
  }
}

}  // namespace

struct RouterPool::Call {
  v1::ClientCall message;
  Done done;
  SteadyClock::time_point deadline;
  Duration wait = std::chrono::milliseconds(5);
  Status last = {};  // why it was sent again
};

RouterPool::RouterPool(const std::vector<std::string>& addresses, std::uint64_t seed,
                       Duration deadline, const Addressee& addressee,
                       const security::SharedCredentials& credentials)
    : deadline_(deadline), random_(seed), client_(random_.NextId()) {
  for (const std::string& address : addresses)
    pipes_.push_back(
        std::make_unique<RouterPipe>(address, random_.Next(), Limits{}, addressee, credentials));
  resender_ = std::thread([this] { ResendLoop(); });
}

RouterPool::~RouterPool() {
  for (auto& pipe : pipes_) (void)pipe->Stop(std::chrono::seconds(5));
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_all();
  }
  resender_.join();
}

void RouterPool::Read(v1::ClientCall call, Done done) {
  Send(std::make_shared<Call>(
      Call{std::move(call), std::move(done), SteadyClock::now() + deadline_}));
}

void RouterPool::Write(v1::ClientCall call, Done done) {
  call.mutable_request()->set_client(client_);
  call.mutable_request()->set_sequence(++sequence_);
  Read(std::move(call), std::move(done));
}

void RouterPool::Send(const std::shared_ptr<Call>& call) {
  const auto left = call->deadline - SteadyClock::now();
  if (left <= Duration::zero()) {
    return call->done(DeadlineExceeded("deadline exceeded while retrying the call; last error: " +
                                       call->last.ToString()),
                      "");
  }
  // A router that is being restarted refuses at once; the next one takes the call.
  const std::uint64_t first = turn_++;
  Status refused = Unavailable(Reason::kNone, "no router is known");
  for (std::size_t i = 0; i < pipes_.size(); ++i) {
    refused = pipes_[(first + i) % pipes_.size()]->Call(
        call->message, left, [this, call](const Status& status, std::string result) {
          Finish(call, status, std::move(result));
        });
    if (refused.ok()) return;
  }
  Finish(call, refused, "");
}

void RouterPool::Finish(const std::shared_ptr<Call>& call, const Status& status,
                        std::string result) {
  std::unique_lock lock(mutex_);
  if (status.ok() || !MaySendAgain(status) || stopping_) {
    lock.unlock();
    return call->done(status, std::move(result));
  }
  std::string why(CodeName(status.code()));
  if (status.reason() != Reason::kNone) why.append("/").append(ReasonName(status.reason()));
  ++resent_[why];
  call->last = status;
  const Duration wait = random_.Between(call->wait / 2, call->wait);
  call->wait = std::min<Duration>(call->wait * 2, std::chrono::milliseconds(500));
  delayed_.push_back({SteadyClock::now() + wait, call});
  wake_.notify_all();
}

std::string RouterPool::Resent() const {
  std::lock_guard lock(mutex_);
  std::uint64_t all = 0;
  std::string reasons;
  for (const auto& [why, times] : resent_) {
    all += times;
    reasons.append(reasons.empty() ? "" : ", ")
        .append(why)
        .append(" ")
        .append(std::to_string(times));
  }
  return std::to_string(all) + (all == 0 ? "" : " (" + reasons + ")");
}

void RouterPool::ResendLoop() {
  std::unique_lock lock(mutex_);
  while (!stopping_ || !delayed_.empty()) {
    if (delayed_.empty()) {
      wake_.wait(lock);
      continue;
    }
    auto next = std::min_element(delayed_.begin(), delayed_.end(),
                                 [](const auto& a, const auto& b) { return a.at < b.at; });
    // By value: others may add to the list meanwhile.
    if (const auto at = next->at; !stopping_ && at > SteadyClock::now()) {
      wake_.wait_until(lock, at);
      continue;
    }
    const std::shared_ptr<Call> call = next->call;
    delayed_.erase(next);
    lock.unlock();
    Send(call);
    lock.lock();
  }
}

}  // namespace etalon::rpc
