#include "operator/security/security_keeper.h"

#include <algorithm>
#include <map>
#include <utility>

#include "operator/plan/names.h"
#include "operator/plan/versions.h"
#include "operator/security/secret_names.h"
#include "operator/security/secure_condition.h"
#include "operator/security/supplied.h"

namespace etalon::controller {
namespace {

constexpr Duration kLongestRetry = std::chrono::seconds(10);

bool NeedsRootCa(const CollectionSpec& spec, const Observed& seen) {
  const auto too_old = [](const std::string& version) {
    const auto format = FormatOfVersion(version);
    return format && format < FormatOfVersion("0.3.0");
  };
  if (seen.programs) return too_old(seen.programs->storage) || too_old(seen.programs->router);
  return too_old(spec.version) || too_old(ImageTag(spec.storage_image)) ||
         too_old(ImageTag(spec.router_image));
}

}  // namespace

SecurityKeeper::SecurityKeeper(const Clock& clock, Executor& executor, Logger& log,
                               SecretStore& store, SecurityPort& port, UnixSeconds wall,
                               KeeperOptions options, std::function<void()> on_change)
    : clock_(clock),
      executor_(executor),
      log_(log),
      wall_(std::move(wall)),
      options_(std::move(options)),
      on_change_(std::move(on_change)),
      cache_(clock, log, store),
      dialer_(port, options_.ask_timeout) {}

SecurityKeeper::~SecurityKeeper() {
  if (timer_ != 0) executor_.Cancel(timer_);
}

SecurityKeeper::Input SecurityKeeper::InputOf(const CollectionSpec& spec,
                                              const Observed& seen) const {
  Input input{{spec.name, security::RealmOf(spec.name, options_.kubernetes_namespace),
               spec.security, spec.users, spec.paused, options_.address, options_.service_address,
               options_.router_dns_names, NeedsRootCa(spec, seen)},
              seen.storages.known() && seen.routers.known(),
              seen.fleet_changes || !seen.stopping_routers.empty(),
              {}};
  if (!input.processes_known) return input;
  const auto add = [&](const std::string& name, const std::string& shard, const Process& process) {
    if (process.state == ProcessState::kAbsent) return;
    input.processes[name] = {shard, process.asked_at(), process.state != ProcessState::kDown,
                             process.secured};
  };
  for (const auto& [name, storage] : seen.storages.value()) {
    add(name, storage.shard, storage.process);
  }
  for (const auto& [name, router] : seen.routers.value()) {
    add(name, "", router.process);
    const std::string& address = router.process.address;
    if (options_.address.empty() && !address.empty() && name != SurgeRouterName(spec.name)) {
      input.wish.address += (input.wish.address.empty() ? "" : ",") + address;
    }
  }
  return input;
}

std::shared_ptr<const SecurityStatus> SecurityKeeper::Observe(const CollectionSpec& spec,
                                                              const Observed& seen) {
  Input input = InputOf(spec, seen);
  const bool needed = spec.security || std::ranges::any_of(input.processes, [](const auto& one) {
                        return one.second.secured && !one.second.shard.empty();
                      });
  if (input != input_) {
    const bool first = input_.wish.collection.empty();
    input_ = std::move(input);
    dialer_.SetProcesses(seen.deployment, input_.processes);
    if (first || needed || !idle_) PassAt(clock_.Now());
  }
  if (needed) idle_ = false;
  if (idle_) {
    return std::make_shared<SecurityStatus>(SecurityStatus{.condition = PlaintextCondition()});
  }
  if (status_ == nullptr || status_wish_ == input_.wish) return status_;
  // The condition must not vouch for a spec that no pass has seen.
  auto outdated = std::make_shared<SecurityStatus>(*status_);
  outdated->users_pending = spec.security.has_value();
  if (outdated->condition.status == ConditionStatus::kTrue) {
    outdated->condition =
        MakeSecure(ConditionStatus::kTrue, "Updating", "waiting for the Secrets to be written");
  }
  return outdated;
}

void SecurityKeeper::Expect(ReplicasByShard replicas) {
  if (idle_ || replicas_ == replicas) return;
  replicas_ = std::move(replicas);
  PassAt(clock_.Now());
}

void SecurityKeeper::PassAt(SteadyTime when) {
  when = std::max(when, retry_at_);
  if (when >= next_pass_) return;
  next_pass_ = when;
  if (!in_pass_) Arm();
}

void SecurityKeeper::Arm() {
  if (timer_ != 0) executor_.Cancel(timer_);
  timer_ = executor_.PostAt(next_pass_, tasks_.Bind([this] {
    timer_ = 0;
    next_pass_ = SteadyTime::max();
    in_pass_ = true;
    cache_.BeginPass();
    Read();
  }));
}

SecurityFacts SecurityKeeper::Facts() const {
  return {.now = wall_(),
          .wish = input_.wish,
          .replicas = replicas_,
          .processes_known = input_.processes_known,
          .routers_changing = input_.routers_changing,
          .processes = dialer_.facts(),
          .secrets = cache_.secrets()};
}

// Repeats until nothing is missing, because the state names further Secrets.
void SecurityKeeper::Read() {
  std::map<std::string, Duration> max_age;
  for (const std::string& name : SecretsToRead(Facts())) max_age[name] = options_.reread;
  for (const auto& [role, name] : SuppliedNames(input_.wish.security.value_or(SecuritySpec()))) {
    max_age[name] = options_.reread_supplied;
  }
  cache_.Read(max_age, [this, wish = input_.wish](bool read_any) {
    if (read_any) return Read();
    const auto decide = [this, wish] { wish == input_.wish ? Decide() : Read(); };
    // No process has what was just written, and none can be asked before the credentials are known.
    if (wrote_ || status_ == nullptr) return decide();
    dialer_.Ask(decide);
  });
}

void SecurityKeeper::Decide() {
  const SecurityFacts facts = Facts();
  SecurityDecision decision = ReconcileSecurity(facts, leaves_);
  // Nothing may be derived from a state that is perhaps not the stored one.
  if (!cache_.IsCertain(StateSecretName(facts.wish.collection))) decision.writes.clear();
  std::vector<SecretWrite> writes = std::exchange(decision.writes, {});
  const bool more = writes.size() == kMaxSecretWrites;
  cache_.Write(facts.wish.realm, std::move(writes),
               [this, wish = facts.wish, decision = std::move(decision), more](bool wrote) mutable {
                 wrote_ = wrote;
                 EndPass(wish, std::move(decision), more);
               });
}

void SecurityKeeper::EndPass(const SecurityWish& wish, SecurityDecision decision, bool more) {
  const bool off = decision.settled && !wish.security && !decision.status.mounted;
  // The input may have changed during the pass.
  if (off && next_pass_ == SteadyTime::max()) return GoIdle();
  const std::string& failure = cache_.failure();
  if (!failure.empty() && !off) {
    log_.Warning("secrets_failed", {{"collection", wish.realm}, {"why", failure}});
    decision.status.condition =
        MakeSecure(ConditionStatus::kUnknown, "SecretsUnavailable", failure);
    retry_ = std::clamp(2 * retry_, options_.while_waiting, kLongestRetry);
    retry_at_ = clock_.Now() + retry_;
    if (std::string& blocker = decision.status.blocker; blocker.empty()) {
      // By now a quota or a policy is the likely cause, and certificates would expire unnoticed.
      if (retry_ == kLongestRetry) decision.status.stalled = true;
    } else if (blocker.find(failure) == std::string::npos) {
      blocker += ": " + failure;
    }
  } else {
    retry_ = Duration::zero();
  }
  const Duration pause = wrote_             ? Duration::zero()
                         : decision.settled ? options_.at_rest
                                            : options_.while_waiting;
  // After a write the status is outdated, and the next pass follows at once. It is only needed
  // earlier to start processes while the Secrets of many more are still being written.
  const bool usable = !wrote_ || !failure.empty() || (more && decision.status.blocker.empty());
  if (usable && !off) Publish(wish, std::move(decision));
  in_pass_ = false;
  next_pass_ = std::max(retry_at_, std::min(next_pass_, clock_.Now() + pause));
  Arm();
}

void SecurityKeeper::GoIdle() {
  in_pass_ = wrote_ = false;
  cache_.Clear();
  dialer_.UsePlaintext();
  replicas_.reset();
  status_ = nullptr;
  if (!std::exchange(idle_, true)) executor_.Post(tasks_.Bind([this] { on_change_(); }));
}

void SecurityKeeper::Publish(const SecurityWish& wish, SecurityDecision decision) {
  idle_ = false;
  if (decision.dial_tls) {
    const auto own = cache_.secrets().find(OperatorSecretName(wish.collection));
    const StoredSecret* secret = own == cache_.secrets().end() ? nullptr : own->second.get();
    if (secret != nullptr && secret->owner == StoredSecret::kOurs) dialer_.UseCertificate(*secret);
  } else if (decision.status.blocker.empty()) {
    // With a blocker there is no usable record, and the way that worked last is the best guess.
    dialer_.UsePlaintext();
  }
  if (status_ != nullptr && *status_ == decision.status && status_wish_ == wish) return;
  const Condition& condition = decision.status.condition;
  if (status_ == nullptr || status_->condition.reason != condition.reason) {
    log_.Info(
        "security_changed",
        {{"collection", wish.realm}, {"reason", condition.reason}, {"message", condition.message}});
  }
  status_ = std::make_shared<const SecurityStatus>(std::move(decision.status));
  status_wish_ = wish;
  executor_.Post(tasks_.Bind([this] { on_change_(); }));
}

}  // namespace etalon::controller
