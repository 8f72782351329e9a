#include "router/node/prober.h"

namespace etalon::router {

void Prober::TakeHealth(Health::Output output) {
  while (!output.pings.empty() || !output.down.empty() || !output.leaders.empty()) {
    news_.down.insert(news_.down.end(), output.down.begin(), output.down.end());
    news_.replicas.insert(news_.replicas.end(), output.leaders.begin(), output.leaders.end());
    const auto pings = std::move(output.pings);
    output = {};
    for (const auto& [replica, ping] : pings) {
      v1::NodeMessage message;
      *message.mutable_ping() = ping;
      message.mutable_ping()->set_wall_time_millis(UnixMillis(env_.clock.WallNow()));
      if (sender_.Send(replica, std::move(message)) != SendResult::kUnknown) continue;
      for (NodeName& name : health_.OnUnreachable(now(), replica).down) {
        output.down.push_back(std::move(name));
      }
    }
  }
}

}  // namespace etalon::router
