#include "operator/platform/kubernetes/secret_refresher.h"

#include <chrono>
#include <utility>

namespace etalon::controller {
namespace {

// The kubelet learns of the Secret through another watch than of the pod.
constexpr Duration kUntilKubeletHasSecret = std::chrono::milliseconds(500);
constexpr std::size_t kRefreshesAtOnce = 4;

}  // namespace

SecretRefresher::SecretRefresher(Cluster& cluster, const OwnerRef& owner, const Clock& clock,
                                 Executor& executor, kube::WallTime wall)
    : cluster_(cluster),
      clock_(clock),
      executor_(executor),
      wall_(std::move(wall)),
      inventory_(cluster, owner),
      children_(cluster, owner) {}

void SecretRefresher::OnChanged(const std::string& secret) {
  executor_.PostAt(clock_.Now() + kUntilKubeletHasSecret,
                   tasks_.Bind([this, secret] { FindPods(secret); }));
}

void SecretRefresher::FindPods(const std::string& secret) {
  for (const auto& [name, pod] : cluster_.pods.In(inventory_.group())) {
    if (pod.secrets.contains(secret) && !pod.ended()) queued_.insert(name);
  }
  RunQueued();
}

void SecretRefresher::RunQueued() {
  while (!queued_.empty() && running_ < kRefreshesAtOnce) {
    ++running_;
    Refresh(queued_.extract(queued_.begin()).value(), [this](const Status& status) {
      if (status.code() == Code::kPermissionDenied) queued_.clear();
      executor_.Post(tasks_.Bind([this] {
        --running_;
        RunQueued();
      }));
    });
  }
}

void SecretRefresher::Refresh(const std::string& pod, Children::Done done) {
  if (const kube::Pod* storage = inventory_.StoragePod(pod))
    return Annotate(storage->meta, std::move(done));
  const auto& pods = cluster_.pods.In(inventory_.group());
  const auto router = pods.find(pod);
  const kube::Deployment* fleet = inventory_.Routers();
  if (router == pods.end() || fleet == nullptr) return done(OkStatus());
  children_.IfPodOf(
      fleet->meta, router->second.meta,
      [this, meta = router->second.meta](Children::Done next) { Annotate(meta, std::move(next)); },
      std::move(done));
}

void SecretRefresher::Annotate(const kube::Meta& pod, Children::Done done) {
  const Json annotations = {{kSecretChangedAnnotation, kube::MicroTimeText(wall_())}};
  children_.Patch(kube::kPods, pod, {{"metadata", {{"annotations", annotations}}}},
                  std::move(done));
}

}  // namespace etalon::controller
