// Bounds the memory of what calls of mutate return, and of the values that they touch, on a leader.
//
// Their size is known only at apply. So the leader reserves an estimate and logs it as
// Call.max_result_bytes. A call that needs more changes nothing, and is proposed again.
#pragma once

#include <cstdint>

#include "common/status.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/base/call_host.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/request_budget.h"

namespace etalon::storage {

class MutateResults {
 public:
  // Of the large results of all calls in flight. With Replies::kEnough it is below Replies::kMost.
  static constexpr std::uint64_t kMaxReplyBytes = std::uint64_t{16} << 20;
  // An estimate is this much above the size of the arguments, while memory is plentiful.
  static constexpr std::uint64_t kSlackBytes = 2048;

  // The references must outlive the instance.
  MutateResults(const CallHost& host, RequestBudget& budget) : host_(host), budget_(budget) {}

  // Whether a change of this mutate sets `previous`, or is an increment or a touch.
  static bool AreRequested(const v1::Call& call);
  // Whether the outcome says that the call needs a larger reservation. The ticket keeps its size.
  static bool NeedMore(const Status& outcome, CallTicket& ticket);

  // Sets the ticket's `reply_bytes` and `reserved_bytes`, and appends the limit to its `bytes`.
  // Fails with OVERLOADED.
  Status Reserve(CallTicket& ticket, const v1::Call& call);
  void Release(std::uint64_t reply_bytes) { reply_bytes_ -= reply_bytes; }

 private:
  const CallHost& host_;
  RequestBudget& budget_;
  std::uint64_t reply_bytes_ = 0;
};

}  // namespace etalon::storage
