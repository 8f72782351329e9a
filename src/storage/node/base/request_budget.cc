#include "storage/node/base/request_budget.h"

#include <algorithm>
#include <limits>
#include <string>
#include <vector>

#include "engine/bucket/request_ids.h"
#include "proto/functions.h"

namespace etalon::storage {

using bucket::RequestIds;

std::uint64_t RequestBudget::IdWeight() const {
  const RequestIds& ids = replica_.State().requests();
  return ids.weight() - ids.large_result_bytes() / RequestIds::kBytesOfId;
}

std::uint64_t RequestBudget::FreeBytes() const {
  constexpr std::uint64_t kMost =
      std::numeric_limits<std::uint64_t>::max() / RequestIds::kBytesOfId;
  return std::min(max_ids_ - std::min(max_ids_, IdWeight()), kMost) * RequestIds::kBytesOfId;
}

// Results expire only when an entry is applied. So at the bound a write is still admitted if an
// expired result can make room for it; otherwise nothing would ever expire.
Status RequestBudget::CheckId(const v1::Call& call, std::uint64_t others) {
  const bucket::StateMachine& state = replica_.State();
  const RequestIds& ids = state.requests();
  if (ids.weight() + others < max_ids_) return OkStatus();
  // Bucket moves can bring more large results than their budget allows.
  const std::uint64_t weight = std::min(ids.weight(), IdWeight() + max_ids_ / 4 * 3);
  if (weight + others < max_ids_) return OkStatus();
  const auto id = bucket::KeyOfRequest(call, state.bucket_count());
  const LogTime now = proposer_.NextLogTime();
  if (!id || ids.Find(*id, now)) return OkStatus();
  if (ids.MoreExpiredThan(others, now)) {
    // The result of a function or a mutate may be larger than the one that it replaces.
    const bool may_grow = TraitsOf(FunctionNamed(call.function())).may_return_values;
    if (!may_grow || weight < max_ids_ + max_ids_ / 16) return OkStatus();
    RemoveExpired();
  }
  stats_.Count("request_ids_rejected");
  return ResourceExhausted("this shard holds the maximum of " + std::to_string(max_ids_) +
                           " request IDs. Back off, use shorter timeouts or TTLs, or raise "
                           "--max-request-ids");
}

Result<std::uint64_t> RequestBudget::ReserveResult(const v1::Call& call,
                                                   std::uint64_t result_bytes) {
  if (call.request().client() == 0 || result_bytes <= RequestIds::kSmallResultBytes) {
    return std::uint64_t{0};
  }
  const std::uint64_t bytes = RequestIds::kBytesOfId + result_bytes;
  const std::uint64_t used = replica_.State().requests().large_result_bytes() + reserved_bytes_;
  // A result that is alone is admitted, or one above the budget could never be returned.
  if (used == 0 || used + bytes <= (call.has_level() ? FreeBytes() / 2 : ResultLimitBytes())) {
    reserved_bytes_ += bytes;
    return bytes;
  }
  RemoveExpired();
  if (FunctionNamed(call.function()) != Function::kStored) {
    return ResourceExhausted(
        "this shard's memory for previous values is full until their request IDs expire. Back off, "
        "use shorter timeouts, or raise --max-request-ids");
  }
  return ResourceExhausted(std::string("this shard's memory for the results of ") +
                           (call.has_level() ? "writing map calls" : "read-write functions") +
                           " is full until their request IDs expire. Return at most " +
                           std::to_string(RequestIds::kSmallResultBytes) +
                           " bytes, or raise --max-request-ids");
}

bool RequestBudget::HasSpare(std::uint64_t result_bytes) const {
  const std::uint64_t used = replica_.State().requests().large_result_bytes() + reserved_bytes_;
  return used + RequestIds::kBytesOfId + result_bytes <= ResultLimitBytes() / 2;
}

void RequestBudget::OnTick() {
  if (removing_) RemoveExpired();
}

// An empty entry removes expired results without adding one.
void RequestBudget::RemoveExpired() {
  removing_ = replica_.IsLeader() &&
              replica_.State().requests().MoreExpiredThan(0, proposer_.NextLogTime());
  std::vector<CallTicket> none;
  if (removing_) (void)proposer_.ProposeCalls(none);
}

}  // namespace etalon::storage
