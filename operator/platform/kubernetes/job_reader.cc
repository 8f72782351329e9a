#include "operator/platform/kubernetes/job_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kube/api/json.h"
#include "operator/manifest/backup_arguments.h"
#include "operator/platform/kubernetes/pod_diagnosis.h"
#include "operator/security/secret_names.h"

namespace etalon::controller {
namespace {

constexpr std::size_t kSeedShards = 3;
constexpr std::size_t kMostSeeds = 6;
// Pods and Jobs arrive through different watches.
constexpr Duration kUntilPodsShowResult = std::chrono::seconds(10);
constexpr Duration kBeforeJobEvents = std::chrono::seconds(2);
// Some sidecars end by themselves. This is less than the pause before a Job replaces a failed pod.
constexpr Duration kSidecarGrace = std::chrono::seconds(5);

struct JobPods {
  const kube::Pod* live = nullptr;
  const kube::Container* last = nullptr;  // The one that succeeded, or else the last that ended.
  const kube::Pod* obstructed = nullptr;
  const kube::Container* failed_init = nullptr;
};

// Whether the pod does not end, or fails although etalonctl has succeeded.
bool IsObstructed(const kube::Pod& pod, int exit_code) {
  if (pod.ended()) return exit_code == 0 && pod.phase == "Failed";
  if (pod.meta.deleting && exit_code != 0) return false;
  return std::ranges::any_of(pod.containers, [exit_code](const kube::Container& other) {
    if (other.init || other.name == kJobContainer) return false;
    return other.running || other.last_end == nullptr ||
           (exit_code == 0 && other.last_end->exit_code != 0);
  });
}

// Whether no further attempt should follow. The planner repeats a restore or a base with a new Job.
bool IsLastAttempt(const kube::Job& job, int exit_code) {
  return exit_code == 0 || std::ranges::count(kPermanentExitCodes, exit_code) != 0 ||
         job.meta.Label(kComponentLabel) == kRestoreComponent ||
         !job.meta.Annotation(RunAnnotation(kBasePurpose, "digest")).empty();
}

std::string InitTrouble(const kube::Container& init) {
  return fmt::format("init container {}: {}", init.name,
                     init.running ? "still running" : ContainerTrouble(init));
}

JobPods PodsOfJob(const Cluster& cluster, const kube::Job& job) {
  const auto rank = [](const kube::Container& container) {
    return std::pair(container.last_end->exit_code == 0, container.last_end->time);
  };
  JobPods out;
  const std::string group = Cluster::GroupOf(job.meta.ns, job.meta.Label(kCollectionLabel));
  for (const auto& [name, pod] : cluster.pods.In(group)) {
    if (pod.meta.owner_uid != job.meta.uid) continue;
    const kube::Container* container = pod.Find(kJobContainer);
    if (container != nullptr && container->last_end != nullptr) {
      if (out.last == nullptr || rank(*container) > rank(*out.last)) out.last = container;
      if (IsObstructed(pod, container->last_end->exit_code)) out.obstructed = &pod;
    } else if (!pod.ended() && !pod.meta.deleting) {
      out.live = &pod;
    } else if (pod.ended() && pod.unfinished_init != nullptr) {
      out.failed_init = pod.unfinished_init.get();
    }
  }
  return out;
}

std::string FailureOfRun(const JobPods& pods) {
  if (pods.last == nullptr)
    return pods.failed_init == nullptr ? "" : InitTrouble(*pods.failed_init);
  if (pods.last->last_end->exit_code == 0) return "";
  const std::string error = ErrorOfResult(pods.last->last_end->message);
  return error.empty() ? "etalonctl " + ContainerTrouble(*pods.last) : error;
}

void TakeResult(const kube::ContainerEnd& end, JobOutcome* out) {
  out->state = end.exit_code == 0 ? JobOutcome::kSucceeded : JobOutcome::kFailed;
  out->exit_code = end.exit_code;
  if (!end.time.empty()) out->finished = end.time;
  if (auto result = kube::ParseJson(end.message); result.ok()) out->result = *std::move(result);
  if (out->result.contains("partial")) out->partial = HasFlag(out->result, "partial");
}

}  // namespace

std::string RunAnnotation(std::string_view purpose, std::string_view what) {
  return fmt::format("etalon.dev/{}-{}", purpose, what);
}

bool HasFlag(const Json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && *found == true;
}

Json SummaryOf(const JobOutcome& outcome) {
  const Json& result = outcome.result;
  const auto number = [&result](const char* name) -> std::int64_t {
    const auto found = result.find(name);
    return found != result.end() && found->is_number_unsigned() ? found->get<std::int64_t>() : -1;
  };
  Json out = Json::object();
  if (const std::string& id = kube::TextAt(result, {"id"}); !id.empty()) out["backupID"] = id;
  if (HasFlag(result, "verified")) out["verified"] = true;
  if (number("damagedFiles") > 0) out["damagedFiles"] = number("damagedFiles");
  for (const char* name : {"records", "bytes", "storedBytes", "uploadedBytes", "missingBuckets"}) {
    if (number(name) >= 0) out[name] = number(name);
  }
  if (number("startedMillis") >= 0 && number("finishedMillis") >= number("startedMillis"))
    out["durationMilliseconds"] = number("finishedMillis") - number("startedMillis");
  return out;
}

JobContext JobContextOf(const Owner& owner, const Inventory& inventory) {
  JobContext out{owner, JobSettings(owner)};
  std::vector<std::pair<std::string, std::uint32_t>> sets;  // Names and replica counts.
  for (const auto& [name, shard] : inventory.Shards()) {
    if (sets.size() == kSeedShards) break;
    sets.emplace_back(name, shard.replicas);
    const bool mounts = shard.set == nullptr ||
                        shard.set->secrets.contains(ShardSecretName(owner.name, shard.name));
    out.secured = out.secured || (mounts && owner.spec.contains("security"));
  }
  for (std::uint32_t ordinal = 0; ordinal < kMostSeeds; ++ordinal) {
    for (const auto& [name, replicas] : sets) {
      if (ordinal < replicas && out.storages.size() < kMostSeeds)
        out.storages.push_back(StorageAddress(owner, fmt::format("{}-{}", name, ordinal)));
    }
  }
  return out;
}

JobOutcome JobReader::Read(const kube::Job& job, SteadyTime now) {
  Memory& memory = memories_.try_emplace(job.meta.uid, Memory{now}).first->second;
  memory.read = true;
  const JobPods pods = PodsOfJob(cluster_, job);
  if (std::string failure = FailureOfRun(pods); !failure.empty())
    memory.failure = std::move(failure);
  JobOutcome out{.name = job.meta.name,
                 .finished = job.finished,
                 .partial = job.meta.Annotation(kAllowPartialAnnotation) == "true"};
  const bool complete = job.state == kube::Job::State::kComplete;
  out.obstructed = pods.obstructed != nullptr && !complete;
  memory.obstructed = out.obstructed ? std::min(memory.obstructed, now) : SteadyTime::max();
  if (out.obstructed && now - memory.obstructed >= kSidecarGrace)
    out.stuck_pod = pods.obstructed->meta;

  const kube::ContainerEnd* end = pods.last == nullptr ? nullptr : pods.last->last_end.get();
  const bool succeeded = end != nullptr && end->exit_code == 0;
  const bool failed = end != nullptr && !complete && pods.live == nullptr;
  if (!succeeded && job.state == kube::Job::State::kActive &&
      !(failed && out.obstructed && IsLastAttempt(job, end->exit_code))) {
    ReadActive(job, pods.live, now, &out);
    return out;
  }
  if (!succeeded && job.failure == "DeadlineExceeded") {
    out.state = JobOutcome::kFailed;
    out.message = "the deadline has passed";
    if (!memory.trouble.empty()) out.message += "; " + memory.trouble;
    return out;
  }
  memory.ended = std::min(memory.ended, now);
  if (succeeded || failed) {
    TakeResult(*end, &out);
  } else if (now - memory.ended < kUntilPodsShowResult) {
    out.state = JobOutcome::kEnding;
  } else {
    out.state = complete ? JobOutcome::kSucceeded : JobOutcome::kFailed;
  }
  if (out.state == JobOutcome::kFailed)
    out.message = memory.failure.empty() ? "its pod was evicted or deleted" : memory.failure;
  return out;
}

void JobReader::ReadActive(const kube::Job& job, const kube::Pod* pod, SteadyTime now,
                           JobOutcome* out) {
  Memory& memory = memories_.at(job.meta.uid);
  const kube::Container* container = pod == nullptr ? nullptr : pod->Find(kJobContainer);
  out->starting = container == nullptr || !container->running;
  out->suspended = job.suspended;
  if (job.suspended) {
    out->message = "the Job is suspended";
  } else if (out->starting && now - memory.first_seen >= kBeforeJobEvents) {
    out->message = WhyNotRunning(job, pod, now);
  }
  if (out->message.empty() && !memory.failure.empty())
    out->message = "an attempt failed: " + memory.failure;
  if (!out->message.empty() || !out->starting) memory.trouble = out->message;
}

std::string JobReader::WhyNotRunning(const kube::Job& job, const kube::Pod* pod, SteadyTime now) {
  if (pod == nullptr) {
    const std::string why =
        events_.Warning(job.meta, EventReader::Warnings::kUntilNormalEvent, now);
    return why.empty() ? "" : "its pod cannot be created: " + why;
  }
  const kube::Container* container = pod->Find(kJobContainer);
  std::string why = pod->unschedulable;
  if (container != nullptr && container->blocked) why = container->waiting;
  if (pod->unfinished_init != nullptr) why = InitTrouble(*pod->unfinished_init);
  if (why.empty()) why = events_.Warning(pod->meta, EventReader::Warnings::kUntilNormalEvent, now);
  return why.empty() ? "" : fmt::format("pod {} cannot start: {}", pod->meta.name, why);
}

void JobReader::EndRound() {
  events_.EndRound();
  std::erase_if(memories_, [](const auto& one) { return !one.second.read; });
  for (auto& [uid, memory] : memories_) memory.read = false;
}

}  // namespace etalon::controller
