#include "operator/platform/kubernetes/operator_claim.h"

#include <algorithm>

#include "kube/api/json.h"
#include "operator/platform/kubernetes/inventory.h"
#include "operator/platform/kubernetes/job_reader.h"

namespace etalon::controller {

ClaimRecord ClaimRecord::Of(const kube::Collection& object) {
  const Json record = Json::parse(object.status.Text()).value("operator", Json::object());
  return {kube::TextAt(record, {"name"}), kube::TextAt(record, {"contender"}),
          HasFlag(record, "contested")};
}

std::optional<ClaimChange> NextClaim(const ClaimRecord& present, const std::string& self) {
  if (present.name.empty()) return ClaimChange{{self}};
  if (present.name != self) {
    if (present.contested) return ClaimChange{{self}, kContestTimeout};
    return ClaimChange{{present.name, self, true},
                       present.contender.empty() ? Duration::zero() : kContestTimeout};
  }
  if (present.contested) return ClaimChange{{self, present.contender}};
  if (present.contender.empty()) return std::nullopt;
  // A contender that still runs would have asked again by then.
  return ClaimChange{{self}, 3 * kContestTimeout};
}

void OperatorClaim::Sync(const kube::Collection& object) {
  const SteadyTime now = clock_.Now();
  if (std::exchange(resource_version_, object.meta.resource_version) !=
      object.meta.resource_version) {
    const ClaimRecord record = ClaimRecord::Of(object);
    const bool replaced = std::exchange(uid_, object.meta.uid) != object.meta.uid;
    if (replaced || !record.name.empty()) unrecordable_ = false;
    if (std::exchange(record_, record) != record || replaced) since_ = now;
  }
  const std::optional<ClaimChange> change = NextClaim(record_, self_);
  if (!change || writing_) return;
  const SteadyTime due = std::max(since_ + change->after, not_before_);
  if (now < due) return WakeAt(due);
  Write(object.meta, change->record);
}

// The write names the version that was read, so only one of two operators succeeds, and a response
// that this one has not seen yet prevents its takeover.
void OperatorClaim::Write(const kube::Meta& meta, const ClaimRecord& wanted) {
  const Json record = {{"name", wanted.name},
                       {"contender", wanted.contender.empty() ? Json() : Json(wanted.contender)},
                       {"contested", wanted.contested ? Json(true) : Json()}};
  writing_ = true;
  const auto done = [this,
                     group = Cluster::GroupOf(meta.ns, meta.name)](const Result<Json>& result) {
    writing_ = false;
    if (result.ok()) cluster_.TakeOver(*result);
    if (result.ok() && !kube::TextAt(*result, {"status", "operator", "name"}).empty()) {
      backoff_.Reset();
      conflict_backoff_.Reset();
      return wake_();
    }
    if (result.status().code() == Code::kAborted) {
      not_before_ = clock_.Now() + conflict_backoff_.Next(random_);
      return wake_();
    }
    not_before_ = clock_.Now() + backoff_.Next(random_);
    unrecordable_ = true;
    log_.Warning("operator_not_recorded",
                 {{"collection", group},
                  {"why", result.ok() ? "the CRD has no status.operator: upgrade it"
                                      : result.status().message()}});
    wake_();
  };
  cluster_.client.Patch(kube::kCollections, meta.key(), {{"status", {{"operator", record}}}},
                        {meta.uid, meta.resource_version}, "status", tasks_.Bind(done));
}

void OperatorClaim::WakeAt(SteadyTime time) {
  if (std::exchange(wake_at_, time) == time) return;
  timer_.CancelAll();
  executor_.PostAt(time, timer_.Bind([this] {
    wake_at_.reset();
    wake_();
  }));
}

}  // namespace etalon::controller
