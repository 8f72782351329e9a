#include "kube/http/inbox.h"

#include <fmt/format.h>

#include <utility>

namespace etalon::kube {
namespace {

// Empty lines cost memory too.
std::size_t CostOf(const std::string& line) { return line.size() + 64; }

}  // namespace

bool Inbox::OnHead(int status, std::optional<Duration> retry_after) {
  std::unique_lock lock(mutex_);
  response_.status = status;
  response_.retry_after = retry_after;
  if (status < 200)
    Fail(HttpFailure::Kind::kProtocol, fmt::format("unexpected HTTP status {}", status));
  if (limits_.line && status == 200) {
    framer_.emplace(*limits_.line);
    Add(std::exchange(response_.body, {}));
  }
  return Publish(std::move(lock));
}

bool Inbox::OnBytes(std::string_view bytes) {
  std::unique_lock lock(mutex_);
  if (!failure_ && !ended_) Add(bytes);
  return Publish(std::move(lock));
}

void Inbox::OnEnd(std::optional<HttpFailure> failure) {
  std::unique_lock lock(mutex_);
  // What we found wrong ourselves comes first: the library only saw the connection closed.
  if (!failure_) failure_ = std::move(failure);
  ended_ = true;
  Publish(std::move(lock));
}

void Inbox::Add(std::string_view bytes) {
  if (!framer_) {
    if (bytes.size() > limits_.body - response_.body.size()) {
      return Fail(HttpFailure::Kind::kProtocol,
                  fmt::format("the response is longer than {} bytes", limits_.body));
    }
    response_.body += bytes;
    return;
  }
  const std::size_t before = lines_.size();
  const bool whole = framer_->Feed(bytes, lines_);
  for (std::size_t i = before; i < lines_.size(); ++i) waiting_ += CostOf(lines_[i]);
  if (!whole) {
    Fail(HttpFailure::Kind::kProtocol,
         fmt::format("a line is longer than {} bytes", *limits_.line));
  } else if (waiting_ > limits_.waiting && lines_.size() > 1) {
    Fail(
        HttpFailure::Kind::kClosed,
        fmt::format("more than {} bytes of the response are buffered and unread", limits_.waiting));
  }
}

void Inbox::Fail(HttpFailure::Kind kind, std::string text) {
  failure_ = HttpFailure{.kind = kind, .maybe_sent = true, .text = std::move(text)};
}

bool Inbox::Publish(std::unique_lock<std::mutex> lock) {
  const bool wanted = !failure_;
  const bool wake = !awake_ && (ended_ || !lines_.empty());
  awake_ = awake_ || wake;
  lock.unlock();
  if (wake) wake_();
  return wanted;
}

Inbox::Taken Inbox::Take(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  Taken taken;
  for (std::size_t size = 0; !lines_.empty() && size < bytes; lines_.pop_front()) {
    size += lines_.front().size();
    waiting_ -= CostOf(lines_.front());
    taken.lines.push_back(std::move(lines_.front()));
  }
  taken.more = !lines_.empty();
  awake_ = taken.more;
  if (taken.more || !ended_) return taken;
  taken.outcome.emplace();
  if (failure_) {
    taken.outcome->failure = std::move(failure_);
  } else {
    taken.outcome->response = std::move(response_);
  }
  return taken;
}

}  // namespace etalon::kube
