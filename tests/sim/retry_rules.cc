#include "sim/retry_rules.h"

#include <algorithm>
#include <chrono>

#include "proto/request_ttl.h"
#include "sim/workloads/answers.h"

namespace etalon::sim {

std::optional<RetryRules::Key> RetryRules::KeyOf(const v1::ClientRequest& request) {
  const v1::RequestId& id =
      request.has_call() ? request.call().request() : request.map_call().request();
  if (id.client() == 0) return std::nullopt;
  return Key(id.client(), id.sequence());
}

bool RetryRules::BeforeAttempt(v1::ClientRequest* request, Duration timeout) {
  constexpr Duration kMargin = std::chrono::seconds(5);
  const auto prepare = [&](auto* call) {
    v1::RequestId& sent = *call->mutable_request();
    const std::chrono::milliseconds ttl(TtlMillis(sent));
    const Id first_use{clock_.Now() + ttl, expiries_ ? clock_.WallNow() + ttl : UnixTime()};
    Id& id = ids_.try_emplace({sent.client(), sent.sequence()}, first_use).first->second;
    ++id.in_doubt;
    const Duration left = std::min(timeout, id.end - kMargin - clock_.Now());
    if (left < std::chrono::milliseconds(1)) return false;
    sent.set_expires_at_millis(UnixMillis(id.expiry));
    call->set_timeout_millis(static_cast<std::uint32_t>(left / std::chrono::milliseconds(1)));
    return true;
  };
  return request->has_call() ? prepare(request->mutable_call())
                             : prepare(request->mutable_map_call());
}

void RetryRules::AfterAttempt(const Key& key, v1::ClientResponse* response) {
  const Status status = StatusOf(*response);
  if (status.reason() != Reason::kRequestExpired && status.reason() != Reason::kClockSkew) return;
  Id& id = ids_.at(key);
  if (--id.in_doubt > 0) {
    *response->mutable_call()->mutable_status() =
        ToProto(Unavailable(Reason::kOutcomeUnknown, status.message()));
  } else if (status.reason() == Reason::kRequestExpired) {
    const auto left = std::chrono::floor<UnixTime::duration>(id.end - clock_.Now());
    id.expiry = std::max(id.expiry, FromUnixMillis(status.hint().number.value_or(0)) + left);
  }
}

}  // namespace etalon::sim
