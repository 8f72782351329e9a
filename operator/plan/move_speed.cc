#include "operator/plan/move_speed.h"

#include <algorithm>
#include <tuple>

#include "operator/plan/view.h"
#include "proto/move_limit.h"

namespace etalon::controller {
namespace {

bool IsCopying(const v1::TransferInfo& transfer) {
  return transfer.outgoing() && transfer.phase() != "sent" && transfer.phase() != "removing";
}

// The rebalancer extrapolates from finished moves, and the sources from the bytes that they have
// copied. Until the first move has finished, only the second estimate exists.
std::optional<std::uint64_t> MillisLeft(const std::vector<const v1::InfoResponse*>& sources,
                                        const v1::RebalancerStateResponse& rebalancer) {
  std::uint64_t millis = 0;
  for (const v1::InfoResponse* source : sources) {
    if (!source->has_moves()) continue;
    if (source->moves().limit() == v1::MoveStatus::TARGET) return std::nullopt;
    const bool splits = std::ranges::any_of(source->splits(), IsOpen);
    if (!splits) millis = std::max<std::uint64_t>(millis, rebalancer.eta_millis());
    const bool extrapolated = !splits && rebalancer.eta_millis() > 0;
    std::uint64_t copying = 0;
    for (const v1::TransferInfo& transfer : source->transfers()) {
      if (!IsCopying(transfer)) continue;
      if (transfer.eta_millis() == 0 && transfer.bytes_left() > 0 && !extrapolated)
        return std::nullopt;
      millis = std::max<std::uint64_t>(millis, transfer.eta_millis());
      copying += static_cast<std::uint64_t>(transfer.buckets_size());
    }
    const auto staying = static_cast<double>(OwnedBy(*source) - copying);
    const bool more_follow = source->has_etalon() && staying >= source->etalon() + 1;
    if (!splits && !extrapolated && more_follow) return std::nullopt;
  }
  return millis == 0 ? std::nullopt : std::optional(millis);
}

}  // namespace

std::optional<MoveSpeed> MeasureMoves(const std::vector<const v1::InfoResponse*>& sources,
                                      const v1::RebalancerStateResponse& rebalancer) {
  const auto rank = [](const v1::MoveStatus& status) {
    return std::tuple(status.limit() != v1::MoveStatus::TARGET,
                      status.limit() == v1::MoveStatus::NOTHING, status.bytes_per_second());
  };
  MoveSpeed speed;
  const v1::MoveStatus* slowest = nullptr;
  for (const v1::InfoResponse* source : sources) {
    if (!source->has_moves()) continue;
    speed.bytes_per_second += source->moves().bytes_per_second();
    if (slowest == nullptr || rank(source->moves()) < rank(*slowest)) slowest = &source->moves();
  }
  if (slowest == nullptr) return std::nullopt;
  speed.limit = MoveLimitName(slowest->limit());
  speed.limited_by = slowest->name();
  speed.millis_left = MillisLeft(sources, rebalancer);
  return speed;
}

}  // namespace etalon::controller
