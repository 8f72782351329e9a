#include "router_health.h"

#include <algorithm>

namespace etalon::client::internal {
namespace {

// Keep-alive ends a dead connection earlier, so this limit matters only while data arrives.
constexpr std::chrono::seconds kMaxPatience{30};
constexpr std::chrono::seconds kSlownessMemory{30};

}  // namespace

void RouterHealth::Expect(TimePoint now) {
  if (!expected_) expected_ = now;
}

void RouterHealth::Probe(TimePoint now) {
  if (probed_) return;
  probed_ = now;
  if (now - last_slow_response_ > kSlownessMemory) patience_ = kFirstPatience;
}

void RouterHealth::OnResponse(TimePoint now) {
  if (state_ != State::kResponsive && !disconnected_) {
    const Clock::duration delay = now - suspected_;
    if (delay > patience_ / 4) last_slow_response_ = now;
    // One late response may follow a pause of any length. A second one shows a slow link.
    if (state_ == State::kFrozen) {
      patience_ = std::min<Clock::duration>(2 * (patience_ == kFirstPatience ? patience_ : delay),
                                            kMaxPatience);
    }
  }
  state_ = State::kResponsive;
  last_response_ = now;
  expected_.reset();
  probed_.reset();
  disconnected_ = false;
}

void RouterHealth::Advance(TimePoint latest_response, TimePoint now) {
  if (expected_ && now - *expected_ >= kProbeAfter) Probe(now);
  if (!probed_) return;
  if (latest_response <= *probed_) {
    state_ = State::kResponsive;
  } else if (state_ == State::kResponsive) {
    state_ = State::kSuspect;
    suspected_ = now;
  } else if (now - suspected_ >= patience_) {
    state_ = State::kFrozen;
  }
}

}  // namespace etalon::client::internal
