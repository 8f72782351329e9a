// Chooses the credentials with which the operator calls each process of one collection, and asks
// the processes what they have loaded.
//
// Threads: everything on the executor. Callbacks that are open when this is destroyed never run.
#pragma once

#include <map>
#include <string>

#include "env/executor.h"
#include "env/task_scope.h"
#include "operator/security/facts.h"
#include "operator/security/security_port.h"

namespace etalon::controller {

// A process as the platform sees it.
struct DialedProcess {
  std::string shard;  // Empty for a router.
  std::string address;
  bool running = false;
  bool secured = false;

  bool operator==(const DialedProcess&) const = default;
};

class ProcessDialer {
 public:
  // `port` outlives this.
  ProcessDialer(SecurityPort& port, Duration timeout) : port_(port), timeout_(timeout) {}
  ~ProcessDialer() { UsePlaintext(); }
  ProcessDialer(const ProcessDialer&) = delete;
  ProcessDialer& operator=(const ProcessDialer&) = delete;

  // What a process has reported is forgotten when it stops running as it did.
  void SetProcesses(DeploymentId deployment, std::map<std::string, DialedProcess> processes);
  // For the processes that have a security directory. Unusable files change nothing.
  void UseCertificate(const StoredSecret& secret);
  void UsePlaintext();

  // Calls Security.Info on each running process that has a security directory.
  void Ask(Task done);
  const std::map<std::string, ProcessFacts>& facts() const { return facts_; }

 private:
  using Reply = UniqueFunction<void(Result<v1::SecurityInfo>)>;

  void AskOne(const std::string& name, const DialedProcess& process, Task done);
  void Send(const std::string& name, const DialedProcess& process,
            security::SharedCredentials credentials, Reply reply);
  // Null if the process has changed since it was asked.
  ProcessFacts* FactsOf(const std::string& name, const DialedProcess& process);
  void UpdatePort();

  SecurityPort& port_;
  const Duration timeout_;
  DeploymentId deployment_;
  std::map<std::string, DialedProcess> processes_;
  std::map<std::string, ProcessFacts> facts_;
  security::SharedCredentials credentials_;  // Null is plaintext.
  std::string credentials_version_;
  std::map<std::string, security::SharedCredentials> in_port_;
  TaskScope tasks_;
};

}  // namespace etalon::controller
