#include "repair/fence.h"

#include <algorithm>

#include "proto/format.h"
#include "proto/wire.h"

namespace etalon::repair {
namespace {

std::uint64_t LatestRun(const Survey& survey) {
  std::uint64_t latest = 0;
  for (const auto& [shard, info] : survey.leaders) latest = std::max(latest, info.refill().run());
  return latest;
}

}  // namespace

Status RefillFence::Raise(Cluster& cluster, const Survey& survey) {
  // A number is never sent twice, because a shard cannot tell who has sent it before.
  attempted_ = std::max(attempted_, LatestRun(survey)) + 1;
  for (const auto& [shard, info] : survey.leaders) {
    if (info.state_version() < kRefillFormat) continue;
    v1::AdminRequest request;
    request.mutable_restore()->set_shard(shard.value());
    request.mutable_restore()->mutable_refill()->set_run(attempted_);
    const Status status = FromProto(cluster.CallLeader(shard, request).status());
    ETALON_RETURN_IF_ERROR(status.Annotate(survey.NameOf(shard)));
  }
  run_ = attempted_;
  return OkStatus();
}

bool RefillFence::Holds(const Survey& survey) const {
  return std::ranges::all_of(survey.leaders, [this](const auto& shard) {
    return shard.second.state_version() < kRefillFormat || shard.second.refill().run() == run_;
  });
}

bool RefillFence::IsOvertaken(const Survey& survey) const {
  return run_ != 0 && LatestRun(survey) > attempted_;
}

}  // namespace etalon::repair
