#include "operator/security/testing/fake_fleet.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "operator/security/secret_names.h"
#include "security/crypto.h"

namespace etalon::controller {
namespace {

constexpr char kFakeRouter[] = "router";
// Processes and applications load their Secret at random, and at the latest after this many
// seconds.
constexpr std::int64_t kLongestDelay = 6;

Status NoResponse() { return Unavailable(Reason::kNone, "no response"); }

}  // namespace

void FakeSecretStore::Get(const std::string& name,
                          UniqueFunction<void(Result<StoredSecret>)> done) {
  ++calls;
  if (Fails() || unreadable.contains(name)) return done(NoResponse());
  done(secrets.contains(name) ? secrets.at(name) : StoredSecret());
}

void FakeSecretStore::Put(const std::string& name, const security::Files& files,
                          const std::string& version,
                          UniqueFunction<void(Result<std::string>)> done) {
  const Status status = Change(name, version, files);
  done(status.ok() ? Result<std::string>(secrets.at(name).version) : Result<std::string>(status));
}

void FakeSecretStore::Delete(const std::string& name, const std::string& version,
                             UniqueFunction<void(Status)> done) {
  done(secrets.contains(name) ? Change(name, version, std::nullopt) : OkStatus());
}

void FakeSecretStore::Supply(const std::string& name, security::Files files) {
  secrets[name] = {StoredSecret::kForeign, std::move(files), std::to_string(++calls)};
}

Status FakeSecretStore::Change(const std::string& name, const std::string& version,
                               const std::optional<security::Files>& files) {
  ++calls;
  const StoredSecret stored = secrets.contains(name) ? secrets.at(name) : StoredSecret();
  if (Fails() || stored.version != version) return NoResponse();
  EXPECT_NE(stored.owner, StoredSecret::kForeign) << name;
  ++writes;
  if (files) {
    secrets[name] = {StoredSecret::kOurs, *files, std::to_string(calls)};
  } else {
    secrets.erase(name);
  }
  return Fails() ? NoResponse() : OkStatus();
}

FakeFleet::FakeFleet(std::uint64_t seed)
    : store(Random(seed)),
      world_(seed),
      env_(world_.AddNode("operator", sim::SimWorld::ClockOptions{})),
      members_{{kFakeRouter, {""}}, {"replica-0", {"shard-0"}}, {"replica-1", {"shard-0"}}} {
  spec.name = "orders";
  RestartOperator();
}

FakeFleet::~FakeFleet() { keeper_.reset(); }

void FakeFleet::RestartOperator() {
  keeper_.reset();
  observing_ = false;
  keeper_ = std::make_unique<SecurityKeeper>(
      env_.clock, env_.core, env_.log, store, static_cast<SecurityPort&>(*this),
      [this] { return now; },
      KeeperOptions{.kubernetes_namespace = "test", .while_waiting = std::chrono::seconds(1)},
      [] {});
}

void FakeFleet::RunFor(int seconds) {
  for (int i = 0; i < seconds && !::testing::Test::HasFailure(); ++i) Step();
}

void FakeFleet::Await(const std::string& reason) {
  Step();
  Await(reason, [&] {
    return observing_ && status_.condition.reason == reason &&
           std::ranges::all_of(members_, [](const auto& one) { return one.second.running; });
  });
}

void FakeFleet::Await(const std::string& what, const std::function<bool()>& condition) {
  for (int i = 0; i < 600 && !condition() && !::testing::Test::HasFailure(); ++i) Step();
  EXPECT_TRUE(condition()) << "waiting for " << what << "; " << status_.condition.reason << ": "
                           << status_.condition.message;
}

void FakeFleet::Step() {
  ++now;
  world_.RunFor(std::chrono::seconds(1));
  const auto loads = [this] { return now % kLongestDelay == 0 || env_.random.Below(4) == 0; };
  std::map<std::string, StorageSeen> storages;
  std::map<std::string, RouterSeen> routers = other_routers;
  for (auto& [name, member] : members_) {
    if (!member.running) continue;
    if (member.config && !stuck.contains(name) && loads()) Load(name, &member);
    if (!member.shard.empty()) storages[name].shard = member.shard;
    Process& process = member.shard.empty() ? routers[name].process : storages[name].process;
    process.state = ProcessState::kUp;
    process.address = name;
    process.secured = member.config.has_value();
  }
  std::erase_if(applications_, [&](const auto& one) { return !store.secrets.contains(one.first); });
  for (const auto& [name, secret] : store.secrets) {
    if (secret.files.contains(security::kUsernameFile) && loads()) {
      applications_[name] = secret.files;
    }
  }

  Observed seen;
  seen.storages = std::move(storages);
  seen.routers = std::move(routers);
  seen.fleet_changes = routers_changing;
  const std::shared_ptr<const SecurityStatus> status = keeper_->Observe(spec, seen);
  observing_ = status != nullptr;
  if (observing_) status_ = *status;
  if (expect_reachable) CheckReachable();
  if (!observing_ || !status_.blocker.empty()) return;
  keeper_->Expect({{"shard-0", {"replica-0", "replica-1"}}});
  for (auto& [name, member] : members_) {
    if (member.running && member.config.has_value() == status_.mounted) continue;
    if (!(member.shard.empty() ? status_.MayStartRouters() : status_.MayStartStorage(name))) return;
    restarts += member.running ? 1 : 0;
    member = {member.shard, true};
    if (status_.mounted) Load(name, &member);
    return;
  }
}

void FakeFleet::Load(const std::string& name, Member* member) {
  const bool router = member->shard.empty();
  const auto secret = store.secrets.find(router ? RouterSecretName(spec.name)
                                                : ShardSecretName(spec.name, member->shard));
  if (secret == store.secrets.end() || secret->second.version == member->version) return;
  const auto config = security::ParseServerConfig(
      secret->second.files, router ? security::Role::kRouter : security::Role::kStorage, name);
  ASSERT_TRUE(config.ok()) << name << ": " << config.status().ToString();
  member->config = *config;
  member->version = secret->second.version;
}

void FakeFleet::CheckReachable() const {
  for (const auto& [name, to] : members_) {
    if (!to.running) continue;
    for (const auto& [other, from] : members_) {
      if (!from.running || to.shard.empty()) continue;
      const bool tls = from.config && from.config->policy.dial_tls;
      EXPECT_EQ(WhyUnreachable(tls ? &from.config->credentials : nullptr, to), "")
          << other << " to " << name;
    }
    if (observing_ && status_.blocker.empty()) {
      EXPECT_EQ(WhyUnreachable(dialing_.contains(name) ? dialing_.at(name).get() : nullptr, to), "")
          << "the operator to " << name << " while " << status_.condition.message;
    }
  }
  if (!members_.at(kFakeRouter).running) return;
  for (const auto& [name, files] : applications_) {
    const std::string& user = files.at(security::kUsernameFile);
    if (user != kAdminUser && std::ranges::count(spec.users, user, &UserSpec::name) == 0) continue;
    EXPECT_EQ(WhyRejected(files), "") << name;
  }
}

std::string FakeFleet::WhyRejected(const security::Files& user_secret) const {
  const auto file = [&](const char* name) {
    return user_secret.contains(name) ? user_secret.at(name) : "";
  };
  const Member& router = members_.at(kFakeRouter);
  const security::ClientCredentials credentials{"", file(security::kTrustFile),
                                                file(security::kCertificateFile)};
  if (std::string why = WhyUnreachable(&credentials, router); !why.empty()) return why;
  const auto user = router.config->policy.users.find(file(security::kUsernameFile));
  if (user == router.config->policy.users.end()) return "unknown user";
  if (credentials.certificate.empty()) {
    const std::string digest = security::Sha256Hex(file(security::kPasswordFile));
    return std::ranges::count(user->second.password_digests, digest) > 0 ? "" : "wrong password";
  }
  const std::string key = security::ParseCertificates(credentials.certificate)->front().key_digest;
  return std::ranges::count(user->second.key_digests, key) > 0 ? "" : "wrong key";
}

std::string FakeFleet::WhyUnreachable(const security::ClientCredentials* from,
                                      const Member& to) const {
  if (from == nullptr) return !to.config || to.config->policy.accept_plaintext ? "" : "needs TLS";
  if (!to.config) return "has no TLS";
  if (!Verifies(to.config->credentials.certificate, from->trust)) return "untrusted server";
  if (from->certificate.empty()) return "";
  return Verifies(from->certificate, to.config->credentials.trust) ? "" : "untrusted client";
}

bool FakeFleet::Verifies(const std::string& certificate, const std::string& trust) const {
  const auto [entry, is_new] = verified_.try_emplace(certificate + trust);
  if (is_new) {
    if (const auto ca = security::VerifyChain(certificate, trust, std::nullopt); ca.ok()) {
      const security::Certificate leaf = security::ParseCertificates(certificate)->front();
      entry->second = {leaf.not_before, std::min(leaf.not_after, ca->not_after)};
    }
  }
  return entry->second.not_before <= now && now <= entry->second.not_after;
}

bool FakeFleet::AllRequireTls() const {
  return std::ranges::all_of(members_, [](const auto& one) {
    return one.second.config && !one.second.config->policy.accept_plaintext;
  });
}

void FakeFleet::SetCredentials(DeploymentId /*deployment*/, const std::string& process,
                               security::SharedCredentials credentials) {
  dialing_[process] = std::move(credentials);
}

void FakeFleet::AskSecurity(const std::string& address, const Addressee& /*addressee*/,
                            security::Role /*role*/, security::SharedCredentials credentials,
                            Duration /*timeout*/,
                            UniqueFunction<void(Result<v1::SecurityInfo>)> done) {
  const Member& member = members_.at(address);
  if (stuck.contains(address) || !WhyUnreachable(credentials.get(), member).empty()) {
    return done(NoResponse());
  }
  v1::SecurityInfo info;
  if (member.config) {
    info.set_enabled(true);
    info.set_policy_digest(member.config->policy_digest);
    for (const security::Certificate& ca : member.config->trusted) info.add_trusted(ca.fingerprint);
    info.set_issuer(member.config->issuer.fingerprint);
    info.set_certificate_not_after(member.config->leaf.not_after);
  }
  done(std::move(info));
}

}  // namespace etalon::controller
