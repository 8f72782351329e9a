// The surroundings of a SecurityKeeper in simulated time: a Secret store that can fail, processes
// and applications that load their Secrets late, and a platform that restarts outdated processes.
// Certificates are real. After each step it checks that everybody can still reach everybody.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "operator/security/security_keeper.h"

namespace etalon::controller {

class FakeSecretStore final : public SecretStore {
 public:
  explicit FakeSecretStore(Random random) : random_(random) {}

  void Get(const std::string& name, UniqueFunction<void(Result<StoredSecret>)> done) override;
  void Put(const std::string& name, const security::Files& files, const std::string& version,
           UniqueFunction<void(Result<std::string>)> done) override;
  void Delete(const std::string& name, const std::string& version,
              UniqueFunction<void(Status)> done) override;
  void Supply(const std::string& name, security::Files files);

  std::map<std::string, StoredSecret> secrets;
  std::set<std::string> unreadable;
  bool flaky = false;  // Some calls fail, and some of the failed writes happen nevertheless.
  int calls = 0;
  int writes = 0;

 private:
  bool Fails() { return flaky && random_.Below(8) == 0; }
  Status Change(const std::string& name, const std::string& version,
                const std::optional<security::Files>& files);

  Random random_;
};

class FakeFleet final : private SecurityPort {
 public:
  // The collection "orders" has one router, and one shard with two replicas. None runs yet.
  explicit FakeFleet(std::uint64_t seed = 1);
  ~FakeFleet() override;

  void RunFor(int seconds);
  // Runs until the Secure condition has this reason. The test fails if that takes too long.
  void Await(const std::string& reason);
  void Await(const std::string& what, const std::function<bool()>& condition);
  void RestartOperator();
  const SecurityStatus& status() const { return status_; }
  security::Files Files(const std::string& secret) { return store.secrets.at(secret).files; }
  // Why a client with these files cannot log in at the router. Empty if it can.
  std::string WhyRejected(const security::Files& user_secret) const;
  bool AllRequireTls() const;

  CollectionSpec spec;
  FakeSecretStore store;
  std::int64_t now = 1'800'000'000;  // Unix time
  bool expect_reachable = true;
  std::set<std::string> stuck;  // These processes neither respond nor load their Secret.
  bool routers_changing = false;
  std::map<std::string, RouterSeen> other_routers;  // Listed too, but they do not respond.
  int restarts = 0;

 private:
  struct Member {
    std::string shard;
    bool running = false;
    std::optional<security::ServerConfig> config = {};  // nullopt: it has no security directory.
    std::string version = {};
  };

  void SetCredentials(DeploymentId deployment, const std::string& process,
                      security::SharedCredentials credentials) override;
  void AskSecurity(const std::string& address, const Addressee& addressee, security::Role role,
                   security::SharedCredentials credentials, Duration timeout,
                   UniqueFunction<void(Result<v1::SecurityInfo>)> done) override;

  void Step();
  void Load(const std::string& name, Member* member);
  void CheckReachable() const;
  // Null credentials are plaintext.
  std::string WhyUnreachable(const security::ClientCredentials* from, const Member& to) const;
  bool Verifies(const std::string& certificate, const std::string& trust) const;

  sim::SimWorld world_;
  Env env_;
  std::map<std::string, Member> members_;
  std::map<std::string, security::Files> applications_;  // By the name of their Secret.
  std::map<std::string, security::SharedCredentials> dialing_;
  // The period in which a certificate is valid with a trust bundle. It only saves time.
  mutable std::map<std::string, security::Validity> verified_;
  SecurityStatus status_;
  bool observing_ = false;  // The keeper has given a status since it started.
  std::unique_ptr<SecurityKeeper> keeper_;
};

}  // namespace etalon::controller
