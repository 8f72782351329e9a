// One read of one member's SalvageSource, over a network that loses messages. Core executor only.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "common/ids.h"
#include "common/random.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "env/env.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::storage {

class SalvageClient {
 public:
  // A request fails when the member has not responded, or has lacked the entry, for this long.
  static constexpr Duration kMaxSilence = std::chrono::seconds(10);
  // The same when it has only responded "not yet".
  static constexpr Duration kMaxWait = std::chrono::minutes(10);

  // The response must come later, and repeat the number.
  using Send = std::function<void(std::uint64_t number, const v1::SalvageRequest&)>;
  using Done = UniqueFunction<void(Result<v1::SalvageResponse>)>;

  SalvageClient(Env& env, ShardUid shard, Send send);

  // Fills in `shard` and `read`, and repeats the request until there is a result. It cancels the
  // previous request. `done` is called later, and may destroy the client.
  void Ask(v1::SalvageRequest request, Done done);
  void OnResponse(std::uint64_t number, Result<v1::SalvageResponse> response);
  // Tells the member, once, that the read has ended.
  void Release();

  // Whether it has no request, and has had none for this long.
  bool IdleFor(Duration time) const { return !done_ && env_.clock.Now() - heard_at_ >= time; }

 private:
  void Repeat();
  void RepeatAfter(Duration pause);
  void Finish(Result<v1::SalvageResponse> result);

  Env& env_;
  const ShardUid shard_;
  const Send send_;
  const std::uint64_t read_;
  // It starts at random, so that a late response to another read matches no request.
  std::uint64_t number_;
  std::uint64_t first_number_ = 0;  // Of the current request.
  v1::SalvageRequest request_;
  Done done_;
  SteadyTime asked_at_;
  SteadyTime heard_at_;
  Backoff after_silence_{std::chrono::seconds(1), std::chrono::seconds(4)};
  Backoff after_not_yet_{std::chrono::milliseconds(50), std::chrono::seconds(1)};
  TaskScope timer_;
};

}  // namespace etalon::storage
