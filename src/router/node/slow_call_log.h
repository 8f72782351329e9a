// The log of slow calls: docs/operate/troubleshooting.md. A line holds no key, no value and no
// error message, since a message can quote a key.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "common/log_throttle.h"
#include "common/logger.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/router.pb.h"
#include "router/call/call.h"
#include "router/node/bucket_tracker.h"
#include "router/node/topology.h"

namespace etalon::router {

// Where the time of one call has gone, over all its attempts.
struct CallTrace {
  void OnAttemptEnded(Duration took) { in_attempts += took; }
  void OnReply(const v1::CallReply& reply, const Status& status);

  SteadyTime started;
  Duration in_attempts{};  // The rest of the call's time was spent waiting in the router.
  Reason last_rejection = Reason::kNone;
  // The parts of `in_attempts` that storages have reported, as in v1::CallTiming.
  Duration queue{};
  Duration move{};
  Duration disk{};
  Duration function{};
  Duration commit{};
};

// The same for a map call, whose runs overlap.
struct MapTrace {
  void OnRunEnded(ShardUid shard, Duration took);

  SteadyTime started;
  std::size_t buckets = 0;
  ShardUid slowest_shard = {};
  Duration slowest_run{};
};

class SlowCallLog {
 public:
  // At most ten lines are written in this time. The next line counts those that were left out.
  static constexpr Duration kWindow = std::chrono::seconds(10);

  // A threshold of zero disables the log.
  SlowCallLog(Duration threshold, Logger& log, const LoadedTopology& topology,
              const BucketTracker& buckets)
      : threshold_(threshold), log_(log), topology_(topology), buckets_(buckets) {}

  // `fields` is the serialized v1::Call. `user` is empty if the caller has no name.
  void OnCallFinished(SteadyTime now, const CallTrace& trace, const CallMachine& machine,
                      const std::string& fields, std::string_view user, Code code);
  void OnMapFinished(SteadyTime now, const MapTrace& trace, const v1::MapCallRequest& request,
                     std::string_view user, Code code);

 private:
  bool ShouldLog(SteadyTime now, SteadyTime started);
  std::string ShardName(ShardUid shard) const;

  const Duration threshold_;
  Logger& log_;
  const LoadedTopology& topology_;
  const BucketTracker& buckets_;
  LogThrottle throttle_{kWindow};
  std::uint64_t omitted_ = 0;
};

}  // namespace etalon::router
