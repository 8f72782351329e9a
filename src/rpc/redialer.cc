#include "rpc/redialer.h"

#include <algorithm>

namespace etalon::rpc {

const std::shared_ptr<grpc::Channel>& Redialer::Get(SteadyTime now, const Dial& dial) {
  const auto is = [](const std::shared_ptr<grpc::Channel>& channel, grpc_connectivity_state state) {
    return channel != nullptr && channel->GetState(/*try_to_connect=*/false) == state;
  };
  if (channel_ == nullptr) channel_ = dial();
  if (is(candidate_, GRPC_CHANNEL_READY) && !is(channel_, GRPC_CHANNEL_READY))
    channel_ = candidate_;
  // A channel that has failed becomes idle only after it was connected.
  if (is(channel_, GRPC_CHANNEL_READY) || is(channel_, GRPC_CHANNEL_IDLE)) {
    candidate_.reset();
    redial_at_ = SteadyTime::max();
  } else if (now < redial_at_) {
    redial_at_ = std::min(redial_at_, now + kInterval);
  } else {
    candidate_ = dial();
    candidate_->GetState(/*try_to_connect=*/true);
    redial_at_ = now + kInterval;
  }
  return channel_;
}

}  // namespace etalon::rpc
