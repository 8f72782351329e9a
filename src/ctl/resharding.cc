#include "ctl/resharding.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

#include "placement/split.h"

namespace etalon::ctl {

Table MovesTable() {
  return Table({"FROM",
                "TO",
                "BUCKETS",
                {"COPIED", "copiedBytes"},
                "PHASE",
                {"LEFT", "bytesLeft"},
                {"ETA", "etaMillis"}});
}

std::vector<Cell> MoveRow(const std::string& from, const std::string& to, const Move& move) {
  return {from,
          to,
          move.buckets,
          Bytes(move.copied_bytes),
          move.phase,
          move.bytes_left > 0 ? Bytes(move.bytes_left) : None(),
          move.millis_left > 0 ? Cell(HumanMillis(move.millis_left), move.millis_left) : None()};
}

Cell RateCell(const controller::MoveSpeed& speed) {
  return {HumanBytes(speed.bytes_per_second) + "/s", speed.bytes_per_second};
}

Cell LimitCell(const controller::MoveSpeed& speed) {
  if (speed.limited_by.empty()) return {speed.limit, {{"kind", speed.limit}, {"name", nullptr}}};
  return {speed.limit + " " + speed.limited_by,
          {{"kind", speed.limit}, {"name", speed.limited_by}}};
}

v1::RebalancerStateResponse AskRebalancer(Target& target, std::string* shard) {
  std::vector<std::string> names = target.Shards();
  std::stable_partition(names.begin(), names.end(),
                        [shard](const std::string& name) { return name == *shard; });
  for (const std::string& name : names) {
    const auto leader = target.Leader(name);
    if (!leader.ok()) continue;
    const auto storage = target.storage(**leader);
    if (!storage.ok()) continue;
    auto state = (*storage)->RebalancerState(target.timeout());
    if (!state.ok() || !state->runs_here()) continue;
    *shard = name;
    return *std::move(state);
  }
  return {};
}

ShardProgress ProgressOfShard(const v1::InfoResponse& info, std::uint32_t highest_level) {
  const v1::BucketCounts& counts = info.buckets();
  const std::uint64_t parts = std::uint64_t{1} << (highest_level - info.level());
  const std::uint64_t owned = counts.active() + counts.pinned() + counts.sending();
  // The store also holds the records of buckets that are arriving or waiting for deletion.
  const std::uint64_t stored =
      owned + counts.sent() + counts.garbage() + counts.receiving() + counts.quarantined();
  ShardProgress out;
  out.buckets = owned * parts;
  if (info.has_etalon()) out.etalon = info.etalon() * static_cast<double>(parts);
  if (stored > 0)
    out.bytes_per_bucket =
        static_cast<double>(info.store_bytes()) / static_cast<double>(stored * parts);
  for (const v1::TransferInfo& transfer : info.transfers()) {
    if (!transfer.outgoing() || transfer.phase() == "sent" || transfer.phase() == "removing")
      continue;
    const auto buckets = static_cast<std::uint64_t>(transfer.buckets_size());
    out.moves.push_back({transfer.peer(), buckets << (highest_level - transfer.level()),
                         transfer.bytes(), transfer.phase(), transfer.bytes_left(),
                         transfer.eta_millis()});
  }
  for (const v1::SplitTask& task : info.splits()) {
    if (task.state() == v1::SPLIT_PREPARING && out.moves.empty())
      out.to_split = placement::SplitSize(owned, counts.pinned()) * parts;
  }
  return out;
}

WorkLeft EstimateWorkLeft(const std::vector<ShardProgress>& shards, std::uint64_t planned) {
  std::uint64_t in_flight = 0;
  bool any_above_etalon = false;
  double bytes = 0;
  double surplus = 0, surplus_bytes = 0;
  double all = 0, all_bytes = 0;
  for (const ShardProgress& shard : shards) {
    const auto buckets = static_cast<double>(shard.buckets);
    double staying = buckets - static_cast<double>(shard.to_split);
    in_flight += shard.to_split;
    bytes += static_cast<double>(shard.to_split) * shard.bytes_per_bucket;
    for (const Move& move : shard.moves) {
      const auto moving = static_cast<double>(move.buckets);
      in_flight += move.buckets;
      staying -= moving;
      const double guess = moving * shard.bytes_per_bucket - static_cast<double>(move.copied_bytes);
      bytes += move.bytes_left > 0 ? static_cast<double>(move.bytes_left) : std::max(0.0, guess);
    }
    const double excess = std::max(0.0, staying - shard.etalon.value_or(staying));
    any_above_etalon |= buckets > shard.etalon.value_or(buckets);
    surplus += excess;
    surplus_bytes += excess * shard.bytes_per_bucket;
    all += buckets;
    all_bytes += buckets * shard.bytes_per_bucket;
  }
  std::uint64_t waiting = planned - std::min(planned, in_flight);
  // After planning again, the rebalancer may count the buckets in flight twice.
  if (any_above_etalon) waiting = std::min(waiting, static_cast<std::uint64_t>(std::ceil(surplus)));
  // The shards learn their new etalons a moment after the rebalancer has planned.
  const double bucket_bytes =
      surplus > 0 ? surplus_bytes / surplus : all_bytes / std::max(all, 1.0);
  bytes += static_cast<double>(waiting) * bucket_bytes;
  return {in_flight + waiting, static_cast<std::uint64_t>(bytes)};
}

std::optional<Duration> TimeLeftEstimator::Update(Duration now, const WorkLeft& left) {
  constexpr std::chrono::seconds kWindow{30};
  constexpr double kMaxSeconds = 365.0 * 24 * 3600;
  // More buckets mean a new plan, about which the earlier samples say nothing.
  if (!samples_.empty() && left.buckets > samples_.back().left.buckets) samples_.clear();
  while (samples_.size() > 1 && now - samples_[1].at >= kWindow) samples_.pop_front();
  samples_.push_back({now, left});
  if (left.buckets == 0) return Duration::zero();
  // Bytes are more precise, but they are an estimate, which grows with writes and may be zero.
  const WorkLeft& before = samples_.front().left;
  const bool by_bytes = left.bytes > 0 && left.bytes < before.bytes;
  const std::uint64_t done = by_bytes ? before.bytes - left.bytes : before.buckets - left.buckets;
  if (done == 0) return std::nullopt;
  const double seconds = std::chrono::duration<double>(now - samples_.front().at).count() *
                         static_cast<double>(by_bytes ? left.bytes : left.buckets) /
                         static_cast<double>(done);
  if (seconds > kMaxSeconds) return std::nullopt;
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

}  // namespace etalon::ctl
