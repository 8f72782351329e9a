#include "operator/platform/kubernetes/run_jobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/crc32c.h"
#include "kube/api/json.h"

namespace etalon::controller {
namespace {

constexpr char kJobSettingsAnnotation[] = "etalon.dev/job-settings";

std::uint32_t AnnotatedNumber(const kube::Job& job, const std::string& annotation) {
  const std::string text = job.meta.Annotation(annotation);
  std::uint32_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string JobSettingsDigest(const Owner& owner) {
  return fmt::format("{:08x}", Crc32c(kube::ToText(JobSettings(owner))));
}

}  // namespace

RunJobs::RunJobs(const char* purpose, const Cluster& cluster, const Inventory& inventory,
                 Children& children, std::function<Owner()> owner)
    : purpose_(purpose),
      cluster_(cluster),
      inventory_(inventory),
      children_(children),
      owner_(std::move(owner)),
      reader_(cluster) {}

std::vector<const kube::Job*> RunJobs::Jobs() const {
  std::vector<const kube::Job*> out;
  for (const auto& [name, job] : cluster_.jobs.In(inventory_.group())) {
    if (!job.meta.Annotation(RunAnnotation(purpose_, "digest")).empty() && !job.meta.deleting &&
        inventory_.Child(kube::kJobs, name) != nullptr) {
      out.push_back(&job);
    }
  }
  // The timestamps of Jobs that exist at the same time have only whole seconds.
  const std::string order = RunAnnotation(purpose_, "order");
  std::stable_sort(out.begin(), out.end(), [&order](const kube::Job* a, const kube::Job* b) {
    return AnnotatedNumber(*a, order) < AnnotatedNumber(*b, order);
  });
  return out;
}

CtlRun RunJobs::Observe(SteadyTime now) {
  if (cluster_.jobs.stale()) return {.state = CtlRun::kUnknown};
  const std::vector<const kube::Job*> jobs = Jobs();
  if (jobs.empty()) return {};
  const kube::Job& job = *jobs.back();
  const JobOutcome outcome = reader_.Read(job, now);
  reader_.EndRound();
  CtlRun out{.state = outcome.ended() ? CtlRun::kEnded : CtlRun::kRunning,
             .digest = job.meta.Annotation(RunAnnotation(purpose_, "digest")),
             .attempt = AnnotatedNumber(job, RunAnnotation(purpose_, "attempt")),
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

void RunJobs::Start(const std::string& digest, std::uint32_t attempt, const Builder& build,
                    Children::Done done) {
  const Owner owner = owner_();
  const std::string settings = JobSettingsDigest(owner);
  const std::string name = fmt::format("{}-{}-{:08x}-{}", owner.name, purpose_,
                                       Crc32c(digest + settings), attempt % 100'000);
  const std::vector<const kube::Job*> jobs = Jobs();
  const std::uint32_t order =
      jobs.empty() ? 0 : AnnotatedNumber(*jobs.back(), RunAnnotation(purpose_, "order")) + 1;
  Json job = build(JobContextOf(owner, inventory_), name);
  Json& annotations = job["metadata"]["annotations"];
  annotations[RunAnnotation(purpose_, "digest")] = digest;
  annotations[RunAnnotation(purpose_, "attempt")] = std::to_string(attempt);
  annotations[RunAnnotation(purpose_, "order")] = std::to_string(order);
  annotations[kJobSettingsAnnotation] = settings;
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

void RunJobs::RemoveAllBut(const std::string& name, Children::Done done) {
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
