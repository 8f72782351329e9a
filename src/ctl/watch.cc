#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "ctl/commands.h"
#include "ctl/live_output.h"
#include "ctl/resharding.h"
#include "operator/plan/move_speed.h"

namespace etalon::ctl {
namespace {

// The state of the collection at one moment.
struct WatchFrame {
  Table shards{{"SHARD", "LEADER", "BUCKETS", "ETALON", "SENDING", "RECEIVING", {"DATA", "bytes"}}};
  Table moves = MovesTable();
  std::uint64_t slowest_move_millis = 0;
  bool moving = false;
  std::uint64_t moved = 0;
  std::optional<WorkLeft> left;  // unknown while a shard has no leader
  std::optional<std::uint64_t> millis_left;
  std::optional<controller::MoveSpeed> speed;
  nlohmann::json operator_status;
};

class FrameSampler {
 public:
  explicit FrameSampler(Target& target) : target_(target) {}

  Result<WatchFrame> Sample() {
    ETALON_RETURN_IF_ERROR(target_.ObserveLeaders());
    WatchFrame frame;
    frame.operator_status = target_.OperatorStatus();
    const std::vector<std::string> names = target_.Shards();
    const std::uint8_t level = target_.levels().highest;
    std::vector<ShardProgress> shards;
    std::vector<const v1::InfoResponse*> leaders;
    for (const std::string& name : names) {
      const auto leader = target_.Leader(name);
      if (!leader.ok()) {
        frame.shards.Row({name, None(), Unknown(), Unknown(), Unknown(), Unknown(), Unknown()});
        continue;
      }
      leaders.push_back(&*(*leader)->info);
      shards.push_back(AddShard(**leader, level, &frame));
    }
    const v1::RebalancerStateResponse rebalancer = AskRebalancer(target_, &rebalancer_shard_);
    frame.speed = controller::MeasureMoves(leaders, rebalancer);
    frame.moved = rebalancer.moved();
    if (names.empty() || shards.size() < names.size()) return frame;
    frame.left = EstimateWorkLeft(shards, rebalancer.remaining());
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    if (const auto time = estimator_.Update(now, *frame.left)) {
      frame.millis_left = std::chrono::ceil<std::chrono::milliseconds>(*time).count();
    } else if (rebalancer.eta_millis() > 0) {
      frame.millis_left = rebalancer.eta_millis();
    }
    if (frame.slowest_move_millis > frame.millis_left.value_or(0)) {
      frame.millis_left = frame.slowest_move_millis;
    }
    return frame;
  }

 private:
  ShardProgress AddShard(const Replica& leader, std::uint8_t level, WatchFrame* frame) const {
    const v1::InfoResponse& info = *leader.info;
    ShardProgress shard = ProgressOfShard(info, level);
    std::uint64_t sending = 0;
    for (const Move& move : shard.moves) {
      sending += move.buckets;
      frame->moving = true;
      frame->slowest_move_millis = std::max(frame->slowest_move_millis, move.millis_left);
      frame->moves.Row(MoveRow(leader.shard, target_.NameOf(move.target), move));
    }
    frame->shards.Row({leader.shard, leader.name, shard.buckets,
                       shard.etalon ? Rounded(*shard.etalon) : Unknown(), sending,
                       info.buckets().receiving() << (level - info.level()),
                       Bytes(info.store_bytes())});
    return shard;
  }

  Target& target_;
  TimeLeftEstimator estimator_;
  std::string rebalancer_shard_;
};

std::string FrameSummary(const WatchFrame& frame) {
  if (!frame.left) return "Progress is unknown until every shard has a leader.";
  if (frame.left->buckets == 0) return "No buckets are moving.";
  const std::string speed = frame.speed
                                ? fmt::format(" Rate: {}. Limit: {}.", RateCell(*frame.speed).text,
                                              LimitCell(*frame.speed).text)
                                : "";
  return fmt::format("Moved {}. Left: {}, about {}, {}.{}", Count(frame.moved, "bucket"),
                     Count(frame.left->buckets, "bucket"), HumanBytes(frame.left->bytes),
                     frame.millis_left ? HumanMillis(*frame.millis_left) : "time unknown", speed);
}

// The summary comes last, so that it stays visible if the shards do not fit the terminal.
std::string FrameText(const WatchFrame& frame) {
  return frame.shards.Text() + (frame.moving ? "\n" + frame.moves.Text() : "") + "\n" +
         OperatorStatusText(frame.operator_status) + FrameSummary(frame) + "\n";
}

nlohmann::json FrameJson(const WatchFrame& frame) {
  const nlohmann::json null;
  return {{"shards", frame.shards.Json()},
          {"moves", frame.moves.Json()},
          {"bucketsMoved", frame.moved},
          {"bucketsLeft", frame.left ? nlohmann::json(frame.left->buckets) : null},
          {"bytesLeft", frame.left ? nlohmann::json(frame.left->bytes) : null},
          {"etaMillis", frame.millis_left ? nlohmann::json(*frame.millis_left) : null},
          {"bytesPerSecond", frame.speed ? RateCell(*frame.speed).value : null},
          {"limit", frame.speed ? LimitCell(*frame.speed).value : null},
          {"conditions", frame.operator_status.value("conditions", nlohmann::json::array())},
          {"waits", frame.operator_status.value("waits", nlohmann::json::array())}};
}

std::string RenderFrame(const Result<WatchFrame>& frame, Format format) {
  const auto now = std::chrono::system_clock::now();
  if (format == Format::kTable) {
    return fmt::format(
        "{:%F %T}\n{}\n", fmt::localtime(std::chrono::system_clock::to_time_t(now)),
        frame.ok() ? FrameText(*frame) : "! " + frame.status().message() + "; retrying\n");
  }
  nlohmann::json out;
  if (frame.ok()) {
    out = FrameJson(*frame);
  } else {
    out["error"] = frame.status().ToString();
  }
  out["unixMillis"] =
      std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count();
  return out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace

Status WatchStatus(Target& target, Format format, Duration interval) {
  const Duration max_pause = std::max<Duration>(interval, std::chrono::seconds(15));
  const LiveOutput output(/*redraw=*/format == Format::kTable);
  FrameSampler sampler(target);
  Result<WatchFrame> frame = sampler.Sample();
  ETALON_RETURN_IF_ERROR(frame.status());
  for (Duration pause = interval;;) {
    ETALON_RETURN_IF_ERROR(output.Show(RenderFrame(frame, format)));
    pause = frame.ok() ? interval : std::min(2 * pause, max_pause);
    std::this_thread::sleep_for(pause);
    const Status refreshed = target.Refresh();
    frame = refreshed.ok() ? sampler.Sample() : refreshed;
    // A rejected login is retried, because a mounted Secret can lag behind a rotation.
    if (!frame.ok()) frame = target.login().Explain(frame.status());
    // Waiting helps with neither missing permissions nor a collection that has been replaced.
    const Code code = frame.status().code();
    if (code == Code::kPermissionDenied || code == Code::kFailedPrecondition) return frame.status();
  }
}

}  // namespace etalon::ctl
