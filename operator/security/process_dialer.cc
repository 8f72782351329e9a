#include "operator/security/process_dialer.h"

#include <memory>
#include <utility>

#include "operator/security/job_batch.h"

namespace etalon::controller {

void ProcessDialer::SetProcesses(DeploymentId deployment,
                                 std::map<std::string, DialedProcess> processes) {
  if (deployment != deployment_) {
    processes_.clear();
    UpdatePort();
    deployment_ = deployment;
  }
  std::map<std::string, ProcessFacts> facts;
  for (const auto& [name, process] : processes) {
    ProcessFacts* known = FactsOf(name, process);
    facts[name] = known != nullptr ? std::move(*known)
                                   : ProcessFacts{process.shard, process.running, process.secured};
  }
  facts_ = std::move(facts);
  processes_ = std::move(processes);
  UpdatePort();
}

void ProcessDialer::UseCertificate(const StoredSecret& secret) {
  if (credentials_ != nullptr && secret.version == credentials_version_) return;
  auto parsed = security::ParseClientCredentials(secret.files);
  if (!parsed.ok()) return;
  credentials_ = std::make_shared<const security::ClientCredentials>(*std::move(parsed));
  credentials_version_ = secret.version;
  UpdatePort();
}

void ProcessDialer::UsePlaintext() {
  credentials_ = nullptr;
  UpdatePort();
}

void ProcessDialer::Ask(Task done) {
  std::deque<JobBatch::Job> jobs;
  for (const auto& [name, process] : processes_) {
    if (!process.running || !process.secured) continue;
    jobs.emplace_back(tasks_.Bind([this, name = name, process = process](Task next) {
      AskOne(name, process, std::move(next));
    }));
  }
  JobBatch::Run(std::move(jobs), tasks_.Bind(std::move(done)));
}

void ProcessDialer::AskOne(const std::string& name, const DialedProcess& process, Task done) {
  const bool tls = credentials_ != nullptr;
  Send(name, process, credentials_,
       [this, name, process, tls, done = std::move(done)](Result<v1::SecurityInfo> info) mutable {
         ProcessFacts* facts = FactsOf(name, process);
         if (facts == nullptr) return done();
         const Status status = info.status();
         facts->too_old = status.code() == Code::kUnimplemented;
         facts->info =
             info.ok() ? Seen(*std::move(info)) : Seen<v1::SecurityInfo>::Unknown(status.message());
         if (!tls || status.code() != Code::kUnavailable) return done();
         // A program without TLS fails the handshake, and only a plaintext call tells why.
         Send(name, process, nullptr,
              [this, name, process,
               done = std::move(done)](const Result<v1::SecurityInfo>& plain) mutable {
                if (ProcessFacts* same = FactsOf(name, process)) {
                  same->too_old = plain.status().code() == Code::kUnimplemented;
                }
                done();
              });
       });
}

void ProcessDialer::Send(const std::string& name, const DialedProcess& process,
                         security::SharedCredentials credentials, Reply reply) {
  if (process.address.empty()) return reply(Unavailable(Reason::kNone, "it has no address"));
  port_.AskSecurity(process.address, {{}, deployment_, name},
                    process.shard.empty() ? security::Role::kRouter : security::Role::kStorage,
                    std::move(credentials), timeout_, tasks_.Bind(std::move(reply)));
}

ProcessFacts* ProcessDialer::FactsOf(const std::string& name, const DialedProcess& process) {
  const auto known = processes_.find(name);
  return known != processes_.end() && known->second == process ? &facts_.at(name) : nullptr;
}

void ProcessDialer::UpdatePort() {
  std::map<std::string, security::SharedCredentials> wanted;
  for (const auto& [name, process] : processes_) {
    if (process.secured && credentials_ != nullptr) wanted[name] = credentials_;
  }
  if (wanted == in_port_) return;
  for (const auto& [name, credentials] : in_port_) {
    if (!wanted.contains(name)) port_.SetCredentials(deployment_, name, nullptr);
  }
  for (const auto& [name, credentials] : wanted) {
    port_.SetCredentials(deployment_, name, credentials);
  }
  in_port_ = std::move(wanted);
}

}  // namespace etalon::controller
