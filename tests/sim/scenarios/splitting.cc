#include "sim/scenarios/splitting.h"

#include <string>

#include "proto/wire.h"

namespace etalon::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool SplitUntilCommitted(Cluster& cluster, CheckedRun& run, Chaos& chaos, int source, int number) {
  SimWorld& world = cluster.world();
  const SteadyTime end = world.now() + seconds(120);
  for (int attempt = 1; world.now() < end;) {
    const std::string task = "split-" + std::to_string(number) + "-" + std::to_string(attempt);
    v1::AdminRequest request;
    request.mutable_split()->set_task(task);
    request.mutable_split()->set_target(Cluster::Uid(kSplitTarget).value());
    if (world.now() > end - seconds(60)) chaos.Relent();  // fairness: failures end
    if (const auto answer = cluster.AskShard(source, request, seconds(30))) {
      const Reason refused = FromProto(answer->status()).reason();
      const auto state = answer->split().state();
      if (refused == Reason::kSplitAborted || state == v1::SPLIT_ABORTED) ++attempt;
      if (state == v1::SPLIT_COMMITTED || state == v1::SPLIT_DONE) {
        cluster.settings().add_closed_splits(task);
        return cluster.ApplySettings(seconds(60)) || run.Fail("settings cannot be applied");
      }
    }
    if (!run.For(milliseconds(20 + world.random().Below(200)))) return false;
  }
  return run.Fail("a split never commits");
}

}  // namespace etalon::sim
