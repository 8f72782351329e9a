#include "operator/platform/kubernetes/restore_jobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/crc32c.h"
#include "kube/api/json.h"

namespace etalon::controller {
namespace {

constexpr char kRestoreDigestAnnotation[] = "etalon.dev/restore-digest";
constexpr char kRestoreAttemptAnnotation[] = "etalon.dev/restore-attempt";
// Orders the Jobs that exist at the same time. Their timestamps have only whole seconds.
constexpr char kRestoreOrderAnnotation[] = "etalon.dev/restore-order";
constexpr char kJobSettingsAnnotation[] = "etalon.dev/job-settings";

std::uint32_t AnnotatedNumber(const kube::Job& job, const char* annotation) {
  const std::string text = job.meta.Annotation(annotation);
  std::uint32_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string JobSettingsDigest(const Owner& owner) {
  return fmt::format("{:08x}", Crc32c(kube::ToText(JobSettings(owner))));
}

}  // namespace

RestoreJobs::RestoreJobs(const Cluster& cluster, const Inventory& inventory, Children& children,
                         std::function<Owner()> owner)
    : cluster_(cluster),
      inventory_(inventory),
      children_(children),
      owner_(std::move(owner)),
      reader_(cluster) {}

std::vector<const kube::Job*> RestoreJobs::Jobs() const {
  std::vector<const kube::Job*> out;
  for (const auto& [name, job] : cluster_.jobs.In(inventory_.group())) {
    if (job.meta.Label(kComponentLabel) == kRestoreComponent && !job.meta.deleting &&
        inventory_.Child(kube::kJobs, name) != nullptr) {
      out.push_back(&job);
    }
  }
  std::stable_sort(out.begin(), out.end(), [](const kube::Job* a, const kube::Job* b) {
    return AnnotatedNumber(*a, kRestoreOrderAnnotation) <
           AnnotatedNumber(*b, kRestoreOrderAnnotation);
  });
  return out;
}

RestoreRun RestoreJobs::Observe(SteadyTime now) {
  if (cluster_.jobs.stale()) return {.state = RestoreRun::kUnknown};
  const std::vector<const kube::Job*> jobs = Jobs();
  if (jobs.empty()) return {};
  const kube::Job& job = *jobs.back();
  const JobOutcome outcome = reader_.Read(job, now);
  reader_.EndRound();
  RestoreRun out{.state = outcome.ended() ? RestoreRun::kEnded : RestoreRun::kRunning,
                 .digest = job.meta.Annotation(kRestoreDigestAnnotation),
                 .attempt = AnnotatedNumber(job, kRestoreAttemptAnnotation),
                 .exit_code = outcome.state == JobOutcome::kSucceeded ? 0 : outcome.exit_code,
                 .message = outcome.message};
  // The planner does not know these settings, and a pod with a wrong image would wait for ever. It
  // replaces a run that has another digest.
  if (outcome.state != JobOutcome::kActive || outcome.starting) {
    if (job.meta.Annotation(kJobSettingsAnnotation) != JobSettingsDigest(owner_()))
      out.digest.clear();
  }
  return out;
}

void RestoreJobs::Start(const StartRestore& action, Children::Done done) {
  const Owner owner = owner_();
  const std::string settings = JobSettingsDigest(owner);
  const std::string name = fmt::format("{}-restore-{:08x}-{}", owner.name,
                                       Crc32c(action.digest + settings), action.attempt % 100'000);
  const std::vector<const kube::Job*> jobs = Jobs();
  const std::uint32_t order =
      jobs.empty() ? 0 : AnnotatedNumber(*jobs.back(), kRestoreOrderAnnotation) + 1;
  Json job = RestoreJob(JobContextOf(owner, inventory_), name, action.restore);
  job["metadata"]["annotations"].update(
      {{kRestoreDigestAnnotation, action.digest},
       {kRestoreAttemptAnnotation, std::to_string(action.attempt)},
       {kRestoreOrderAnnotation, std::to_string(order)},
       {kJobSettingsAnnotation, settings}});
  const Children::Step create = [this, name, job, ref = OwnerRef(owner)](Children::Done next) {
    children_.Read(kube::kJobs, name,
                   [this, job, ref, next = std::move(next)](const Result<Json>& live) mutable {
                     if (!live.ok()) return next(live.status());
                     if (live->is_null())
                       return children_.Create(kube::kJobs, job, std::move(next));
                     const Result<kube::Job> other = kube::Decode<kube::Job>(*live);
                     if (!other.ok() || IsChildOf(ref, other->meta)) return next(other.status());
                     next(NameConflict(kube::kJobs, other->meta, ref));
                   });
  };
  // The new Job comes first, so that the count of attempts is never lost.
  const Children::Step remove = [this, name](Children::Done next) {
    RemoveAllBut(name, std::move(next));
  };
  Children::InTurn({create, remove}, std::move(done));
}

void RestoreJobs::RemoveAllBut(const std::string& name, Children::Done done) {
  std::vector<Children::Step> steps;
  for (const kube::Job* job : Jobs()) {
    if (job->meta.name == name) continue;
    steps.emplace_back([this, meta = job->meta](Children::Done next) {
      children_.Remove(kube::kJobs, meta, std::move(next));
    });
  }
  Children::InTurn(std::move(steps), std::move(done));
}

}  // namespace etalon::controller
