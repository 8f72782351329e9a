#include "storage/node/calls/mutate_results.h"

#include <algorithm>

#include "engine/bucket/request_ids.h"
#include "proto/change_view.h"
#include "proto/functions.h"

namespace etalon::storage {

static_assert(std::none_of(kBuiltInFunctions.begin(), kBuiltInFunctions.end(),
                           [](const FunctionTraits& row) {
                             return IsWrite(row.function) && row.may_return_values &&
                                    row.function != Function::kMutate;
                           }),
              "a write that returns values must reserve their memory, as mutate does here");

bool MutateResults::AreRequested(const v1::Call& call) {
  return AnyChange(call.args(), &ChangeView::reads_previous) ||
         AnyChange(call.args(), &ChangeView::updates);
}

bool MutateResults::NeedMore(const Status& outcome, CallTicket& ticket) {
  if (ticket.function != Function::kMutate || outcome.code() != Code::kAborted ||
      outcome.reason() != Reason::kTooLarge) {
    return false;
  }
  ticket.needed_bytes = static_cast<std::uint32_t>(outcome.hint().number.value_or(0));
  return true;
}

Status MutateResults::Reserve(CallTicket& ticket, const v1::Call& call) {
  constexpr std::uint64_t kSmall = bucket::RequestIds::kSmallResultBytes;
  const std::uint64_t needed = ticket.needed_bytes;
  const bool may_reply = ticket.sink || host_.MayReply(ticket.from);
  // A value tends to replace one of its own size. Doubling catches up with a record that grows.
  std::uint64_t limit = std::max<std::uint64_t>(2 * needed, call.args().size()) + kSlackBytes;
  if (!may_reply || reply_bytes_ + limit > kMaxReplyBytes / 2 || !budget_.HasSpare(limit)) {
    limit = std::max(needed, kSmall);
  }
  if (limit > kSmall) {
    if (!may_reply || reply_bytes_ + limit > kMaxReplyBytes) {
      return ResourceExhausted("too many large previous or touched values are in flight. Back off");
    }
    ETALON_ASSIGN_OR_RETURN(ticket.reserved_bytes, budget_.ReserveResult(call, limit));
    ticket.reply_bytes = static_cast<std::uint32_t>(limit);
    reply_bytes_ += limit;
  }
  // The last occurrence of a field counts, so this overrides any earlier limit.
  v1::Call field;
  field.set_max_result_bytes(static_cast<std::uint32_t>(limit));
  field.AppendToString(&ticket.bytes);
  return OkStatus();
}

}  // namespace etalon::storage
