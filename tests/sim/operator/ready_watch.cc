#include "sim/operator/ready_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <utility>
#include <vector>

#include "operator/plan/view.h"

namespace etalon::sim {

ReadyWatch::ReadyWatch(KubeWorld& kube, Collection& collection, Duration grace)
    : kube_(kube), collection_(collection), grace_(grace) {
  kube_.server.Subscribe(*this);
}

const std::string& ReadyWatch::Check() {
  if (kube_.world.now() >= next_check_) Sample();
  return violation_;
}

void ReadyWatch::Sample() {
  const SteadyTime now = kube_.world.now();
  // Missing the start of a defect only makes the watch more lenient, unlike missing its end.
  next_check_ = now + std::chrono::milliseconds(since_.empty() ? 250 : 20);
  const auto before = std::exchange(since_, {});
  for (const auto& [key, object] : kube_.server.All(kube::kCollections)) {
    for (const std::string_view defect : Defects(object->at("spec")))
      since_[defect] = before.contains(defect) ? before.at(defect) : now;
  }
  if (!OperatorCanWrite()) operator_works_since_ = now;
  // An idle operator polls rarely, and then its watch, its observation and its write can be late.
  const SteadyTime limit = now - controller::kLookAnyway - 3 * grace_;
  if (since_.empty() || operator_works_since_ > limit) return;
  for (const auto& [key, object] : kube_.server.All(kube::kCollections)) {
    if (kube_.IsReady(key.name)) Judge(limit, "stays");
  }
}

// An operator that is cut off from the API server loses the Lease.
bool ReadyWatch::OperatorCanWrite() const {
  for (std::size_t i = 0; i < KubeWorld::kOperators; ++i) {
    if (kube_.HasOperator(i) && kube_.candidate(i).leads()) return kube_.server.up();
  }
  return false;
}

void ReadyWatch::Judge(SteadyTime limit, std::string_view verb) {
  for (const auto& [defect, since] : since_) {
    if (since <= limit) violation_ = fmt::format("Ready {} true although {}", verb, defect);
  }
}

ReadyWatch::States ReadyWatch::CurrentStates() const {
  States all;
  const v1::Topology* newest = &v1::Topology::default_instance();
  for (const auto& [pod, process] : kube_.processes()) {
    const storage::Shard* replica = process.storage == nullptr ? nullptr : process.storage->shard();
    if (replica == nullptr || !replica->formed()) continue;
    const bucket::StateMachine& state = replica->state();
    const bucket::StateMachine*& best = all[process.shard];
    if (best == nullptr || best->applied_index() < state.applied_index()) best = &state;
    if (newest->version() < state.topology().version()) newest = &state.topology();
  }
  States current;
  for (const v1::ShardInfo& shard : newest->shards()) {
    if (shard.state() != controller::kShardRetired)
      current[ShardUid(shard.uid())] = all[ShardUid(shard.uid())];
  }
  return current;
}

std::set<std::string_view> ReadyWatch::Defects(const Json& spec) {
  std::set<std::string_view> defects;
  const auto is_router = [](const auto& process) { return process.second.router != nullptr; };
  if (routers_cut_ || std::ranges::none_of(kube_.processes(), is_router))
    defects.insert("no router reaches some shard");
  const States states = CurrentStates();
  std::uint8_t level = 0;
  for (const auto& [uid, state] : states) {
    if (state != nullptr) level = std::max(level, state->level());
  }
  std::vector<std::uint64_t> shares;
  for (const auto& [uid, state] : states) {
    if (state == nullptr) {
      shares.push_back(0);
      continue;
    }
    const v1::BucketCounts counts = state->counts();
    if (counts.quarantined() > 0) defects.insert("buckets are quarantined");
    if (counts.pinned() > 0) pins_matter_until_ = kube_.world.now() + grace_;
    shares.push_back((counts.active() + counts.pinned() + counts.sending())
                     << (level - state->level()));
  }
  const std::uint64_t all = std::uint64_t{collection_.bucket_count()} << level;
  const std::uint64_t owned = std::accumulate(shares.begin(), shares.end(), std::uint64_t{0});
  if (owned < all) defects.insert("buckets have no owner");
  const std::string& mode = TextAt(spec, {"rebalancing", "mode"});
  const bool equal_shares = (mode.empty() || mode == "Automatic") && At(spec, {"shards"}).empty() &&
                            kube_.world.now() >= pins_matter_until_;
  // Rounding and the default threshold of 1% allow a small difference.
  if (shares.size() != spec.value("shardNum", 1U) ||
      (equal_shares && std::ranges::max(shares) - std::ranges::min(shares) > 1 + all / 50)) {
    defects.insert("the resharding has not finished");
  }
  return defects;
}

void ReadyWatch::OnChange(const Change& change) {
  if (change.kind->resource.kind != kube::kCollections.kind || !change.after) return;
  if (!change.before || change.before->at("spec") != change.after->at("spec"))
    spec_changed_ = kube_.world.now();
  Sample();
  if (kube_.server.caller().empty() || !kube_.IsReady(change.key.name) ||
      At(*change.before, {"status"}) == At(*change.after, {"status"})) {
    return;
  }
  Judge(std::max(spec_changed_, kube_.world.now() - grace_), "is");
}

}  // namespace etalon::sim
