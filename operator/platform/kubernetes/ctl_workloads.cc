#include "operator/platform/kubernetes/ctl_workloads.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "operator/manifest/backup_arguments.h"
#include "operator/platform/kubernetes/pod_diagnosis.h"

namespace etalon::controller {
namespace {

// A name conflict makes a collection unready, which trouble with its archive must not.
Children::Done WithoutConflict(Children::Done done) {
  return [done = std::move(done)](const Status& status) mutable {
    const bool conflict = status.code() == Code::kAlreadyExists;
    done(conflict ? FailedPrecondition(Reason::kNone, status.message()) : status);
  };
}

}  // namespace

CtlWorkloads::CtlWorkloads(const Cluster& cluster, const OwnerRef& ref, const Inventory& inventory,
                           Children& children, const std::function<Owner()>& owner)
    : cluster_(cluster),
      ref_(ref),
      inventory_(inventory),
      children_(children),
      owner_(owner),
      restore_(kRestorePurpose, cluster, inventory, children, owner),
      base_(kBasePurpose, cluster, inventory, children, owner),
      events_(cluster.client) {}

void CtlWorkloads::Observe(SteadyTime now, Observed* seen) {
  seen->restore_run = restore_.Observe(now);
  seen->base_run = base_.Observe(now);
  if (seen->base_run.state == CtlRun::kUnknown) seen->base_run.message = cluster_.JobsFailure();
  seen->archiver = ObserveArchiver(now);
  events_.EndRound();
}

bool CtlWorkloads::Carry(const Action& action, Children::Done* done) {
  if (const auto* restore = std::get_if<StartRestore>(&action)) {
    const auto build = [restore](const JobContext& context, const std::string& name) {
      return RestoreJob(context, name, restore->restore);
    };
    restore_.Start(restore->digest, restore->attempt, build, std::move(*done));
  } else if (std::holds_alternative<StopRestore>(action)) {
    restore_.Stop(std::move(*done));
  } else if (const auto* base = std::get_if<StartBase>(&action)) {
    const auto build = [base](const JobContext& context, const std::string& name) {
      return BaseJob(context, name, base->backup);
    };
    base_.Start(base->digest, base->attempt, build, WithoutConflict(std::move(*done)));
  } else if (std::holds_alternative<StopBase>(action)) {
    base_.Stop(std::move(*done));
  } else if (const auto* archiver = std::get_if<StartArchiver>(&action)) {
    started_ = *archiver;
    // Only kKeep leaves a current object unwritten.
    const bool scaled = Archiver() != nullptr && Archiver()->replicas != 1;
    children_.Write(kube::kDeployments, WantedArchiver(archiver->backup),
                    scaled ? ReplicaCount::kSet : ReplicaCount::kKeep,
                    WithoutConflict(std::move(*done)));
  } else if (!std::holds_alternative<StopArchiver>(action)) {
    return false;
  } else if (const kube::Deployment* live = Archiver()) {
    children_.Remove(kube::kDeployments, live->meta, std::move(*done));
  } else {
    (*done)(OkStatus());
  }
  return true;
}

const kube::Deployment* CtlWorkloads::Archiver() const {
  const std::string name = ArchiverName(ref_.name);
  const kube::Meta* meta = inventory_.Child(kube::kDeployments, name);
  if (meta == nullptr || meta->deleting) return nullptr;
  return &cluster_.deployments.In(inventory_.group()).at(name);
}

Json CtlWorkloads::WantedArchiver(const BackupSpec& backup) const {
  return ArchiverDeployment(JobContextOf(owner_(), inventory_), backup);
}

CtlRun CtlWorkloads::ObserveArchiver(SteadyTime now) {
  if (cluster_.stale()) return {.state = CtlRun::kUnknown};
  const kube::Deployment* live = Archiver();
  if (live == nullptr) return {};
  const bool current = started_ && live->replicas == 1 &&
                       IsCurrent(live->meta, Stamped(ref_, WantedArchiver(started_->backup)));
  return {.state = CtlRun::kRunning,
          .digest = current ? started_->digest : "",
          .message = ArchiverTrouble(*live, now)};
}

std::string CtlWorkloads::ArchiverTrouble(const kube::Deployment& archiver, SteadyTime now) {
  if (!archiver.failure.empty()) return "its pod cannot be created: " + archiver.failure;
  for (const auto& [name, pod] : cluster_.pods.In(inventory_.group())) {
    if (pod.meta.Label(kComponentLabel) != kArchiverComponent || pod.ended() || pod.meta.deleting)
      continue;
    const kube::Container* container = pod.Find(kJobContainer);
    if (container != nullptr && container->running) return "";
    std::string why = pod.unschedulable;
    if (container != nullptr && container->last_end != nullptr)
      why = ErrorOfResult(container->last_end->message);
    if (why.empty() && container != nullptr && (container->blocked || container->last_end))
      why = ContainerTrouble(*container);
    if (why.empty()) why = events_.Warning(pod.meta, EventReader::Warnings::kUntilNormalEvent, now);
    if (!why.empty()) return fmt::format("pod {}: {}", name, why);
  }
  return "";
}

}  // namespace etalon::controller
