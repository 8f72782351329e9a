#include "operator/security/spread.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "operator/security/secret_names.h"
#include "security/crypto.h"

namespace etalon::controller {
namespace {

void KeepFirst(std::string text, std::string* first) {
  if (first->empty()) *first = std::move(text);
}

// What a process of one role reports once it has loaded the record.
struct ExpectedInfo {
  std::string policy_digest;
  std::set<std::string> trusted;
  std::string issuer;
  const SuppliedLeaf* supplied = nullptr;
};

ExpectedInfo ExpectInfo(const SecurityRecord& record, const SecretDrafts& drafts,
                        security::Role role) {
  ExpectedInfo out;
  for (const auto& [name, draft] : drafts) {
    if (draft.role != role) continue;
    out.policy_digest = security::Sha256Hex(draft.files.at(security::kPolicyFile));
    break;
  }
  for (const TrustedCa& ca : record.authorities) out.trusted.insert(ca.fingerprint);
  out.issuer = record.Signer()->fingerprint;
  const auto supplied = record.supplied.find(std::string(security::RoleName(role)));
  if (supplied != record.supplied.end()) out.supplied = &supplied->second;
  return out;
}

// What the process has yet to do. Empty: nothing.
std::string Lacks(const ProcessFacts& process, const ExpectedInfo& expected) {
  if (!process.secured) return "to restart with its certificate";
  if (!process.running) return "";
  const v1::SecurityInfo* info = process.info.get();
  if (info == nullptr) return "to respond (" + process.info.why() + ")";
  if (info->policy_digest() != expected.policy_digest) return "to load the current policy";
  if (std::set(info->trusted().begin(), info->trusted().end()) != expected.trusted) {
    return "to load the current trust bundle";
  }
  // A supplied CA may have been renewed with its old key, and then either one can be reported.
  const bool has_leaf = expected.supplied == nullptr ? info->issuer() == expected.issuer
                                                     : info->certificate_not_after() ==
                                                           expected.supplied->validity.not_after;
  return has_leaf ? "" : "to load its new certificate";
}

}  // namespace

Spread MeasureSpread(const SecurityRecord& record, const SecretDrafts& drafts,
                     const SecurityFacts& facts) {
  Spread out;
  for (const auto& [name, draft] : drafts) {
    if (draft.current) continue;
    const bool user = draft.role == security::Role::kUser;
    const StoredSecret* stored = facts.Secret(name);
    // No application can depend on a Secret that we never wrote.
    if (user && stored != nullptr && stored->owner == StoredSecret::kForeign) continue;
    KeepFirst("the Secret " + name + " to be written",
              user ? &out.user_secret : &out.server_secret);
  }
  if (!facts.processes_known) {
    out.process = out.secured_process = "the list of processes";
    return out;
  }
  out.routers_have_policy = drafts.at(RouterSecretName(facts.wish.collection)).current;
  out.storages_have_policy = true;
  const ExpectedInfo of_routers = ExpectInfo(record, drafts, security::Role::kRouter);
  const ExpectedInfo of_storages = ExpectInfo(record, drafts, security::Role::kStorage);
  for (const auto& [name, process] : facts.processes) {
    const bool router = process.shard.empty();
    const ExpectedInfo& expected = router ? of_routers : of_storages;
    if (const std::string lack = Lacks(process, expected); !lack.empty()) {
      const std::string text = fmt::format("{} {}", name, lack);
      KeepFirst(text, &out.process);
      if (process.secured && !process.too_old) KeepFirst(text, &out.secured_process);
    }
    if (!process.running) continue;
    const v1::SecurityInfo* info = process.info.get();
    if (info != nullptr && info->stale_streams() > 0) {
      KeepFirst(name + " to reconnect its streams", &out.stream);
    }
    if (info != nullptr && info->policy_digest() == expected.policy_digest) continue;
    if (router) {
      out.routers_have_policy = false;
    } else if (info != nullptr) {
      out.storages_have_policy = false;
    }
  }
  return out;
}

}  // namespace etalon::controller
