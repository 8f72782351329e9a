#include "operator/security/security_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "operator/plan/names.h"
#include "operator/security/reconcile.h"
#include "operator/security/secret_names.h"
#include "operator/security/secure_condition.h"
#include "operator/security/supplied.h"

namespace etalon::controller {
namespace {

constexpr std::size_t kParallelCalls = 8;
// Secrets that are known already are read again a few at a time.
constexpr std::size_t kMaxRereads = 32;
constexpr Duration kLongestRetry = std::chrono::seconds(10);

// Runs asynchronous jobs, a few at a time, and then `done`.
class JobBatch : public std::enable_shared_from_this<JobBatch> {
 public:
  using Job = UniqueFunction<void(Task finished)>;

  static void Run(std::deque<Job> jobs, Task done) {
    std::make_shared<JobBatch>(std::move(jobs), std::move(done))->StartMore();
  }
  JobBatch(std::deque<Job> jobs, Task done) : jobs_(std::move(jobs)), done_(std::move(done)) {}

 private:
  void StartMore() {
    // A job may finish from within its start, which must not recurse.
    if (std::exchange(starting_, true)) return;
    while (!jobs_.empty() && running_ < kParallelCalls) {
      Job job = std::move(jobs_.front());
      jobs_.pop_front();
      ++running_;
      job([self = shared_from_this()] {
        --self->running_;
        self->StartMore();
      });
    }
    starting_ = false;
    if (running_ == 0) done_();
  }

  std::deque<Job> jobs_;
  Task done_;
  std::size_t running_ = 0;
  bool starting_ = false;
};

}  // namespace

// A process as the platform sees it.
struct Placement {
  std::string shard;
  std::string address;
  bool running = false;
  bool secured = false;

  bool operator==(const Placement&) const = default;
};

// What the node has told the keeper.
struct KeeperInput {
  SecurityWish wish;
  DeploymentId deployment;
  bool processes_known = false;
  bool routers_changing = false;
  std::map<std::string, Placement> processes;

  bool operator==(const KeeperInput&) const = default;
};

namespace {

KeeperInput InputOf(const CollectionSpec& spec, const Observed& seen,
                    const KeeperOptions& options) {
  KeeperInput input{
      {spec.name, security::RealmOf(spec.name, options.kubernetes_namespace), spec.security,
       spec.users, spec.paused, options.address, options.router_dns_names},
      seen.deployment,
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
    if (options.address.empty() && !address.empty() && name != SurgeRouterName(spec.name)) {
      input.wish.address += (input.wish.address.empty() ? "" : ",") + address;
    }
  }
  return input;
}

}  // namespace

// A pass reads Secrets, asks processes, decides and writes, in this order. Passes do not overlap.
class SecurityKeeper::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(const Clock& clock, Executor& executor, Logger& log, SecretStore& store, SecurityPort& port,
       UnixSeconds wall, KeeperOptions options, std::function<void()> on_change)
      : clock_(clock),
        executor_(executor),
        log_(log),
        store_(store),
        port_(port),
        wall_(std::move(wall)),
        options_(std::move(options)),
        on_change_(std::move(on_change)) {}

  ~Impl() {
    if (timer_ != 0) executor_.Cancel(timer_);
    for (const auto& [name, credentials] : dialing_) {
      port_.SetCredentials(input_.deployment, name, nullptr);
    }
  }

  bool mounted() const { return status_ != nullptr && status_->mounted; }

  std::shared_ptr<const SecurityStatus> Observe(const CollectionSpec& spec, const Observed& seen) {
    KeeperInput input = InputOf(spec, seen, options_);
    const bool needed = spec.security || std::ranges::any_of(input.processes, [](const auto& one) {
                          return one.second.secured;
                        });
    if (input != input_) {
      const bool first = input_.wish.collection.empty();
      input_ = std::move(input);
      UpdateDialing();
      if (first || needed || !idle_) PassAt(clock_.Now());
    }
    if (idle_ && needed) {
      idle_ = false;
      status_ = nullptr;
    }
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

  void Expect(ReplicasByShard replicas) {
    if (idle_ || replicas_ == replicas) return;
    replicas_ = std::move(replicas);
    PassAt(clock_.Now());
  }

 private:
  // Makes `callback` do nothing once the keeper is gone.
  template <class Callback>
  auto WhileAlive(Callback callback) {
    return [weak = weak_from_this(), callback = std::move(callback)](auto... arguments) mutable {
      if (const auto self = weak.lock()) callback(std::move(arguments)...);
    };
  }

  void PassAt(SteadyTime when) {
    when = std::max(when, retry_at_);
    if (when >= next_pass_) return;
    next_pass_ = when;
    if (!in_pass_) Arm();
  }

  void Arm() {
    if (timer_ != 0) executor_.Cancel(timer_);
    timer_ = executor_.PostAt(next_pass_, WhileAlive([this] { BeginPass(); }));
  }

  void BeginPass() {
    timer_ = 0;
    next_pass_ = SteadyTime::max();
    in_pass_ = true;
    failure_.clear();
    read_in_pass_.clear();
    Read();
  }

  // Keeps what the processes have reported, as long as they run as they did.
  void TakeInput() {
    facts_.wish = input_.wish;
    facts_.replicas = replicas_;
    facts_.processes_known = input_.processes_known;
    facts_.routers_changing = input_.routers_changing;
    std::map<std::string, ProcessFacts> processes;
    for (const auto& [name, now] : input_.processes) {
      ProcessFacts& before = facts_.processes[name];
      const bool same = before.running == now.running && before.secured == now.secured;
      processes[name] = same ? std::move(before) : ProcessFacts{"", now.running, now.secured};
      processes[name].shard = now.shard;
    }
    facts_.processes = std::move(processes);
  }

  // Repeats until nothing is missing, because the state names further Secrets.
  void Read() {
    TakeInput();
    const std::set<std::string> names = SecretsToRead(facts_);
    const auto unneeded = [&](const auto& entry) { return !names.contains(entry.first); };
    std::erase_if(facts_.secrets, unneeded);
    std::erase_if(read_at_, unneeded);
    std::set<std::string> supplied;
    for (const auto& [role, name] : SuppliedNames(facts_.wish.security.value_or(SecuritySpec()))) {
      supplied.insert(name);
    }
    std::deque<JobBatch::Job> jobs;
    for (const std::string& name : names) {
      const auto read_at = read_at_.find(name);
      const bool due =
          read_at == read_at_.end() ||
          (supplied.contains(name) ? clock_.Now() >= read_at->second + options_.reread_supplied
                                   : clock_.Now() >= read_at->second + options_.reread &&
                                         read_in_pass_.size() < kMaxRereads);
      if (!due || !read_in_pass_.insert(name).second) continue;
      jobs.emplace_back(WhileAlive([this, name](Task done) { Get(name, std::move(done)); }));
    }
    if (jobs.empty()) return wrote_ ? Decide() : AskProcesses();
    JobBatch::Run(std::move(jobs), WhileAlive([this] { Read(); }));
  }

  void Get(const std::string& name, Task done) {
    store_.Get(name,
               WhileAlive([this, name, done = std::move(done)](Result<StoredSecret> got) mutable {
                 if (got.ok()) {
                   facts_.secrets[name] = *std::move(got);
                   read_at_[name] = clock_.Now();
                 } else {
                   // What was read before stays, so that the collection remains reachable.
                   if (facts_.Secret(name) == nullptr) {
                     facts_.secrets[name] = Seen<StoredSecret>::Unknown(got.status().message());
                   }
                   Fail(name, "read", got.status());
                 }
                 done();
               }));
  }

  void Fail(const std::string& name, const char* verb, const Status& status) {
    read_at_.erase(name);
    if (!failure_.empty()) return;
    failure_ = fmt::format("the Secret {} cannot be {}: {}", name, verb, status.message());
  }

  void AskProcesses() {
    std::deque<JobBatch::Job> jobs;
    for (const auto& [name, process] : input_.processes) {
      if (!process.running || !process.secured || status_ == nullptr) continue;
      jobs.emplace_back(WhileAlive([this, name = name, process = process](Task done) {
        Ask(name, process, std::move(done));
      }));
    }
    JobBatch::Run(std::move(jobs), WhileAlive([this] { Decide(); }));
  }

  void Ask(const std::string& name, const Placement& process, Task done) {
    const auto send = [this, name, process](security::SharedCredentials credentials, auto reply) {
      port_.AskSecurity(process.address, {{}, input_.deployment, name},
                        process.shard.empty() ? security::Role::kRouter : security::Role::kStorage,
                        std::move(credentials), options_.ask_timeout, WhileAlive(std::move(reply)));
    };
    if (process.address.empty()) {
      facts_.processes.at(name).info = Seen<v1::SecurityInfo>::Unknown("it has no address");
      return done();
    }
    const bool tls = credentials_ != nullptr;
    send(credentials_,
         [this, name, send, tls, done = std::move(done)](Result<v1::SecurityInfo> info) mutable {
           ProcessFacts& facts = facts_.processes.at(name);
           facts.too_old = info.status().code() == Code::kUnimplemented;
           facts.info =
               info.ok() ? Seen(*info) : Seen<v1::SecurityInfo>::Unknown(info.status().message());
           if (!tls || info.status().code() != Code::kUnavailable) return done();
           // A program without TLS fails the handshake, and only a plaintext call tells why.
           send(nullptr, [&facts, done = std::move(done)](Result<v1::SecurityInfo> plain) mutable {
             facts.too_old = plain.status().code() == Code::kUnimplemented;
             done();
           });
         });
  }

  void Decide() {
    facts_.now = wall_();
    decision_ = ReconcileSecurity(facts_, leaves_);
    // A write of the state may have happened although it failed, so ours may be outdated.
    if (!read_at_.contains(StateSecretName(facts_.wish.collection))) decision_.writes.clear();
    wrote_ = false;
    std::deque<JobBatch::Job> jobs;
    for (const SecretWrite& write : decision_.writes) {
      jobs.emplace_back(WhileAlive([this, &write](Task done) { Write(write, std::move(done)); }));
    }
    JobBatch::Run(std::move(jobs), WhileAlive([this] { EndPass(); }));
  }

  void Write(const SecretWrite& write, Task done) {
    auto finish = [this, &write, done = std::move(done)](Result<std::string> version) mutable {
      if (version.ok()) {
        facts_.secrets[write.name] = write.files
                                         ? StoredSecret{StoredSecret::kOurs, *write.files, *version}
                                         : StoredSecret();
        wrote_ = true;
        log_.Info(write.files ? "secret_written" : "secret_deleted",
                  {{"collection", facts_.wish.realm}, {"secret", write.name}});
      } else {
        Fail(write.name, write.files ? "written" : "deleted", version.status());
      }
      done();
    };
    if (write.files) {
      return store_.Put(write.name, *write.files, write.version, WhileAlive(std::move(finish)));
    }
    store_.Delete(write.name, write.version,
                  WhileAlive([finish = std::move(finish)](Status status) mutable {
                    finish(status.ok() ? Result<std::string>("") : std::move(status));
                  }));
  }

  void EndPass() {
    const bool off = decision_.settled && !facts_.wish.security && !decision_.status.mounted;
    // The input may have changed during the pass.
    if (off && next_pass_ == SteadyTime::max()) return GoIdle();
    if (!failure_.empty() && !off) {
      log_.Warning("secrets_failed", {{"collection", facts_.wish.realm}, {"why", failure_}});
      decision_.status.condition =
          MakeSecure(ConditionStatus::kUnknown, "SecretsUnavailable", failure_);
      retry_ = std::clamp(2 * retry_, options_.while_waiting, kLongestRetry);
      retry_at_ = clock_.Now() + retry_;
    } else {
      retry_ = Duration::zero();
    }
    // After a write the status is outdated, and the next pass follows at once. It is only needed
    // earlier to start processes while the Secrets of many more are still being written.
    const bool more = decision_.writes.size() == kMaxSecretWrites;
    const bool usable = !wrote_ || !failure_.empty() || (more && decision_.status.blocker.empty());
    if (usable && !off) Publish();
    const Duration pause = wrote_              ? Duration::zero()
                           : decision_.settled ? options_.at_rest
                                               : options_.while_waiting;
    decision_ = {};
    in_pass_ = false;
    next_pass_ = std::max(retry_at_, std::min(next_pass_, clock_.Now() + pause));
    Arm();
  }

  void GoIdle() {
    in_pass_ = wrote_ = false;
    facts_ = {};
    read_at_.clear();
    replicas_.reset();
    status_ = nullptr;
    credentials_ = nullptr;
    UpdateDialing();
    if (!std::exchange(idle_, true)) Notify();
  }

  void Publish() {
    idle_ = false;
    LoadCredentials();
    UpdateDialing();
    if (status_ != nullptr && *status_ == decision_.status && status_wish_ == facts_.wish) return;
    const Condition& condition = decision_.status.condition;
    if (status_ == nullptr || status_->condition.reason != condition.reason) {
      log_.Info("security_changed", {{"collection", facts_.wish.realm},
                                     {"reason", condition.reason},
                                     {"message", condition.message}});
    }
    status_ = std::make_shared<const SecurityStatus>(std::move(decision_.status));
    status_wish_ = facts_.wish;
    Notify();
  }

  void Notify() {
    executor_.Post(WhileAlive([this] { on_change_(); }));
  }

  void LoadCredentials() {
    const StoredSecret* own = facts_.Secret(OperatorSecretName(facts_.wish.collection));
    if (!decision_.dial_tls) {
      // Without a usable record, the way that worked last is the best guess.
      if (decision_.status.blocker.empty()) credentials_ = nullptr;
    } else if (own != nullptr && own->owner == StoredSecret::kOurs &&
               (credentials_ == nullptr || own->version != credentials_version_)) {
      auto parsed = security::ParseClientCredentials(own->files);
      if (!parsed.ok()) return;
      credentials_ = std::make_shared<const security::ClientCredentials>(*std::move(parsed));
      credentials_version_ = own->version;
    }
  }

  void UpdateDialing() {
    std::map<std::string, security::SharedCredentials> wanted;
    for (const auto& [name, process] : input_.processes) {
      if (process.secured && credentials_ != nullptr) wanted[name] = credentials_;
    }
    if (wanted == dialing_) return;
    for (const auto& [name, credentials] : dialing_) {
      if (!wanted.contains(name)) port_.SetCredentials(input_.deployment, name, nullptr);
    }
    for (const auto& [name, credentials] : wanted) {
      port_.SetCredentials(input_.deployment, name, credentials);
    }
    dialing_ = std::move(wanted);
  }

  const Clock& clock_;
  Executor& executor_;
  Logger& log_;
  SecretStore& store_;
  SecurityPort& port_;
  const UnixSeconds wall_;
  const KeeperOptions options_;
  const std::function<void()> on_change_;

  KeeperInput input_;
  std::optional<ReplicasByShard> replicas_;
  bool idle_ = true;  // The collection has no security, and no pass is needed.
  std::shared_ptr<const SecurityStatus> status_;  // Null while idle or reading for the first time.
  SecurityWish status_wish_;                      // What `status_` is about.
  security::SharedCredentials credentials_;       // Null: the operator dials plaintext.
  std::string credentials_version_;
  std::map<std::string, security::SharedCredentials> dialing_;  // As the port has them.

  SecurityFacts facts_;
  std::map<std::string, SteadyTime> read_at_;  // Not listed: it must be read in the next pass.
  LeafCache leaves_;
  bool in_pass_ = false;
  std::set<std::string> read_in_pass_;
  SecurityDecision decision_;
  bool wrote_ = false;   // The last pass has changed a Secret, which no process has yet.
  std::string failure_;  // The first of this pass.
  Duration retry_{};
  SteadyTime retry_at_;
  SteadyTime next_pass_ = SteadyTime::max();
  Executor::TimerId timer_ = 0;
};

SecurityKeeper::SecurityKeeper(const Clock& clock, Executor& executor, Logger& log,
                               SecretStore& store, SecurityPort& port, UnixSeconds wall,
                               KeeperOptions options, std::function<void()> on_change)
    : impl_(std::make_shared<Impl>(clock, executor, log, store, port, std::move(wall),
                                   std::move(options), std::move(on_change))) {}

SecurityKeeper::~SecurityKeeper() = default;

bool SecurityKeeper::mounted() const { return impl_->mounted(); }

std::shared_ptr<const SecurityStatus> SecurityKeeper::Observe(const CollectionSpec& spec,
                                                              const Observed& seen) {
  return impl_->Observe(spec, seen);
}

void SecurityKeeper::Expect(ReplicasByShard replicas) { impl_->Expect(std::move(replicas)); }

}  // namespace etalon::controller
